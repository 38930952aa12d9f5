package people

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestOldCommandIsRefused checks that the command from an earlier approval request cannot approve a
// newer release.
func TestOldCommandIsRefused(t *testing.T) {
	f := startRelease(t, "outdated", teamChannel, approvalStep(v1alpha1.ApprovalGate{Name: "leads"}))
	approvalRequest := weirServer.AwaitMessage(t, "outdated/shop waits for approval")
	args := strings.Fields(strings.Split(approvalRequest, "`")[1])[2:] // after "kubectl weir"
	f.Push("v3", nil)
	f.Await("the next approval request", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == 2 && framework.State(r) == v1alpha1.ReasonWaitingForApproval
	})
	if out := f.Weir(1, framework.Admin, args...); !strings.Contains(out, "--release 1: the latest release of outdated/shop is release 2") {
		t.Errorf("%v is not refused for its release:\n%s", args, out)
	}
	f.Abort()
}

// TestAbortWithoutController checks that the plugin reports when no controller acts on an abort.
func TestAbortWithoutController(t *testing.T) {
	f := startRelease(t, "leaderless", teamChannel, approvalStep(v1alpha1.ApprovalGate{Name: "leads"}))
	f.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	restart := f.Suspend("stop", "start", framework.ControllerName)
	if out := f.Weir(1, framework.Admin, "abort", framework.Name); !strings.Contains(out, "docs/operate/break-glass.md") {
		t.Errorf("abort names no other way:\n%s", out)
	}
	if out := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(out, "The controller is down") || !strings.Contains(out, "abort by admin") {
		t.Errorf("why does not name the outage and the pending abort:\n%s", out)
	}
	restart()
	f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
}

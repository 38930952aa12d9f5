package release

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestStatusAfterApply checks that "weir status" right after an apply reports the outcome of that apply,
// even if the controller lags. It pauses the controller, so it runs alone.
func TestStatusAfterApply(t *testing.T) {
	f := open(t, "status", framework.ShopOptions{}, v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(50, "1s"), framework.Hold(100, "1s")}})
	f.Weir(0, framework.Carol, "status", framework.Name, "--wait", "--timeout=30s")

	resume := f.Suspend("pause", "resume", framework.ControllerName)
	f.Push("v2", nil)
	for _, args := range [][]string{{}, {"--wait", "--timeout=3s"}} {
		out := f.Weir(4, framework.Carol, append([]string{"status", framework.Name}, args...)...)
		if !strings.Contains(out, "has not looked at generation") {
			t.Errorf("status %v does not say that the controller is behind:\n%s", args, out)
		}
	}
	resume()
	f.Weir(0, framework.Carol, "status", framework.Name, "--wait", "--timeout=90s")
	r, err := f.Rollout(t.Context())
	f.Must(err)
	if !framework.Promoted(1)(r) {
		t.Fatalf("status has succeeded, but %s", framework.Describe(r))
	}

	// An earlier rollback must not be reported as the outcome of the fix.
	f.Push("v3", map[string]string{"CRASH_AFTER": "1s"})
	f.Weir(3, framework.Carol, "status", framework.Name, "--wait", "--timeout=90s")
	f.Push("v4", nil)
	f.Weir(0, framework.Carol, "status", framework.Name, "--wait", "--timeout=90s")
	if out := f.Weir(0, framework.Carol, "history", framework.Name); !strings.Contains(out, "RolledBack") || strings.Count(out, "Promoted") != 2 {
		t.Errorf("the history is not two promotions and a rollback:\n%s", out)
	}
}

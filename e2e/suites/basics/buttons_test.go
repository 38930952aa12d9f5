package basics

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/server"
)

// TestButtons approves a release in Slack, and checks that only an authorized user's press counts.
func TestButtons(t *testing.T) {
	t.Parallel()
	f := weirServer.NewFixture(t, "buttons")
	f.GrantApprove("sre-leads", "rollouts/leads")
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{Steps: approvalSteps(v1alpha1.ApprovalGate{Name: "leads"}), Notifications: server.Notify(server.AppChannel)})
	f.Push("v2", nil)

	const approvalRequest = "prod-eu: buttons/shop waits for approval leads, 0 of 1"
	weirServer.Press(t, server.Carol, approvalRequest, "Approve leads")
	weirServer.AwaitReply(t, server.Carol, "you may not answer gate leads of Rollout shop: it needs verb approve on rollouts/leads in group weir.dev")
	r, err := f.Rollout(t.Context())
	f.Must(err)
	if r.Status.WaitingFor != "approval leads 0/1" {
		framework.Unsafe(t, "the release does not wait after a refused press: %s", framework.Describe(r))
	}

	weirServer.Press(t, server.Alice, approvalRequest, "Approve leads")
	f.Await("the promotion", framework.Promoted(1))
	f.AwaitApprovals("leads by alice")
	weirServer.AwaitMessage(t, "buttons/shop has promoted release 1")
}

// approvalSteps returns a single step, which runs one new pod until a gate is approved.
func approvalSteps(gate v1alpha1.ApprovalGate) []v1alpha1.Step {
	return []v1alpha1.Step{{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{gate}}}}
}

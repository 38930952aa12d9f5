package gate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPromotionOfTheNextReleaseStaysOpen(t *testing.T) {
	for name, tc := range map[string]struct {
		release v1alpha1.ReleaseStatus
		isOpen  bool
	}{
		"Queued":       {v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageProgressing, QueuedRevision: "new"}, true},
		"RollingBack":  {v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageRollingBack}, true},
		"NothingWaits": {v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageProgressing}, false},
	} {
		subject := SubjectOf(&v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{Release: tc.release}})
		subject.Next = "new"
		promote := v1alpha1.ApprovalSpec{Action: v1alpha1.ActionPromote, Release: 4, Revision: "new", Approver: &v1alpha1.Approver{Username: "alice"}}
		approvals := ApprovalsFor(subject, []v1alpha1.Approval{{Spec: promote}})

		if answers := approvals.Answers(&tc.release); (len(answers) == 0) != tc.isOpen {
			t.Errorf("%s: got the answers %+v", name, answers)
		}
	}
}

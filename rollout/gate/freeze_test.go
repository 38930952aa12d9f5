package gate

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestExpediteNamesOneRelease(t *testing.T) {
	for name, tc := range map[string]struct {
		release                       int64
		revision, expeditedBy, answer string
		opensNext                     bool
	}{
		"Next":          {4, "new", "", v1alpha1.ReasonCounted, true},
		"OtherRevision": {4, "old", "", v1alpha1.ReasonWrongRelease, false},
		"EarlierNumber": {3, "new", "", v1alpha1.ReasonWrongRelease, false},
		"LaterNumber":   {5, "new", "", v1alpha1.ReasonWrongRelease, false},
		"Followed":      {3, "old", "carol", v1alpha1.ReasonCounted, false},
		"TooLate":       {3, "old", "", v1alpha1.ReasonNotAsked, false},
	} {
		release := &v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageAborted, ExpeditedBy: tc.expeditedBy}
		a := ApprovalsFor(Subject{Release: release, Revision: "old", Next: "new"}, []v1alpha1.Approval{{Spec: v1alpha1.ApprovalSpec{
			Action: v1alpha1.ActionExpedite, Release: tc.release, Revision: tc.revision, Approver: &v1alpha1.Approver{Username: "carol"},
		}}})
		if got, opens := a.Answers(release), a.NextExpedite() != nil; len(got) != 1 || got[0].Reason != tc.answer || opens != tc.opensNext {
			t.Errorf("%s: got %+v and %t, want %s and %t", name, got, opens, tc.answer, tc.opensNext)
		}
	}
}

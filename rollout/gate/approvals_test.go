package gate

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestSharedAccount checks that a shared account counts only for gates that need not tell people apart.
func TestSharedAccount(t *testing.T) {
	for name, tc := range map[string]struct {
		gate                       v1alpha1.ApprovalGate
		ofClass, unlabeled, counts bool
		recorded                   []string
	}{
		"One":            {counts: true},
		"OneOfClass":     {ofClass: true, counts: true},
		"Two":            {gate: v1alpha1.ApprovalGate{MinApprovals: 2}},
		"TwoOfClass":     {gate: v1alpha1.ApprovalGate{MinApprovals: 2}, ofClass: true},
		"NotAuthor":      {gate: v1alpha1.ApprovalGate{ChangeAuthor: v1alpha1.ChangeAuthorExcluded}},
		"TightenedLater": {gate: v1alpha1.ApprovalGate{MinApprovals: 2}, recorded: []string{"tool"}},
		"NotShared":      {gate: v1alpha1.ApprovalGate{MinApprovals: 2}, unlabeled: true, counts: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := rollout()
			tc.gate.Name = "sre"
			r.Spec.Steps[0].Gates.Approvals[0] = tc.gate
			subject := SubjectOf(r)
			if tc.ofClass {
				r.Spec.Steps[0].Gates.Approvals[0] = v1alpha1.ApprovalGate{Name: "sre"}
				subject.Class = []v1alpha1.ClassApproval{{ApprovalGate: tc.gate}}
			}
			click := approvalBy("tool", 1, nil)
			if !tc.unlabeled {
				click.Labels = map[string]string{sharedAccountLabel: "argocd"}
			}
			want := []string{"alice"}
			if tc.counts {
				want = []string{"tool", "alice"}
			}
			a := ApprovalsFor(subject, []v1alpha1.Approval{click, approvalBy("alice", 2, nil)})
			if got := a.approversOf(&tc.gate, &v1alpha1.GateStatus{Approvers: tc.recorded}); !slices.Equal(got, want) {
				t.Errorf("the gate counts %v, want %v", got, want)
			}
			if got := a.Everyone(); !slices.Equal(got, want) {
				t.Errorf("the history names %v, want %v", got, want)
			}
			if got := a.Answers(&r.Status.Release)[0]; got.Counted != tc.counts {
				t.Errorf("the answer is %+v, want Counted %t", got, tc.counts)
			}
		})
	}
}

package gate

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

var now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// rollout returns a Rollout whose gate sre needs two approvers other than the change's author.
func rollout() *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "u1"}}
	r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{
		Approvals: []v1alpha1.ApprovalGate{{Name: "sre", MinApprovals: 2, ChangeAuthor: v1alpha1.ChangeAuthorExcluded}},
	}}}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageProgressing, ChangeAuthor: "carol"}
	r.Status.Canary.Revision = "w1"
	return r
}

// approvalBy returns a user's Approval of gate sre, created the given seconds into the release.
func approvalBy(who string, after int, change func(*v1alpha1.ApprovalSpec)) v1alpha1.Approval {
	a := v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Name: who, CreationTimestamp: metav1.NewTime(now.Add(time.Duration(after) * time.Second))},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "web", UID: "u1"}, Release: 3, Revision: "w1",
			Action: v1alpha1.ActionApprove, Gate: "sre", Approver: &v1alpha1.Approver{Username: who},
		},
	}
	if change != nil {
		change(&a.Spec)
	}
	return a
}

// TestChannelAnswers checks that a Channel can answer only a gate that currently names it.
func TestChannelAnswers(t *testing.T) {
	for name, tc := range map[string]struct {
		named string
		want  v1alpha1.GateState
	}{
		"Named": {named: "board", want: v1alpha1.GatePassed}, "Renamed": {named: "other", want: v1alpha1.GateWaiting}, "NotNamed": {want: v1alpha1.GateWaiting},
	} {
		t.Run(name, func(t *testing.T) {
			r := rollout()
			g := &r.Spec.Steps[0].Gates.Approvals[0]
			if g.MinApprovals = 1; tc.named != "" {
				g.ChannelRef = &v1alpha1.ChannelReference{Name: tc.named}
			}
			onRecord := []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: g.Name, Approvers: []string{"channel:board"}}}
			step := Step{
				Terms: TermsOf(r.Spec.Steps[0].Gates, nil, Partial), Now: now, Since: now, Rollout: r.Name, Recorded: onRecord,
				Approvals: ApprovalsOf(r, []v1alpha1.Approval{approvalBy("channel:board", 1, nil)}),
			}
			if got := step.Evaluate().Gates[0].State; got != tc.want {
				t.Errorf("the gate is %s, want %s", got, tc.want)
			}
		})
	}
}

func TestWhoApproved(t *testing.T) {
	cases := map[string]struct {
		reason string
		list   []v1alpha1.Approval
		want   []string
	}{
		"Two":            {reason: "two approvers count", list: []v1alpha1.Approval{approvalBy("alice", 1, nil), approvalBy("bob", 2, nil)}, want: []string{"alice", "bob"}},
		"Twice":          {reason: "one person counts once", list: []v1alpha1.Approval{approvalBy("alice", 1, nil), approvalBy("alice", 2, nil)}, want: []string{"alice"}},
		"Author":         {reason: "nobody approves their own change", list: []v1alpha1.Approval{approvalBy("carol", 1, nil)}},
		"AnotherRelease": {reason: "the release number distinguishes attempts at the same revision", list: []v1alpha1.Approval{approvalBy("alice", 1, func(s *v1alpha1.ApprovalSpec) { s.Release = 2 })}},
		"AnotherRollout": {reason: "a recreated Rollout has a different UID", list: []v1alpha1.Approval{approvalBy("alice", 1, func(s *v1alpha1.ApprovalSpec) { s.TargetRef.UID = "u0" })}},
		"AnotherGate":    {reason: "an Approval counts only for the gate that it names", list: []v1alpha1.Approval{approvalBy("alice", 1, func(s *v1alpha1.ApprovalSpec) { s.Gate = "qa" })}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := rollout()
			step := Step{Terms: TermsOf(r.Spec.Steps[0].Gates, nil, Partial), Now: now, Since: now, Rollout: r.Name, Approvals: ApprovalsOf(r, tc.list)}
			g := step.Evaluate().Gates[0]
			if diff := cmp.Diff(tc.want, g.Approvers); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
			if passed := g.State == v1alpha1.GatePassed; passed != (len(tc.want) == 2) {
				t.Errorf("%s: the gate is %s", tc.reason, g.State)
			}
		})
	}
}

// TestOrder checks that approval is requested only after the soak time.
func TestOrder(t *testing.T) {
	r := rollout()
	r.Spec.Steps[0].Gates.Hold = "10m"
	for age, want := range map[time.Duration][]v1alpha1.GateState{
		time.Minute:      {v1alpha1.GateWaiting, v1alpha1.GatePending},
		10 * time.Minute: {v1alpha1.GatePassed, v1alpha1.GateWaiting},
	} {
		step := Step{Terms: TermsOf(r.Spec.Steps[0].Gates, nil, Partial), Now: now.Add(age), Since: now, Approvals: ApprovalsOf(r, nil)}
		standing := step.Evaluate()
		got := []v1alpha1.GateState{standing.Gates[0].State, standing.Gates[1].State}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("after %s: -want, +got:\n%s", age, diff)
		}
		if waits := age < 10*time.Minute; waits != standing.LookAgain.Equal(now.Add(10*time.Minute)) {
			t.Errorf("after %s: it is evaluated again at %s", age, standing.LookAgain)
		}
	}
}

// TestSubject checks that other kinds can add authors and ignore early Approvals, which are answered once.
func TestSubject(t *testing.T) {
	r := rollout()
	gates := r.Spec.Steps[0].Gates
	subject := Subject{
		Name: "web", UID: "u1", Release: &r.Status.Release, Revision: "w1", Authors: []string{"dave"},
		Gates: func(int) *v1alpha1.Gates { return gates }, Steps: 1,
		Passes: func(a *v1alpha1.Approval) bool { return a.CreationTimestamp.Time.Before(now) },
	}
	early, answered := approvalBy("erin", -5, nil), approvalBy("frank", -5, nil)
	answered.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: metav1.ConditionFalse}}
	a := ApprovalsFor(subject, []v1alpha1.Approval{early, answered, approvalBy("dave", 1, nil), approvalBy("alice", 2, nil)})
	step := Step{Terms: Terms{Approvals: gates.Approvals}, Now: now, Since: now, Approvals: a}
	if diff := cmp.Diff([]string{"alice"}, step.Evaluate().Gates[0].Approvers); diff != "" {
		t.Errorf("who approved: -want, +got:\n%s", diff)
	}
	got := map[string]string{}
	for _, answer := range a.Answers(&r.Status.Release) {
		got[answer.Name] = answer.Reason
	}
	want := map[string]string{"erin": v1alpha1.ReasonNotAsked, "dave": v1alpha1.ReasonChangeAuthor, "alice": v1alpha1.ReasonCounted}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("answers: -want, +got:\n%s", diff)
	}
}

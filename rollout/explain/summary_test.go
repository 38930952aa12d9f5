package explain

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestSummary(t *testing.T) {
	state := func(state string, stage v1alpha1.Stage, waitingFor string) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) {
			in(r, state, "")
			r.Status.Release.Stage, r.Status.Release.Gates, r.Status.WaitingFor = stage, nil, waitingFor
		}
	}
	cases := map[string]struct {
		reason    string
		change    func(*v1alpha1.Rollout)
		want      string
		attention Attention
	}{
		"Waiting":       {"an approval is pending", nil, "waits for approval sre-leads, 0 of 2", NeedsPerson},
		"Held":          {"a blocked release needs a user", state(v1alpha1.ReasonHeld, v1alpha1.StageProgressing, "room"), "is held", NeedsPerson},
		"CannotRelease": {"an invalid spec needs a user", state(v1alpha1.ReasonInvalidSpec, v1alpha1.StageIdle, ""), "cannot release: InvalidSpec", NeedsPerson},
		"Down":          {"nothing serves", state(v1alpha1.ReasonServiceDown, v1alpha1.StageAborted, ""), "is ServiceDown", NeedsPerson},
		"RollingBack":   {"a rollback is a failure from its beginning", state(v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, "drain"), "is rolling back release 7", Failed},
		"RolledBack":    {"and stays one", state(v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, ""), "has rolled back release 7", Failed},
		"Releasing":     {"a release goes on by itself", state(v1alpha1.ReasonReleasing, v1alpha1.StageProgressing, "canary pods"), "waits for canary pods", UnderWay},
		"Stable":        {"nothing is to be done", state(v1alpha1.ReasonStable, v1alpha1.StageIdle, ""), "is Stable", AtRest},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got, attention := SubjectOf(pay(tc.change)).Summary(noon); got != tc.want || attention != tc.attention {
				t.Errorf("%s: got %q, %d, want %q, %d", tc.reason, got, attention, tc.want, tc.attention)
			}
		})
	}
}

// TestControllerDown checks that only overdue releases are shown as waiting for the controller.
func TestControllerDown(t *testing.T) {
	hold := func(state string, ago time.Duration, others ...v1alpha1.GateStatus) *v1alpha1.Rollout {
		return pay(func(r *v1alpha1.Rollout) {
			in(r, state, "")
			r.Status.Release.Gates = append(others, v1alpha1.GateStatus{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: &metav1.Time{Time: noon.Add(-ago)}})
		})
	}
	for name, tc := range map[string]struct {
		rollout *v1alpha1.Rollout
		want    bool
	}{
		"LongOver":  {hold(v1alpha1.ReasonReleasing, time.Minute), true},
		"JustOver":  {hold(v1alpha1.ReasonReleasing, time.Second), false},
		"Paused":    {hold(v1alpha1.ReasonPaused, time.Hour), false},
		"JobRuns":   {hold(v1alpha1.ReasonReleasing, time.Hour, v1alpha1.GateStatus{Type: v1alpha1.GateJob, State: v1alpha1.GateWaiting}), false},
		"NeverSeen": {&v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(noon.Add(-time.Minute))}}, true},
	} {
		_, attention := SubjectOf(tc.rollout).Summary(noon)
		if got := WaitingFor(tc.rollout, noon); (got == controllerDown) != tc.want || (attention == NeedsPerson) != tc.want {
			t.Errorf("%s: waits for %q with attention %d", name, got, attention)
		}
	}
}

// TestRing checks that users can approve or reject a safety gate.
func TestRing(t *testing.T) {
	r := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	r.Status.Datacenter = "eu-1"
	r.Status.Release.Stage = v1alpha1.StageProgressing
	r.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "unhealthy", State: v1alpha1.GateWaiting}}
	if got, attention := SubjectOf(r).Summary(noon); got != "waits for approval unhealthy in eu-1" || attention != NeedsPerson {
		t.Errorf("got %q, %d", got, attention)
	}
	var labels []string
	for _, stage := range []v1alpha1.Stage{v1alpha1.StageProgressing, v1alpha1.StageRollingBack, v1alpha1.StageAborted} {
		r.Status.Release.Stage = stage
		for _, d := range SubjectOf(r).Decisions() {
			labels = append(labels, d.Label)
		}
	}
	expectLines(t, []string{"Approve unhealthy...", "Reject unhealthy...", "Abort...", "Retry..."}, labels)
}

// TestRights checks that refusals use the same words as the admission policy.
func TestRights(t *testing.T) {
	refusal := func(kind string, action v1alpha1.ApprovalAction, gate string) string {
		return Refusal(kind, "pay", action, gate, RightTo(kind, action, gate))
	}
	a := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Name: "pay-x1"}, Spec: v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: "pay"}, Release: 7, Revision: "w1", Action: v1alpha1.ActionReject, Gate: "sre-leads",
		Approver: &v1alpha1.Approver{Username: "alice"},
	}}
	expectLines(t, []string{
		"you may not answer gate sre-leads of Rollout pay: it needs verb approve on rollouts/sre-leads in group weir.dev",
		"you may not abort CassandraRollout pay: it needs verb abort on cassandrarollouts in group weir.dev",
		"you may not retry Rollout pay: it needs verb create on approvals in group weir.dev",
		"Reject gate sre-leads of rollout pay, release 7 (revision w1): recorded in Approval pay-x1 by alice",
		"It does not count: you made the change",
	}, []string{
		refusal(v1alpha1.KindRollout, v1alpha1.ActionReject, "sre-leads"),
		refusal(v1alpha1.KindCassandraRollout, v1alpha1.ActionAbort, ""),
		Refusal(v1alpha1.KindRollout, "pay", v1alpha1.ActionRetry, "", RightToRecord()),
		Recorded(a),
		Outcome(&metav1.Condition{Status: metav1.ConditionFalse, Message: "you made the change"}),
	})
}

func expectLines(t *testing.T, want, got []string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// pay returns a Rollout whose release is waiting for two approvals.
func pay(change func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	verified := metav1.NewMicroTime(noon.Add(-18 * time.Minute))
	r := &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "pay"},
		Spec: v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{{
			Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "sre-leads", MinApprovals: 2}}},
		}}},
		Status: v1alpha1.RolloutStatus{
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonWaitingForApproval, Message: "Waits."}},
			WaitingFor: "approval sre-leads 0/2",
			Canary:     v1alpha1.RevisionStatus{Revision: "w1", Replicas: 3, AvailableReplicas: 3},
			Release: v1alpha1.ReleaseStatus{
				Number: 7, Stage: v1alpha1.StageProgressing, Position: "3/5", StepName: "quarter", VerifiedAt: &verified, ChangeAuthor: "carol",
				ReleaseChange: v1alpha1.ReleaseChange{Change: "web 1.4.2 to 1.5.0", ChangeRef: "3f2a91c"},
				Gates:         []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "sre-leads", State: v1alpha1.GateWaiting}},
			},
			Exposure: v1alpha1.ExposureStatus{Configured: "25%"},
			Analysis: v1alpha1.AnalysisStatus{Metrics: []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass, Canary: "8/742", Stable: "7/6690"}}},
		},
	}
	if change != nil {
		change(r)
	}
	return r
}

// in sets the reason and message of the Ready condition.
func in(r *v1alpha1.Rollout, reason, message string) {
	r.Status.Conditions[0].Reason, r.Status.Conditions[0].Message = reason, message
}

// waitsIn gives r a state and a wait, and no gates.
func waitsIn(r *v1alpha1.Rollout, state string, stage v1alpha1.Stage, reason v1alpha1.WaitReason) *v1alpha1.Rollout {
	r.Status.Conditions = conditions.State{Reason: state, Message: "Message."}.List("")
	r.Status.Release.Stage, r.Status.Release.Gates = stage, nil
	r.Status.Wait = v1alpha1.WaitStatus{Reason: reason, Summary: "Summary", Since: &metav1.Time{Time: noon}}
	return r
}

// TestSystemIsNamed checks that a gate with an external approver names its Channel and the manual alternative.
func TestSystemIsNamed(t *testing.T) {
	r := pay(func(r *v1alpha1.Rollout) {
		r.Spec.Steps[0].Gates.Approvals[0].ChannelRef = &v1alpha1.ChannelReference{Name: "change-board"}
	})
	if got := SubjectOf(r).Notice(v1alpha1.EventWaiting, "sre-leads", noon).Details[1]; got != "Weir has asked Channel change-board and is waiting for its decision." {
		t.Errorf("the message says %q", got)
	}
	want := "Gate sre-leads is waiting for Channel change-board. To see why, run 'kubectl events --for rollout/pay -n shop'. To approve it yourself, run 'kubectl weir approve pay sre-leads -n shop --release 7'."
	if got := strings.Join(New(r, noon).Next[:2], " "); got != want {
		t.Errorf("the explanation is %q, want %q", got, want)
	}
}

func TestNotice(t *testing.T) {
	const unjudged = "Users: Unknown: a new version may serve them, and Weir has too little data to judge it."
	const why = "kubectl weir why pay -n shop"
	check, abort := Command{"To list what has to be corrected (Weir releases no new version until then.)", "kubectl weir check pay -n shop"}, Command{"To roll it back", "kubectl weir abort pay -n shop --release 7"}
	const release = "Release 7: web 1.4.2 to 1.5.0, change 3f2a91c, by carol."
	cases := map[string]struct {
		reason string
		change func(*v1alpha1.Rollout)
		event  v1alpha1.ReleaseEvent
		want   Notice
	}{
		"Started": {
			reason: "the version comes first",
			event:  v1alpha1.EventStarted,
			want:   Notice{Headline: "shop/pay has started release 7", Details: []string{release}, Commands: []Command{{"To see more", why}}},
		},
		"Advanced": {
			reason: "the step's name is shown if it has one",
			event:  v1alpha1.EventAdvanced,
			want: Notice{
				Headline: "shop/pay is at step 3/5 (quarter)",
				Details:  []string{release + " It has had 25% of the traffic for 18m."},
				Commands: []Command{{"To see more", why}},
			},
		},
		"Waiting": {
			reason: "approvers get the evidence and the command",
			event:  v1alpha1.EventWaiting,
			want: Notice{
				Headline: "shop/pay waits for approval sre-leads, 0 of 2",
				Details:  []string{release + " It has had 25% of the traffic for 18m.", "Errors: Pass (canary 8/742, stable 7/6690)"},
				Commands: []Command{{"To approve", "kubectl weir approve pay sre-leads -n shop --release 7"}, {"To see more", why}},
			},
		},
		"UnableAfterPromotion": {
			reason: "the notice does not confuse the finished release with the waiting version",
			change: func(r *v1alpha1.Rollout) {
				in(r, v1alpha1.ReasonInvalidSpec, "spec.traffic.routeRefs[0]: there is no such route.")
				r.Status.Release.Stage, r.Status.Release.Gates, r.Status.Canary = v1alpha1.StageIdle, nil, v1alpha1.RevisionStatus{}
				r.Status.History = []v1alpha1.HistoryEntry{{Number: 7, Revision: "w1", Result: v1alpha1.ResultPromoted}}
			},
			event: v1alpha1.EventHeld,
			want: Notice{
				Headline: "shop/pay cannot release: InvalidSpec",
				Details:  []string{"spec.traffic.routeRefs[0]: there is no such route."},
				Commands: []Command{check, {"To see more", why}},
			},
		},
		"HeldWithoutPods": {
			reason: "a promotion needs more pods, so it does not help if there is no room for pods",
			change: func(r *v1alpha1.Rollout) {
				in(r, v1alpha1.ReasonHeld, "Held.")
				r.Status.Canary.AvailableReplicas, r.Status.Wait = 1, v1alpha1.WaitStatus{Reason: v1alpha1.WaitObstacle, Summary: "No room", Detail: "Exceeded quota.", Remedy: "Raise it"}
				r.Status.Release.VerifiedAt, r.Status.Release.Gates, r.Status.Analysis.Metrics = nil, nil, nil
			},
			event: v1alpha1.EventHeld,
			want: Notice{
				Headline: "shop/pay is held",
				Details:  []string{"No room.", "Raise it.", "Exceeded quota.", unjudged, release + " It has 25% of the traffic."},
				Commands: []Command{abort, {"To see more", why}},
			},
		},
		"HeldWithoutData": {
			reason: "a release that has its pods can also be promoted",
			change: func(r *v1alpha1.Rollout) {
				in(r, v1alpha1.ReasonHeld, "Held.")
				r.Status.Analysis.Metrics = nil
				r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
			},
			event: v1alpha1.EventHeld,
			want: Notice{
				Headline: "shop/pay is held",
				Details:  []string{"Held.", unjudged, release + " It has had 25% of the traffic for 18m."},
				Commands: []Command{{"To find out why metrics are missing (The step continues when they are back.)", check.Line}, abort, {"To skip the remaining steps (This skips the rest of step 3/5 and all later steps: approvals (sre-leads).)", "kubectl weir promote pay -n shop --release 7"}, {"To see more", why}},
			},
		},
		"CannotRelease": {
			reason: "a Rollout that cannot release says what to correct",
			change: func(r *v1alpha1.Rollout) {
				in(r, v1alpha1.ReasonInvalidSpec, "spec.traffic: route web does not exist.")
				r.Status.Release = v1alpha1.ReleaseStatus{}
			},
			event: v1alpha1.EventHeld,
			want: Notice{
				Headline: "shop/pay cannot release: InvalidSpec", Details: []string{"spec.traffic: route web does not exist."},
				Commands: []Command{check, {"To see more", why}},
			},
		},
		"RollingBack": {
			reason: "no retry is offered during a rollback; if the images are unchanged, the revision names the version",
			change: func(r *v1alpha1.Rollout) {
				waitsIn(r, v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, v1alpha1.WaitDrain)
				r.Status.Release.ReleaseChange, r.Status.Release.Cause = v1alpha1.ReleaseChange{}, v1alpha1.CauseFailed
			},
			event: v1alpha1.EventRolledBack,
			want: Notice{
				Headline: "shop/pay is rolling back release 7", Details: []string{"Summary.", "Revert the change at its source, or push a fix.", "Release 7: revision w1, by carol."},
				Commands: []Command{{"To see more", why}},
			},
		},
		"RolledBack": {
			reason: "a retry is offered after the rollback",
			change: func(r *v1alpha1.Rollout) {
				waitsIn(r, v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, v1alpha1.WaitRevert)
			},
			event: v1alpha1.EventRolledBack,
			want: Notice{
				Headline: "shop/pay has rolled back release 7", Details: []string{"Summary.", "Revert the change at its source, or push a fix.", release},
				Commands: []Command{
					{"To restore the stable template", "kubectl weir abort pay -n shop --revert --release 7"},
					{"To release the same version again", "kubectl weir retry pay -n shop --release 7"}, {"To see more", why},
				},
			},
		},
		"Promoted": {
			reason: "nothing is left to do",
			change: func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageIdle },
			event:  v1alpha1.EventPromoted,
			want:   Notice{Headline: "shop/pay has promoted release 7", Details: []string{release}},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, SubjectOf(pay(tc.change)).Notice(tc.event, "sre-leads", noon)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestNoticeFits checks that long details are shortened to fit a chat message.
func TestNoticeFits(t *testing.T) {
	r := pay(func(r *v1alpha1.Rollout) {
		r.Status.Release.Stage, r.Status.Wait.Summary = v1alpha1.StageAborted, strings.Repeat("é", 2000)
	})
	for _, detail := range SubjectOf(r).Notice(v1alpha1.EventRolledBack, "", noon).Details {
		if n := len([]rune(detail)); n > maxDetail {
			t.Errorf("a detail has %d characters, more than %d", n, maxDetail)
		}
	}
}

// TestAdvice checks that a promotion is suggested only if it would help.
func TestAdvice(t *testing.T) {
	cases := map[string]struct {
		reason string
		change func(*v1alpha1.Rollout)
		want   bool
	}{
		"Waiting":   {"whoever does not want to wait for a gate may promote", nil, true},
		"NoRoom":    {"a promotion asks for more pods than there is room for", func(r *v1alpha1.Rollout) { r.Status.Canary.AvailableReplicas = 2 }, false},
		"NoImage":   {"pods that do not start do not start by a promotion", func(r *v1alpha1.Rollout) { r.Status.Canary.AvailableReplicas = 0 }, false},
		"Promoting": {"a release that is being promoted has no steps left", func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StagePromoting }, false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			next := strings.Join(New(pay(tc.change), noon).Next, "\n")
			if got := strings.Contains(next, "'kubectl weir promote pay -n shop --release 7'"); got != tc.want {
				t.Errorf("%s: a promotion is advised: %t, want %t:\n%s", tc.reason, got, tc.want, next)
			}
		})
	}
}

// TestDecisions checks the decisions that each state offers, and their warnings.
func TestDecisions(t *testing.T) {
	cases := map[string]struct {
		reason string
		change func(*v1alpha1.Rollout)
		want   []Decision
	}{
		"Waiting": {"each waiting approval gate has its own decisions", nil, []Decision{
			{Label: "Approve sre-leads", Action: v1alpha1.ActionApprove, Gate: "sre-leads"},
			{Label: "Reject sre-leads...", Action: v1alpha1.ActionReject, Gate: "sre-leads"},
			{Label: "Abort...", Action: v1alpha1.ActionAbort, Consequence: "Weir rolls the release back."},
		}},
		"Held": {"a promotion names the approvals that it skips", func(r *v1alpha1.Rollout) {
			in(r, v1alpha1.ReasonHeld, "Held.")
			r.Status.Release.Gates = nil
		}, []Decision{
			{Label: "Promote...", Action: v1alpha1.ActionPromote, Consequence: "This skips the rest of step 3/5 and all later steps: approvals (sre-leads)."},
			{Label: "Abort...", Action: v1alpha1.ActionAbort, Consequence: "Weir rolls the release back."},
		}},
		"RollingBack": {"nothing stops a rollback", func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageRollingBack }, nil},
		"RolledBack": {"after it the version can be tried again", func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAborted }, []Decision{
			{Label: "Retry...", Action: v1alpha1.ActionRetry, Consequence: "Weir releases the same version again, starting at the first step."},
		}},
		"Promoted": {"a promoted release is over", func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageIdle }, nil},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, SubjectOf(pay(tc.change)).Decisions()); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestOverdue checks that the advice mentions the controller if the soak time ended long ago.
func TestOverdue(t *testing.T) {
	now := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	for late, want := range map[time.Duration]string{-time.Minute: "Nothing to do", time.Second: "Nothing to do", time.Hour: "whether Weir's controller is running"} {
		r := waitsIn(pay(nil), v1alpha1.ReasonReleasing, v1alpha1.StageProgressing, v1alpha1.WaitHold)
		deadline := metav1.NewTime(now.Add(-late))
		r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: &deadline}}
		if next := New(r, now).Next; !strings.Contains(strings.Join(next, "\n"), want) {
			t.Errorf("%s after its end: want %q in %q", late, want, next)
		}
	}
}

// TestAdviceOnLabel checks that only the reason marks a workload as unmanaged, because a message may
// quote a user.
func TestAdviceOnLabel(t *testing.T) {
	const message = "the workload has the label weir.dev/rollout=off"
	for reason, want := range map[string]string{
		v1alpha1.ReasonNotManaged:  "without steps",
		v1alpha1.ReasonUnsupported: "rolls out unchecked",
	} {
		r := pay(func(r *v1alpha1.Rollout) {
			r.Status.Conditions = []metav1.Condition{
				{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonUnsupported, Message: message},
				{Type: v1alpha1.ConditionReleased, Reason: reason, Message: message},
			}
		})
		if next := strings.Join(New(r, noon).Next, "\n"); !strings.Contains(next, want) {
			t.Errorf("%s: got %q, want %q", reason, next, want)
		}
		r.Status.Release.Stage, r.Status.Release.Message = v1alpha1.StageRollingBack, message
		if got := SubjectOf(r).IsLetGo; got != (reason == v1alpha1.ReasonNotManaged) {
			t.Errorf("%s: IsLetGo is %t during a rollback", reason, got)
		}
	}
}

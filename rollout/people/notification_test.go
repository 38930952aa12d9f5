package people

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// rolloutIn returns a Rollout whose release 7 has had the given reason and stage for a minute.
func rolloutIn(name, reason string, stage v1alpha1.Stage, change ...func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID("uid-of-" + name)},
		Status: v1alpha1.RolloutStatus{
			Conditions: []metav1.Condition{
				{Type: v1alpha1.ConditionReady, Reason: reason, Message: "Message."},
				{Type: v1alpha1.ConditionStalled, LastTransitionTime: metav1.NewTime(noon.Add(-time.Minute))},
			},
			Release: v1alpha1.ReleaseStatus{Number: 7, Stage: stage, Position: "1/3"},
		},
	}
	for _, c := range change {
		c(r)
	}
	return r
}

// waitsFor adds waiting approval gates.
func waitsFor(gates ...string) func(*v1alpha1.Rollout) {
	return func(r *v1alpha1.Rollout) {
		for _, name := range gates {
			r.Status.Release.Gates = append(r.Status.Release.Gates, v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: name, State: v1alpha1.GateWaiting})
		}
	}
}

func promoted(r *v1alpha1.Rollout) {
	r.Status.History = []v1alpha1.HistoryEntry{{Number: 7, Result: v1alpha1.ResultPromoted}}
}

func failed(r *v1alpha1.Rollout) { r.Status.Release.Cause = v1alpha1.CauseFailed }

func TestReviewNotifications(t *testing.T) {
	releasing := rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing)
	waiting := rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads", "product"))
	stepTwo := rolloutIn("pay", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing, func(r *v1alpha1.Rollout) {
		r.Status.Release.StepIndex, r.Status.Release.Position = 1, "2/3"
	})
	stable := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted)
	aborted := rolloutIn("pay", v1alpha1.ReasonRolledBack, v1alpha1.StageAborted, failed)
	invalid := rolloutIn("pay", v1alpha1.ReasonInvalidSpec, v1alpha1.StageIdle)
	unchecked := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted, func(r *v1alpha1.Rollout) { r.Status.History[0].Bypassed = true })
	skipped := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted, func(r *v1alpha1.Rollout) { r.Status.History[0].SkippedApprovals = []string{"leads"} })
	down := rolloutIn("pay", v1alpha1.ReasonServiceDown, v1alpha1.StageAborted, failed)
	stopped := rolloutIn("pay", v1alpha1.ReasonBlocked, v1alpha1.StageIdle, func(r *v1alpha1.Rollout) {
		r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReleased, Reason: v1alpha1.ReasonScaledToZero})
	})
	worse := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle, promoted, func(r *v1alpha1.Rollout) {
		r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue})
	})
	outage := rolloutIn("pay", v1alpha1.ReasonHeld, v1alpha1.StageAborted, failed, func(r *v1alpha1.Rollout) { r.Status.Release.Recheck.Outage = "errors" })
	rollbacks := []v1alpha1.ReleaseEvent{v1alpha1.EventRolledBack}
	was := func(release int64, keys ...string) *entry { return &entry{Release: release, Sent: keys} }
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		before  *entry
		isNew   bool
		chosen  []v1alpha1.ReleaseEvent
		now     time.Duration
		// pending is the key of the expected notification, and keep is the expected history entry.
		pending string
		keep    *entry
		later   time.Duration
	}{
		"Started":        {reason: "a new release is reported", rollout: releasing, pending: "Started", keep: was(7)},
		"Once":           {reason: "a start is reported only once", rollout: releasing, before: was(7, "Started"), keep: was(7, "Started")},
		"NextRelease":    {reason: "the next release is reported too", rollout: releasing, before: was(6, "Started", "RolledBack"), pending: "Started", keep: was(7)},
		"Approval":       {reason: "an approval request supersedes the start", rollout: waiting, pending: "Waiting/leads", keep: was(7, "Started")},
		"SecondApproval": {reason: "each gate asks once", rollout: waiting, before: was(7, "Started", "Waiting/leads"), pending: "Waiting/product", keep: was(7, "Started", "Waiting/leads")},
		"Step":           {reason: "steps are not reported by default", rollout: stepTwo, before: was(7, "Started"), keep: was(7, "Started", "Advanced/2/3")},
		"StepChosen":     {reason: "steps are reported on request", rollout: stepTwo, before: was(7, "Started"), chosen: []v1alpha1.ReleaseEvent{v1alpha1.EventAdvanced}, pending: "Advanced/2/3", keep: was(7, "Started")},
		"Unchosen":       {reason: "an unwanted event is marked as sent", rollout: releasing, chosen: []v1alpha1.ReleaseEvent{v1alpha1.EventHeld}, keep: was(7, "Started")},
		"RolledBack":     {reason: "a rollback is reported, also after an outage of the server", rollout: aborted, pending: "RolledBack", keep: was(7)},
		"Replaced": {
			reason: "a version that a newer one replaces has not failed",
			rollout: rolloutIn("pay", v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, func(r *v1alpha1.Rollout) {
				r.Status.Release.Cause = v1alpha1.CauseSuperseded
			}), before: was(7, "Started"), keep: was(7, "Started"),
		},
		"Promoted":       {reason: "the end of a release is reported if its start was", rollout: stable, before: was(7, "Started"), pending: "Promoted", keep: was(7, "Started")},
		"PromotedLong":   {reason: "an old promotion is neither reported nor stored", rollout: stable},
		"Forgotten":      {reason: "the entry is deleted after the promotion is sent", rollout: stable, before: was(7, "Started", "Promoted")},
		"NewRolledBack":  {reason: "a new Channel does not begin with old rollbacks", rollout: aborted, isNew: true, keep: was(7, "RolledBack")},
		"NewWaiting":     {reason: "a new Channel reports waiting releases", rollout: waiting, isNew: true, pending: "Waiting/leads", keep: was(7, "Started")},
		"NewInvalid":     {reason: "a new Channel skips Rollouts that were already invalid", rollout: invalid, isNew: true, keep: was(7, "Held/InvalidSpec")},
		"InvalidShortly": {reason: "a GitOps tool may still be applying the missing objects", rollout: invalid, keep: was(7), later: 4 * time.Minute},
		"InvalidLong":    {reason: "after five minutes users are notified", rollout: invalid, now: 4 * time.Minute, pending: "Held/InvalidSpec", keep: was(7)},
		"Bypassed":       {reason: "subscribing to rollbacks includes a bypass", rollout: unchecked, chosen: rollbacks, pending: "Promoted/Bypassed", keep: was(7)},
		"BypassedOnce":   {reason: "the entry is kept to prevent a repeat", rollout: unchecked, before: was(7, "Promoted/Bypassed"), keep: was(7, "Promoted/Bypassed")},
		"Skipped":        {reason: "subscribing to rollbacks includes a skipped approval", rollout: skipped, chosen: rollbacks, before: was(7, "Started"), pending: "Promoted", keep: was(7, "Started")},
		"Down":           {reason: "subscribing to rollbacks includes an outage after a rollback", rollout: down, chosen: rollbacks, before: was(7, "RolledBack"), pending: "Held/ServiceDown", keep: was(7, "RolledBack")},
		"Degraded":       {reason: "subscribing to rollbacks includes a service that gets worse after a promotion", rollout: worse, chosen: rollbacks, pending: "Held/Degraded", keep: was(7)},
		"DegradedOnce":   {reason: "the entry is kept to prevent a repeat", rollout: worse, before: was(7, "Held/Degraded"), keep: was(7, "Held/Degraded")},
		"Outage":         {reason: "a rollback that was not the version's fault is corrected", rollout: outage, before: was(7, "RolledBack"), pending: "RolledBack/Outage", keep: was(7, "RolledBack")},
		"ScaledToZero":   {reason: "a scale-up may follow within seconds", rollout: stopped, pending: "Held/ScaledToZero", keep: was(7)},
		"FailedBefore":   {reason: "a release that ends as it begins gets one message", rollout: aborted, before: was(6, "Started", "RolledBack"), pending: "RolledBack", keep: was(7)},
		"Reminder": {
			reason: "an approval after the timeout does not count, so approvers are reminded in time",
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads"), func(r *v1alpha1.Rollout) {
				g := &r.Status.Release.Gates[0]
				g.AskedAt, g.Deadline = &metav1.Time{Time: noon}, &metav1.Time{Time: noon.Add(4 * time.Hour)}
			}), before: was(7, "Started", "Waiting/leads"), now: 3 * time.Hour, pending: "Waiting/leads/again", keep: was(7, "Started", "Waiting/leads"),
		},
		"System": {
			reason:  "an external system has a minute to answer before users are notified",
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, answeredBy("board")),
			before:  was(7, "Started"), keep: was(7, "Started"), later: time.Minute,
		},
		"SystemLong": {
			reason: "users can answer for a slow system", now: time.Minute,
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, answeredBy("board")),
			before:  was(7, "Started"), pending: "Waiting/cab", keep: was(7, "Started"),
		},
		"HeldAgain": {
			reason: "a release that is blocked for another reason is reported again",
			rollout: rolloutIn("pay", v1alpha1.ReasonHeld, v1alpha1.StageProgressing, func(r *v1alpha1.Rollout) {
				r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
			}), before: was(7, "Started", "Held/pods"), pending: "Held/NoData", keep: was(7, "Started", "Held/pods"),
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			now := noon.Add(tc.now)
			got := reviewNotifications(explain.SubjectOf(tc.rollout), tc.before, listener{events: tc.chosen, isNew: tc.isNew}, now)
			pending, later := "", time.Duration(0)
			if got.pending != nil {
				pending = got.pending.key()
			}
			if !got.later.IsZero() {
				later = got.later.Sub(now)
			}
			if pending != tc.pending || later != tc.later {
				t.Errorf("%s: sent %q, next review after %s; want %q and %s", tc.reason, pending, later, tc.pending, tc.later)
			}
			if diff := cmp.Diff(tc.keep, got.entry); diff != "" {
				t.Errorf("%s: remembered (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestKeptPods checks that a failure under onFailure Hold is reported once, and as a rollback only after the abort.
func TestKeptPods(t *testing.T) {
	var known *entry
	for i, tc := range []struct {
		reason string
		stage  v1alpha1.Stage
		cause  v1alpha1.Cause
		want   string
	}{
		{v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, v1alpha1.CauseFailed, "release.held"},
		{v1alpha1.ReasonHeld, v1alpha1.StageAborted, v1alpha1.CauseFailed, ""},
		{v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, "release.rolledBack"},
	} {
		r := rolloutIn("db", tc.reason, tc.stage)
		r.Spec.WorkloadRef.Kind, r.Spec.OnFailure = v1alpha1.KindStatefulSet, v1alpha1.FailureHold
		r.Status.Release.Cause, r.Status.Canary.Replicas = tc.cause, 1
		s, got := explain.SubjectOf(r), ""
		out := reviewNotifications(s, known, listener{events: []v1alpha1.ReleaseEvent{v1alpha1.EventRolledBack}}, noon)
		if known = out.entry; out.pending != nil {
			got, known.Sent = eventOf("prod", s, *out.pending, noon).Type, append(known.Sent, out.pending.key())
		}
		if got != tc.want {
			t.Errorf("%d: got event %q, want %q", i, got, tc.want)
		}
		card := fmt.Sprint(cardOf("prod", "team", s))
		for _, text := range []string{"has stopped release 7", "The updated pods stay", "Abort...", "data is not restored", "kubectl weir abort db"} {
			if want := tc.cause == v1alpha1.CauseFailed; strings.Contains(card, text) != want {
				t.Errorf("%d: want %q to be shown: %t, got %s", i, text, want, card)
			}
		}
	}
}

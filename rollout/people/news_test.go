package people

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// rolloutIn is a Rollout in a state and stage of its release 7, since a minute.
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

// waitsFor adds gates that wait for people.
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

func TestReviewNews(t *testing.T) {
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
	was := func(release int64, keys ...string) *told { return &told{Release: release, Told: keys} }
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		before  *told
		isNew   bool
		chosen  []v1alpha1.ReleaseEvent
		now     time.Duration
		// tell is the key of what is told, keep what is remembered beside it.
		tell  string
		keep  *told
		later time.Duration
	}{
		"Started":        {reason: "a release that begins is told of", rollout: releasing, tell: "Started", keep: was(7)},
		"Once":           {reason: "once", rollout: releasing, before: was(7, "Started"), keep: was(7, "Started")},
		"NextRelease":    {reason: "and again of the next release", rollout: releasing, before: was(6, "Started", "RolledBack"), tell: "Started", keep: was(7)},
		"Question":       {reason: "a question makes the beginning old news", rollout: waiting, tell: "Waiting/leads", keep: was(7, "Started")},
		"SecondQuestion": {reason: "each gate asks once", rollout: waiting, before: was(7, "Started", "Waiting/leads"), tell: "Waiting/product", keep: was(7, "Started", "Waiting/leads")},
		"Step":           {reason: "steps are not told of by default", rollout: stepTwo, before: was(7, "Started"), keep: was(7, "Started", "Advanced/2/3")},
		"StepChosen":     {reason: "but where somebody wants it", rollout: stepTwo, before: was(7, "Started"), chosen: []v1alpha1.ReleaseEvent{v1alpha1.EventAdvanced}, tell: "Advanced/2/3", keep: was(7, "Started")},
		"Unchosen":       {reason: "what nobody chose is not told later either", rollout: releasing, chosen: []v1alpha1.ReleaseEvent{v1alpha1.EventHeld}, keep: was(7, "Started")},
		"RolledBack":     {reason: "a rollback is told of, also after an outage of the server", rollout: aborted, tell: "RolledBack", keep: was(7)},
		"Replaced": {
			reason: "a version that a newer one replaces has not failed",
			rollout: rolloutIn("pay", v1alpha1.ReasonRollingBack, v1alpha1.StageRollingBack, func(r *v1alpha1.Rollout) {
				r.Status.Release.Cause = v1alpha1.CauseSuperseded
			}), before: was(7, "Started"), keep: was(7, "Started"),
		},
		"Promoted":       {reason: "the end of a release that was told of is told", rollout: stable, before: was(7, "Started"), tell: "Promoted", keep: was(7, "Started")},
		"PromotedLong":   {reason: "that of any other is old news, and a stable Rollout is not remembered", rollout: stable},
		"Forgotten":      {reason: "nor is one whose promotion was told", rollout: stable, before: was(7, "Started", "Promoted")},
		"NewRolledBack":  {reason: "a new Channel does not begin with old rollbacks", rollout: aborted, isNew: true, keep: was(7, "RolledBack")},
		"NewWaiting":     {reason: "but with those that wait for people", rollout: waiting, isNew: true, tell: "Waiting/leads", keep: was(7, "Started")},
		"NewInvalid":     {reason: "a Rollout that never worked is none of them", rollout: invalid, isNew: true, keep: was(7, "Held/InvalidSpec")},
		"InvalidShortly": {reason: "Git may still be applying what is missing", rollout: invalid, keep: was(7), later: 4 * time.Minute},
		"InvalidLong":    {reason: "after five minutes somebody has to look", rollout: invalid, now: 4 * time.Minute, tell: "Held/InvalidSpec", keep: was(7)},
		"Bypassed":       {reason: "whoever listens for trouble hears of a bypass", rollout: unchecked, chosen: rollbacks, tell: "Promoted/Bypassed", keep: was(7)},
		"BypassedOnce":   {reason: "which is remembered", rollout: unchecked, before: was(7, "Promoted/Bypassed"), keep: was(7, "Promoted/Bypassed")},
		"Skipped":        {reason: "and of a skipped approval", rollout: skipped, chosen: rollbacks, before: was(7, "Started"), tell: "Promoted", keep: was(7, "Started")},
		"Down":           {reason: "and of an outage after a rollback", rollout: down, chosen: rollbacks, before: was(7, "RolledBack"), tell: "Held/ServiceDown", keep: was(7, "RolledBack")},
		"Degraded":       {reason: "and of a service that gets worse after a promotion", rollout: worse, chosen: rollbacks, tell: "Held/Degraded", keep: was(7)},
		"DegradedOnce":   {reason: "which is remembered", rollout: worse, before: was(7, "Held/Degraded"), keep: was(7, "Held/Degraded")},
		"Outage":         {reason: "a rollback that was not the version's fault is corrected", rollout: outage, before: was(7, "RolledBack"), tell: "RolledBack/Outage", keep: was(7, "RolledBack")},
		"ScaledToZero":   {reason: "a scale-up may follow within seconds", rollout: stopped, tell: "Held/ScaledToZero", keep: was(7)},
		"FailedBefore":   {reason: "a release that ends as it begins gets one message", rollout: aborted, before: was(6, "Started", "RolledBack"), tell: "RolledBack", keep: was(7)},
		"Reminder": {
			reason: "an approval after the timeout does not count, so people are asked again in time",
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, waitsFor("leads"), func(r *v1alpha1.Rollout) {
				g := &r.Status.Release.Gates[0]
				g.AskedAt, g.Deadline = &metav1.Time{Time: noon}, &metav1.Time{Time: noon.Add(4 * time.Hour)}
			}), before: was(7, "Started", "Waiting/leads"), now: 3 * time.Hour, tell: "Waiting/leads/again", keep: was(7, "Started", "Waiting/leads"),
		},
		"System": {
			reason:  "another system that is asked has a minute before people hear of it",
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, answeredBy("board")),
			before:  was(7, "Started"), keep: was(7, "Started"), later: time.Minute,
		},
		"SystemLong": {
			reason: "then they can answer in its place", now: time.Minute,
			rollout: rolloutIn("pay", v1alpha1.ReasonWaitingForApproval, v1alpha1.StageProgressing, answeredBy("board")),
			before:  was(7, "Started"), tell: "Waiting/cab", keep: was(7, "Started"),
		},
		"HeldAgain": {
			reason: "a release that is held for another reason is told of again",
			rollout: rolloutIn("pay", v1alpha1.ReasonHeld, v1alpha1.StageProgressing, func(r *v1alpha1.Rollout) {
				r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
			}), before: was(7, "Started", "Held/pods"), tell: "Held/NoData", keep: was(7, "Started", "Held/pods"),
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			now := noon.Add(tc.now)
			got := reviewNews(explain.SubjectOf(tc.rollout), tc.before, listener{events: tc.chosen, isNew: tc.isNew}, now)
			tell, later := "", time.Duration(0)
			if got.tell != nil {
				tell = got.tell.key()
			}
			if !got.later.IsZero() {
				later = got.later.Sub(now)
			}
			if tell != tc.tell || later != tc.later {
				t.Errorf("%s: told %q, looked at again after %s; want %q and %s", tc.reason, tell, later, tc.tell, tc.later)
			}
			if diff := cmp.Diff(tc.keep, got.told); diff != "" {
				t.Errorf("%s: remembered (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

package decide

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestConditions checks Ready and Stalled. Deployment tools wait for Ready and give up on Stalled.
func TestConditions(t *testing.T) {
	const healthy, unhealthy, hopeless = "True False False", "False False False", "False False True"
	missing := []Problem{{Reason: v1alpha1.ReasonInvalidSpec, Message: `HTTPRoute "web" does not exist`}}
	rolledBack := func(in *Input) {
		r := &in.Rollout.Status.Release
		r.Stage, r.Cause, r.FailedRevision, r.VerifiedAt = v1alpha1.StageAborted, v1alpha1.CauseFailed, "wc", nil
		in.Rollout.Status.Canary, in.Rollout.Status.Record.DesiredWeight = v1alpha1.RevisionStatus{}, 0
		in.Sets, in.Backends = in.Sets[:1], in.Backends[:1]
		in.Backends[0].Revision, in.Backends[0].Seen, in.Route = "", "", &Route{Accepted: true}
	}
	cases := map[string]struct {
		reason string
		change func(*Input)
		want   string
	}{
		"Releasing": {"a release may take days", nil, "Releasing " + healthy},
		"Paused":    {"so may a pause", func(in *Input) { in.Rollout.Spec.Paused = true }, "Paused " + healthy},
		"Aborted":   {"a user must apply a fix, and that apply must not fail", rolledBack, "RolledBack " + unhealthy},
		"OldAborted": {
			"a Stalled that an older version has recorded would fail that apply",
			func(in *Input) {
				rolledBack(in)
				in.Rollout.Status = *settled(*in)
				in.Rollout.Status.Conditions[2].Status = metav1.ConditionTrue
			},
			"RolledBack " + unhealthy,
		},
		"MissingRoute": {"the apply may bring the route", func(in *Input) { in.Problems = missing }, "InvalidSpec " + unhealthy},
		"WrongSteps": {
			"only a new spec can help, which has a new generation",
			func(in *Input) {
				in.Rollout.Spec.Steps[1].Weight = percent(10)
				in.Problems = []Problem{{Reason: v1alpha1.ReasonInvalidSpec, Message: "weights may not go down"}}
			},
			"InvalidSpec " + hopeless,
		},
		"BreakGlass": {
			"who takes the workload out of Weir's hands is in a hurry to apply something",
			func(in *Input) {
				in.Target.Label, in.Rollout.Status.Release.Stage = v1alpha1.RolloutOff, v1alpha1.StageIdle
			},
			"Unsupported " + healthy,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := settled(release(tc.change)).Conditions
			got := c[0].Reason + " " + string(c[0].Status) + " " + string(c[1].Status) + " " + string(c[2].Status)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s:\n%s", tc.reason, diff)
			}
		})
	}
}

// toStable modifies the input so that the workload runs its stable revision.
func toStable(in *Input) {
	st := &in.Rollout.Status
	st.Release, st.Canary, st.Record.DesiredWeight = v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageIdle}, v1alpha1.RevisionStatus{}, 0
	in.Sets, in.Backends, in.Route = in.Sets[:1], []Backend{{Name: "web", Exists: true}}, &Route{Accepted: true}
	in.Target.Revision, in.Target.Paused, in.Target.ActsPaused = "s1", false, false
}

// TestReadyWhen checks that, with Promoted, tools wait for the promotion and give up after a rollback.
// Released is the same with either setting.
func TestReadyWhen(t *testing.T) {
	// The statuses of Ready, Reconciling, Stalled and Released.
	const waiting, done, failed = "Unknown True False Unknown", "True False False True", "False False True False"
	rolledBack := func(in *Input) {
		toStable(in)
		r := &in.Rollout.Status.Release
		r.Stage, r.Cause, r.FailedRevision = v1alpha1.StageAborted, v1alpha1.CauseFailed, "wc"
		in.Target.Revision, in.Target.Paused = "wc", true
	}
	// The Deployment controller has not seen the push yet, so no release can start.
	pushAfter := func(before func(*Input)) func(*Input) {
		return func(in *Input) {
			before(in)
			in.Rollout.Status = *settled(*in)
			in.Target.Revision, in.Target.Paused, in.Target.Generation = "wd", true, 6
			if !in.Target.ReadyWhenPromoted {
				in.Rollout.Generation++ // With Started, only a new syncID is worth a status update so early.
			}
		}
	}
	cases := map[string]struct {
		change            func(*Input)
		started, promoted string
	}{
		"Stable":     {toStable, done, done},
		"Releasing":  {func(*Input) {}, "True False False Unknown", waiting},
		"Paused":     {func(in *Input) { in.Rollout.Spec.Paused = true }, "True False False Unknown", waiting},
		"RolledBack": {rolledBack, "False False False False", failed},
		"Push":       {pushAfter(toStable), "True False False Unknown", waiting},
		"Fix":        {pushAfter(rolledBack), "False False False Unknown", waiting},
		"KnownBad":   {func(in *Input) { toStable(in); in.Rollout.Status.Stable.FailedBefore = true }, "False False False False", failed},
		"Problem":    {func(in *Input) { in.Problems = []Problem{{Reason: v1alpha1.ReasonInvalidSpec}} }, "False False False False", failed},
		"NotManaged": {func(in *Input) { toStable(in); in.Target.Label = v1alpha1.RolloutOff }, "True False False False", failed},
	}
	for name, tc := range cases {
		for _, mode := range []struct {
			spec, controller v1alpha1.ReadyWhen
			promoted         bool
		}{{"", "", false}, {"Started", "Promoted", false}, {"Promoted", "Started", true}, {"", "Promoted", true}} {
			c := settled(release(func(in *Input) {
				in.Rollout.Spec.ReadyWhen, in.DefaultReadyWhen, in.Target.ReadyWhenPromoted = mode.spec, mode.controller, mode.promoted
				tc.change(in)
			})).Conditions
			want := tc.started
			if mode.promoted {
				want = tc.promoted
			}
			if got := fmt.Sprintf("%s %s %s %s", c[0].Status, c[1].Status, c[2].Status, c[3].Status); got != want {
				t.Errorf("%s with %+v: got %s (%s), want %s", name, mode, got, c[0].Message, want)
			}
		}
	}
}

// TestReadyWhenLabel checks that the workload's label follows readyWhen before the Rollout is Stable.
func TestReadyWhenLabel(t *testing.T) {
	for when, want := range map[v1alpha1.ReadyWhen]bool{v1alpha1.ReadyWhenPromoted: true, v1alpha1.ReadyWhenStarted: false} {
		in := release(toStable)
		in.DefaultReadyWhen, in.Target.ReadyWhenPromoted = when, !want
		if d := Decide(in); !slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == EffectLabel && e.ReadyWhenPromoted == want }) {
			t.Errorf("%s: the effects are %+v", when, d.Effects)
		}
		if state := settled(in).Conditions[0].Reason; state == v1alpha1.ReasonStable {
			t.Errorf("%s: the state is %s", when, state)
		}
	}
}

// TestReleasedReasonOfRollback checks that clients need not parse the message to tell rollbacks apart.
func TestReleasedReasonOfRollback(t *testing.T) {
	for want, change := range map[string]func(*Input){
		v1alpha1.ReasonRollingBack: func(*Input) {},
		v1alpha1.ReasonNotManaged:  func(in *Input) { in.Target.Label = v1alpha1.RolloutOff },
		v1alpha1.ReasonUnsupported: func(in *Input) {
			in.Problems = []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: "spec.traffic.routeRefs"}}
		},
	} {
		status := Decide(release(func(in *Input) { in.Target.Revision = in.Rollout.Status.Stable.Revision; change(in) })).Status
		if got := conditionOf(status, v1alpha1.ConditionReleased).Reason; got != want || status.Release.Stage != v1alpha1.StageRollingBack {
			t.Errorf("got %s in stage %s, want %s", got, status.Release.Stage, want)
		}
	}
}

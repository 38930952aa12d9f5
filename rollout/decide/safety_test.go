package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// drained is a rollback whose canary has had no traffic for a long time, behind a load balancer with two Services.
func drained(in *Input) {
	rollingBack(5*time.Minute, func(in *Input) {
		long := micro(now.Add(-4 * time.Minute))
		state := func(value string) v1alpha1.ObservedState { return v1alpha1.ObservedState{Value: value, Since: long} }
		record := &v1alpha1.Propagation{
			Backends: state(backendsAdded), Weights: state("0-0//false/false"),
			Services: []v1alpha1.ObservedSelector{{Name: "api", ObservedState: state("s1")}, {Name: "web", ObservedState: state("s1")}},
			Pods:     []v1alpha1.ObservedPods{{Revision: "s1", Available: 10}, {Revision: "wc", Available: 2}},
		}
		st := &in.Rollout.Status
		st.Traffic.LoadBalancer, st.Release.DrainUntil, st.Record.Propagation = "ALB", long, record
		in.Route.Accepted, in.Route.Processed = true, true
		in.Backends = slices.Insert(in.Backends, 0, Backend{Name: "api", Exists: true, Revision: "s1", Seen: "s1"})
	})(in)
}

// TestSafetyRules checks rules that the simulation cannot reach, each in a pair of inputs that differ in one fact.
func TestSafetyRules(t *testing.T) {
	justNow := micro(now.Add(-time.Second))
	for name, tc := range map[string]struct {
		effect  EffectKind
		allowed func(*Input)
		forbid  func(*Input)
	}{
		"PodsStayUntilStableIsInUse": {
			EffectDeleteCanary, drained,
			func(in *Input) { in.Rollout.Status.Record.Propagation.Pods[0].Since = justNow },
		},
		"PodsStayUntilEveryServiceHasMoved": {
			EffectDeleteCanary, drained,
			func(in *Input) { in.Rollout.Status.Record.Propagation.Services[0].Since = justNow },
		},
		"FailedPodsStayOnlyWithoutCallers": {
			EffectDeleteCanary,
			func(in *Input) {
				drained(in)
				in.Rollout.Spec.OnFailure = v1alpha1.FailureHold
				in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
			},
			func(in *Input) { in.Rollout.Spec.Traffic = nil },
		},
		"ProblemGivesKeptPodsNoCallers": {
			EffectUnpin,
			func(in *Input) {
				drained(in)
				in.Rollout.Spec.OnFailure, in.Rollout.Status.Release.Stage, in.Sets = v1alpha1.FailureHold, v1alpha1.StageAborted, in.Sets[:1]
				in.Problems = []Problem{{Reason: v1alpha1.ReasonInvalidSpec, Field: ClassField, Message: "the class is missing"}}
			},
			func(in *Input) { in.Sets = release(nil).Sets },
		},
		"NoPinCutsOffOtherWorkloads": {
			EffectPin, func(in *Input) { in.Backends[0].Revision = "" },
			func(in *Input) { in.Backends[0].Mixed = true },
		},
		"RouteProblemSendsNothingToMissingPods": {
			EffectSetWeight,
			func(in *Input) {
				in.Problems = []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: routesField, Message: "unreadable"}}
			},
			func(in *Input) { in.Sets[0].Available = 0 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := release(tc.allowed)
			if got := summarize(Decide(in)); !slices.Contains(got.Effects, tc.effect) {
				t.Errorf("got %+v, want the effect %s", got, tc.effect)
			}
			tc.forbid(&in)
			if d := Decide(in); slices.Contains(summarize(d).Effects, tc.effect) || d.Status != nil && d.Status.Record.Lowered {
				t.Errorf("got %+v, want no effect %s and no interruption", summarize(d), tc.effect)
			}
		})
	}
}

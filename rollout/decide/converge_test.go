package decide

import (
	"slices"
	"testing"
	"time"
)

// TestConvergeWaits checks the waits that converge owes every goal, even where today's stages have one of their own.
// Each case is a pair of inputs that differ in one fact.
func TestConvergeWaits(t *testing.T) {
	justNow := micro(now.Add(-time.Second))
	raise := func(o *observation) goal {
		return goal{raised: selectEach(o.userServices, (*Backend).exists, selector{revision: both}), minPods: 2, maxPods: 2}
	}
	remove := func(o *observation) goal { return goal{unused: []*podGroup{o.canary}} }
	shrink := func(*observation) goal { return goal{size: new(int32(1))} }
	follow := func(c change) func(*observation) goal {
		return func(*observation) goal { return goal{followed: []change{c}} }
	}
	divert := func(o *observation) goal {
		g := remove(o)
		g.diverted = selectEach(o.canaryServices, (*Backend).exists, selector{revision: "s1"})
		return g
	}
	processed := func(in *Input) { in.Route.Processed = true }
	for name, tc := range map[string]struct {
		goal func(*observation) goal
		// effect is the write that has to wait. If it is empty, reaching the goal does.
		effect          EffectKind
		allowed, forbid func(*Input)
	}{
		"SelectorsNeedEnoughPods": {raise, EffectPin, nil, func(in *Input) { in.Sets[1].Available = 1 }},
		"SelectorsNeedNoSurplus":  {raise, EffectPin, nil, func(in *Input) { in.Sets[1].Pods = 3 }},
		"WeightFallsBeforePods":   {shrink, effectResize, processed, func(in *Input) { in.Route.Weight *= 2 }},
		"RoutesApplyBeforePodsGo": {shrink, effectResize, processed, func(in *Input) { in.Route.Processed = false }},
		"EndpointsLeaveBeforePods": {
			remove, EffectDeleteCanary, nil, func(in *Input) { in.Backends[0].Seen = "wc" },
		},
		"CanaryServiceLeavesBeforePods": {
			divert, EffectDeleteCanary,
			func(in *Input) { in.Backends[1].Revision, in.Backends[1].Seen = "s1", "s1" },
			func(in *Input) { in.Backends[1].Seen = "wc" },
		},
		"WorkloadNeedsAllPodsInUse": {
			follow(workloadPods), "", drained,
			func(in *Input) {
				pods := &in.Rollout.Status.Record.Propagation.Pods[0]
				pods.Since, pods.Kept = justNow, 2
			},
		},
		"WorkloadNeedsItsServices": {
			follow(workloadPods), "", drained,
			func(in *Input) { in.Rollout.Status.Record.Propagation.Services[0].Since = justNow },
		},
	} {
		t.Run(name, func(t *testing.T) {
			proceeds := func(in Input) bool {
				d := newDecider(&in)
				c := converge(d.serving(), d.limits(), new(tc.goal(&d.observation)))
				if tc.effect == "" {
					return c.isReached
				}
				return slices.ContainsFunc(c.effects, func(e Effect) bool { return e.Kind == tc.effect })
			}
			in := release(tc.allowed)
			if !proceeds(in) {
				t.Error("converge waits without a reason")
			}
			if tc.forbid(&in); proceeds(in) {
				t.Error("converge does not wait")
			}
		})
	}
}

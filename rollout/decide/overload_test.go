package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// adopting is a promotion behind a load balancer that has long sent all requests to the canary.
func adopting(in *Input) {
	drained(in)
	scaleAll(in, 10)
	st := &in.Rollout.Status
	st.Release, st.Record.DesiredWeight = handover(0).Rollout.Status.Release, v1alpha1.FullWeight
	in.Route.Weight, in.Route.LowestWeight = v1alpha1.FullWeight, v1alpha1.FullWeight
	st.Record.Propagation.Weights.Value, st.Record.Propagation.Pods[1].Available = "10000-10000//false/false", 10
}

// TestShareNeedsPods checks when the canary may get or keep requests, each in a pair of inputs that differ in one fact.
func TestShareNeedsPods(t *testing.T) {
	justNow := micro(now.Add(-time.Second))
	has := func(kind EffectKind, revision string) func(Input) bool {
		return func(in Input) bool {
			return slices.ContainsFunc(Decide(in).Effects, func(e Effect) bool { return e.Kind == kind && e.Revision == revision })
		}
	}
	isFallback := func(in Input) bool { return settled(in).Record.StandIn == "wc" }
	selectsBoth := func(in *Input) {
		adopting(in)
		services := in.Rollout.Status.Record.Propagation.Services
		for i := range services {
			in.Backends[i].Revision, in.Backends[i].Seen, services[i].Value = both, both, both
		}
	}
	for name, tc := range map[string]struct {
		serves          func(Input) bool
		allowed, forbid func(*Input)
	}{
		"ServicesWaitUntilAllPodsAreInUse": {
			has(EffectPin, "wc"), selectsBoth,
			func(in *Input) {
				pods := &in.Rollout.Status.Record.Propagation.Pods[1]
				pods.Since, pods.Kept = justNow, 2
			},
		},
		"AdoptionNeedsHalfOfThePods": {
			has(EffectPin, "wc"), selectsBoth,
			func(in *Input) { in.Sets[1].Available, in.Rollout.Status.Record.Propagation.Pods[1].Available = 4, 4 },
		},
		"IncompatibleServiceWaitsForRoutes": {
			has(EffectPin, "wc"),
			func(in *Input) {
				adopting(in)
				in.Backends[0].Apart = true
			},
			func(in *Input) { in.Rollout.Status.Record.Propagation.Weights.Since = justNow },
		},
		"SurplusPodsGoBeforeWeightRises": {
			has(EffectSetWeight, ""),
			func(in *Input) {
				st := &in.Rollout.Status
				running := st.Release
				drained(in)
				running.VerifiedAt = nil
				st.Release, st.Record.DesiredWeight = running, 2000
				services := &st.Record.Propagation.Services
				*services = append(*services, (*services)[1])
				(*services)[2].Name, (*services)[2].Value = "web-canary", "wc"
			},
			func(in *Input) {
				in.Sets[1].Size, in.Sets[1].Pods, in.Sets[1].Available, in.Rollout.Status.Record.Propagation.Pods[1].Available = 8, 8, 8, 8
			},
		},
		"RevertGivesNoMoreRequests": {
			isFallback,
			func(in *Input) {
				scaleAll(in, 10)
				in.Sets[0].Available, in.Target.Revision, in.Rollout.Spec.Steps[1].Gates.Approvals = 1, "wd", nil
			},
			func(in *Input) { in.Target.Revision = "s1" },
		},
		"FailedFallbackMustHaveServed": {
			isFallback,
			func(in *Input) {
				loseStablePods(in)
				in.Sets[1].Crash = &Crash{Reason: "OOMKilled"}
				in.Rollout.Spec.Steps[1].Gates.Approvals = nil
			},
			func(in *Input) {
				in.Rollout.Spec.Steps[0].Weight = percent(0)
				in.Route.Weight, in.Route.LowestWeight, in.Rollout.Status.Record.DesiredWeight = 0, 0, 0
			},
		},
		"PauseKeepsNoSurplusBesideStable": {
			func(in Input) bool { return !has(EffectScaleCanary, "wc")(in) },
			func(in *Input) {
				scaleAll(in, 10)
				in.Rollout.Spec.Paused, in.Route.Processed = true, true
			},
			func(in *Input) {
				in.Provider, in.Route, in.Backends = v1alpha1.ProviderKubernetes, nil, nil
				in.Rollout.Status.Traffic.Provider = in.Provider
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := release(tc.allowed)
			if !tc.serves(in) {
				t.Errorf("got %+v, want the canary to serve", summarize(Decide(in)))
			}
			if tc.forbid(&in); tc.serves(in) {
				t.Errorf("got %+v, want the requests kept from the canary", summarize(Decide(in)))
			}
		})
	}
}

// TestFallbackBesideSmallStable checks when a canary takes all requests from a stable version with one of ten pods.
func TestFallbackBesideSmallStable(t *testing.T) {
	supersede := func(in *Input) { in.Target.Revision = "wd" }
	restore := func(in *Input) {
		sets := in.Sets
		*in = atRest("wc", "cc", nil)
		in.Sets = sets
	}
	for name, tc := range map[string]struct{ event, forbid func(*Input) }{
		"NotWithoutApproval": {supersede, func(in *Input) { in.Rollout.Spec.Steps = release(nil).Rollout.Spec.Steps }},
		"NotWithHold":        {supersede, func(in *Input) { in.Rollout.Spec.OnStableDown = v1alpha1.StableDownHold }},
		"NotWithFewPods":     {supersede, func(in *Input) { in.Sets[1].Available = 4 }},
		"NotIfUntried":       {supersede, func(in *Input) { in.Rollout.Status.Record.DesiredWeight = 0 }},
		"NotIfInterrupted":   {supersede, func(in *Input) { in.Rollout.Status.Record.Lowered = true }},
		"NotIfRoomIsShort":   {supersede, func(in *Input) { in.Sets[0].LacksRoom = true }},
		"NotIfQuotaIsShort":  {supersede, func(in *Input) { in.Sets[0].Refused = true }},
		"NotIfStableHasHalf": {restore, func(in *Input) { in.Sets[0].Available = 5 }},
		"NotIfNeverAllowed":  {restore, func(in *Input) { in.Rollout.Status.Record.Unmet = true }},
	} {
		t.Run(name, func(t *testing.T) {
			in := release(nil)
			scaleAll(&in, 10)
			tc.event(&in)
			in.Sets[0].Available, in.Rollout.Spec.Steps[1].Gates.Approvals = 1, nil
			if got := settled(in).Record.StandIn; got != "wc" {
				t.Errorf("the fallback is %q, want the canary", got)
			}
			tc.forbid(&in)
			if got := settled(in).Record.StandIn; got != "" {
				t.Errorf("the fallback is %q, want none", got)
			}
		})
	}
}

func TestScaleUpMustBeAbleToFinish(t *testing.T) {
	for name, tc := range map[string]struct {
		edit      func(*Set)
		isLowered bool
	}{
		"Starting":  {func(*Set) {}, false},
		"Slow":      {func(s *Set) { s.Stuck, s.MayBeSlow = "a pod is not ready", true }, false},
		"Stuck":     {func(s *Set) { s.Stuck = "the image cannot be pulled" }, true},
		"NoRoom":    {func(s *Set) { s.Obstacle = "no node has room" }, true},
		"Faltering": {func(s *Set) { s.Faltering = true }, true},
	} {
		in := release(nil)
		in.Target.Replicas, in.Sets[0].Size, in.Sets[0].Available, in.Sets[1].Size = 50, 50, 50, 10
		tc.edit(&in.Sets[1])
		if got := settled(in).Record.Lowered; got != tc.isLowered {
			t.Errorf("%s: the step is interrupted: %t, want %t", name, got, tc.isLowered)
		}
	}
}

func TestFallbackIsDrainedAgain(t *testing.T) {
	in := release(drained)
	loseStablePods(&in)
	if st := settled(in); st.Record.StandIn != "wc" || st.Release.DrainUntil != nil {
		t.Errorf("the fallback is %q and drains until %v, want the canary and no time", st.Record.StandIn, st.Release.DrainUntil)
	}
}

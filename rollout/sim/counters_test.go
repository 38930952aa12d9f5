package sim

import (
	"reflect"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// compareCounters adds the canary's counters to a verdict, in configurations with a suspicion. Their rate falls
// from step to step, as that of young pods does.
func (env *environment) compareCounters(v *gate.Verdict, st *v1alpha1.RolloutStatus) {
	if env.cfg.Suspicion.doubt && !v.StepStart.IsZero() {
		v.Counters = &v1alpha1.CanaryCounters{Release: v.Release, Differences: []v1alpha1.CounterDifference{{Name: "errors_total", PeakPerHour: int64(100 - st.Release.StepIndex)}}}
	}
}

// checkCounters checks D4 for a status update.
func (env *environment) checkCounters(old, now *v1alpha1.RolloutStatus) {
	seen, want := old.Release.Counters, old.PromotedCounters
	isPromoted := seen != nil && slices.ContainsFunc(now.History, func(h v1alpha1.HistoryEntry) bool {
		return h.Number == seen.Release && h.Result == v1alpha1.ResultPromoted
	})
	if isPromoted {
		want = slices.Concat([]v1alpha1.CanaryCounters{*seen}, want[:min(len(want), 2)])
	}
	if !reflect.DeepEqual(now.PromotedCounters, want) {
		env.violate("D4", "the promoted counters are %+v, want %+v", now.PromotedCounters, want)
	}
	if kept := now.Release.Counters; seen != nil && !isPromoted && now.Release.Number == old.Release.Number &&
		(kept == nil || kept.Differences[0].PeakPerHour < seen.Differences[0].PeakPerHour) {
		env.violate("D4", "release %d forgets the counters %+v", now.Release.Number, seen)
	}
}

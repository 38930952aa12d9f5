package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// recordCounters adds what the verdict knows about the canary's counters to the release. A verdict covers
// only the last minutes.
func (d *draft) recordCounters() {
	if d.verdict == nil || d.verdict.Counters == nil || d.stage != v1alpha1.StageProgressing {
		return
	}
	old := d.st.Release.Counters
	known := cmp.Or(old, &v1alpha1.CanaryCounters{}).Differences
	if all := mergeDifferences(known, d.verdict.Counters.Differences); old == nil || !slices.Equal(all, known) {
		d.edit().Release.Counters = &v1alpha1.CanaryCounters{Release: d.st.Release.Number, Differences: all}
	}
}

// mergeDifferences returns the extremes of both lists. In a full list, trouble takes the place of another counter.
func mergeDifferences(known, found []v1alpha1.CounterDifference) []v1alpha1.CounterDifference {
	all := slices.Clone(known)
	for _, f := range found {
		switch i := slices.IndexFunc(all, func(k v1alpha1.CounterDifference) bool { return k.Name == f.Name }); {
		case i >= 0:
			all[i].PeakPerHour, all[i].Lower = max(all[i].PeakPerHour, f.PeakPerHour), all[i].Lower || f.Lower
		case len(all) < v1alpha1.MaxCounterDifferences:
			all = append(all, f)
		case f.Trouble:
			if i = slices.IndexFunc(all, func(k v1alpha1.CounterDifference) bool { return !k.Trouble }); i >= 0 {
				all[i] = f
			}
		}
	}
	return all
}

// promoteCounters moves the counters of a promoted release to the list that later releases use.
func promoteCounters(st *v1alpha1.RolloutStatus) {
	if c := st.Release.Counters; c != nil {
		st.PromotedCounters, st.Release.Counters = prepend(*c, st.PromotedCounters, v1alpha1.MaxPromotedCounters), nil
	}
}

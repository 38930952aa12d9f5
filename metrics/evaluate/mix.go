package evaluate

import (
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// mixNote marks values for which the stable version's were weighted.
const mixNote = "stable as if it had the same endpoints"

// weightedCounts holds the stable version's counts. note is empty if they are unchanged.
type weightedCounts struct {
	tally.Counted
	note string
}

// allowForMix returns the stable version's counts as if it had the canary's mix of slices, if that is costlier. Clients
// that bypass a route or stay on their pods give the versions different mixes, and endpoints differ in speed and errors.
func (e *evaluation) allowForMix(canary, stable tally.Counted) weightedCounts {
	// More than maxFactor would look like an outage.
	const maxFactor, minFactor = 3, 1.02
	age := e.request.Now.Sub(e.request.Start)
	from, to := int(max(0, age-tally.SliceTime)/time.Minute), int(age/time.Minute)+1
	var keys []tally.SliceKey
	var totals []sides
	var known sides
	for _, key := range slices.Sorted(maps.Keys(stable.Slices)) {
		n := sides{canary: judge.Sum(canary.Slices[key].Summed(0, time.Minute, from, to)), stable: judge.Sum(stable.Slices[key].Summed(0, time.Minute, from, to))}
		if n.stable.Total >= judge.MinTotal {
			keys, totals = append(keys, key), append(totals, n)
			known = known.plus(n)
		}
	}
	// Nothing is known about the slices that only the canary has.
	const minKnown = 0.9
	if len(totals) < 2 || known.canary.Total < judge.MinTotal {
		return weightedCounts{Counted: stable}
	}
	if _, events := canary.Warm[0].Since(e.request.Start.Add(time.Duration(from) * time.Minute)); known.canary.Total < minKnown*events || !mixDiffers(totals, known) {
		return weightedCounts{Counted: stable}
	}
	note := ""
	stable.Windows, stable.Warm = slices.Clone(stable.Windows), slices.Clone(stable.Warm)
	for threshold := range stable.Windows {
		// expected holds, for each minute, the bad events that each version's mix gives at the stable version's shares.
		expected, all := make([]sides, to-from), sides{}
		for _, key := range keys {
			own, others := canary.Slices[key].Summed(threshold, time.Minute, from, to), stable.Slices[key].Summed(threshold, time.Minute, from, to)
			share := judge.Sum(others).Bad / judge.Sum(others).Total
			for k := range expected {
				n := sides{canary: judge.Counts{Bad: share * own[k].Total, Total: own[k].Total}, stable: judge.Counts{Bad: share * others[k].Total, Total: others[k].Total}}
				expected[k], all = expected[k].plus(n), all.plus(n)
			}
		}
		if all.stable.Bad == 0 || all.ratio() < minFactor {
			continue
		}
		note = mixNote
		for _, list := range []*judge.Windows{&stable.Windows[threshold], &stable.Warm[threshold]} {
			list.Windows = slices.Clone(list.Windows)
			for i, w := range list.Windows {
				n := all
				if k := int((w.End.Sub(list.Start)-1)/time.Minute) - from; k >= 0 && k < len(expected) && !math.IsInf(expected[k].ratio(), 1) {
					n = expected[k]
				}
				list.Windows[i].Bad = max(w.Bad, min(w.Total, w.Bad*min(maxFactor, n.ratio())))
			}
		}
	}
	return weightedCounts{stable, note}
}

// mixDiffers reports whether the versions' events are divided differently among the slices, beyond chance. all is
// the sum of totals.
func mixDiffers(totals []sides, all sides) bool {
	const chance = 1e-4
	part, deviation := all.canary.Total/(all.canary.Total+all.stable.Total), 0.0
	for _, n := range totals {
		due := part * (n.canary.Total + n.stable.Total)
		deviation += (n.canary.Total - due) * (n.canary.Total - due) / (due * (1 - part))
	}
	return distuv.ChiSquared{K: float64(len(totals) - 1)}.Survival(deviation) < chance
}

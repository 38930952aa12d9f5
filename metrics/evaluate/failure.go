package evaluate

import (
	"math"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/judge"
)

func (s sides) plus(other sides) sides {
	return sides{canary: s.canary.Plus(other.canary), stable: s.stable.Plus(other.stable)}
}

// ratio returns the canary's share of bad events, divided by the stable version's.
func (s sides) ratio() float64 {
	if s.stable.Bad == 0 || s.canary.Total == 0 {
		return math.Inf(1)
	}
	return s.canary.Bad / s.canary.Total * s.stable.Total / s.stable.Bad
}

// similarShare is the part of the worst period's value from which the whole release shows about the same.
const similarShare = 0.8

// failedPeriod returns the counts of the consecutive windows in which the canary exceeded the margin the most,
// and that margin. It returns whole, the counts of the release, if those show about the same.
func (i *experiment) failedPeriod(threshold int, whole sides) (worst sides, margin judge.Margin) {
	rows := i.warm
	if i.FailedCold() {
		rows = i.all
	}
	worst, margin = whole, i.baseline.Margin(threshold)
	run, excess, most := sides{}, 0.0, 0.0
	for k, row := range rows {
		w := sides{canary: row[threshold], stable: i.stable[k][threshold]}
		if i.isAlone(k) || i.loads[k] == judge.Overload || w.canary.Total == 0 || w.stable.Total == 0 {
			continue
		}
		m := i.baseline.MarginOf(threshold, i.pods[k])
		run, excess = run.plus(w), excess+w.canary.Bad-w.canary.Total*m.Of(w.stable.Bad/w.stable.Total)
		if excess <= 0 {
			run, excess = sides{}, 0
		} else if excess > most {
			worst, margin, most = run, m, excess
		}
	}
	if whole.ratio() > margin.Relative && whole.ratio() >= similarShare*worst.ratio() && whole.canary.Bad*worst.canary.Total >= similarShare*worst.canary.Bad*whole.canary.Total {
		return whole, margin
	}
	return worst, margin
}

// ratioLowerBound returns a lower confidence bound on the canary-to-stable ratio at a threshold.
func (e *evaluation) ratioLowerBound(c comparison, i experiment, threshold int) float64 {
	c.Bounds = nil
	only := func(rows [][]judge.Counts) (one [][]judge.Counts) {
		for _, row := range rows {
			one = append(one, row[threshold:threshold+1])
		}
		return one
	}
	control := i.baseline.Control
	control.Usual = pick(control.Usual, []int{threshold})
	again := experiment{all: only(i.all), warm: only(i.warm), stable: only(i.stable), pods: i.pods, loads: make([]judge.Load, len(i.all))}
	low, _ := numeric.Bisect(math.Log(c.tolerated.Relative), math.Log(maxRatio), 10, func(logRatio float64) bool {
		control.Tolerated.Relative = math.Exp(logRatio)
		again.Experiment = e.testConfig(c, control).Begin()
		again.addWindows(control.Tolerated)
		return again.Verdict() != v1alpha1.VerdictFail
	})
	return math.Exp(low)
}

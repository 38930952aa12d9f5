package judge

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/internal/numeric"
)

// Heuristic minimums that apply in addition to the statistical tests.
const (
	// MinBad is the minimum number of bad events for a failure, unless the limit is zero. It keeps one
	// unlucky request from failing a release.
	MinBad = 3
	// MinTotal is the minimum number of events for a Pass or NoFailure verdict.
	MinTotal = 20
)

const (
	// worseOdds and worseShare define the share that must not pass: three times the odds of the limit,
	// and at least half a percentage point above it.
	worseOdds  = 3
	worseShare = 0.005
)

// Limit is a sequential test of whether the share of bad events exceeds Max.
type Limit struct {
	// Max is the largest share that is acceptable, from 0 to 1.
	Max float64
	// Alpha bounds the probability that a version within the limit ever fails.
	Alpha float64
	// Beta bounds the probability that a version far above the limit passes a step.
	Beta float64
}

// Finding is the result of a Limit test.
type Finding struct {
	// Verdict is Fail, NoData (more bad events than total events), Inconclusive (fewer than MinTotal
	// events), Pass or NoFailure.
	Verdict v1alpha1.VerdictValue
	// Bad and Total are the counts behind the verdict. For Fail, they cover the period from Begin to
	// End. Otherwise they cover the period passed to Find.
	Bad, Total float64
	// Begin and End delimit the period in which the share was clearly above the limit. Only Fail sets them.
	Begin, End time.Time
	// Needed estimates the total events needed to pass at the current share. It is zero above the limit.
	Needed float64
}

// Find tests all windows for a failure, and the windows after since for a pass.
func (l Limit) Find(windows Windows, since time.Time) Finding {
	bad, total := windows.Since(windows.Start)
	if bad > total {
		return Finding{Verdict: v1alpha1.VerdictNoData, Bad: bad, Total: total}
	}
	if l.exceeded(windows) {
		worst := l.worst(windows)
		return Finding{
			Verdict: v1alpha1.VerdictFail, Bad: worst.Bad, Total: worst.Total,
			Begin: windows.Start.Add(time.Duration(worst.first-1) * WindowStep), End: windows.Start.Add(time.Duration(worst.last) * WindowStep),
		}
	}
	bad, total = windows.Since(since)
	f := Finding{Verdict: v1alpha1.VerdictNoFailure, Bad: bad, Total: total}
	within := bad <= l.Max*total
	if within {
		f.Needed = l.needed(bad, total)
	}
	switch {
	case total < MinTotal:
		f.Verdict = v1alpha1.VerdictInconclusive
	case within && l.refuted(bad, total):
		f.Verdict = v1alpha1.VerdictPass
	}
	return f
}

// CleanAfter returns the number of events needed to pass if none of them is bad.
func (l Limit) CleanAfter() float64 { return l.needed(0, 0) }

// exceeded reports whether there was ever enough evidence that the share is above the limit.
func (l Limit) exceeded(windows Windows) bool {
	kernel, odds := against(above, l.Max), newChangeDetector(above)
	gains := make([]float64, len(above))
	required, bad := -math.Log(l.Alpha), 0.0
	for _, w := range windows.Windows {
		if kernel.certain && w.Bad > 0 {
			return true
		}
		if w.Total > maxCount {
			continue
		}
		for i, gain := range kernel.gains(w.Bad, w.Total, gains) {
			gains[i] = min(gain, maxWindowGain(required))
		}
		odds.add(windows.number(w), gains)
		bad += w.Bad
		// Only bad events increase the evidence.
		if w.Bad > 0 && bad >= MinBad && math.Log(odds.evidence()) >= required {
			return true
		}
	}
	return false
}

// stretch is an inclusive range of windows with its counts.
type stretch struct {
	Counts
	first, last int64
}

// worst returns the range of windows with the most evidence for a share above the limit.
func (l Limit) worst(windows Windows) (worst stretch) {
	kernel := against(above, l.Max)
	gains, largest := make([]float64, len(above)), 0.0
	runs := make([]struct {
		log float64
		stretch
	}, len(above))
	for _, w := range windows.Windows {
		if w.Total > maxCount {
			continue
		}
		number := windows.number(w)
		for i, gain := range kernel.gains(w.Bad, w.Total, gains) {
			run := &runs[i]
			if run.log <= 0 { // Earlier windows only weaken the evidence, so start over.
				run.log, run.stretch = 0, stretch{first: number}
			}
			run.log, run.Counts, run.last = run.log+gain, run.Plus(Counts{Bad: w.Bad, Total: w.Total}), number
			if run.log > largest {
				largest, worst = run.log, run.stretch
			}
		}
	}
	return worst
}

// maxOutages limits the number of excluded outages. A version with more is regularly above its limit.
const maxOutages = 20

// Besides returns both versions' windows without the periods in which the stable version exceeded the
// limit. A past outage of a shared dependency is not evidence against the canary. One scrape interval on
// either side is also removed, because pods are scraped at different times.
func (l Limit) Besides(canary, stable Windows, scrape time.Duration) (restOfCanary, restOfStable Windows) {
	around := int64((scrape + WindowStep - 1) / WindowStep)
	for range maxOutages {
		if !l.exceeded(stable) {
			break
		}
		outage := l.worst(stable)
		rest := func(version Windows) Windows {
			version.Windows = slices.DeleteFunc(slices.Clone(version.Windows), func(w Window) bool {
				number := version.number(w)
				return number >= outage.first-around && number <= outage.last+around
			})
			return version
		}
		canary, stable = rest(canary), rest(stable)
	}
	return canary, stable
}

// LowerBound returns an anytime-valid lower bound on the share of bad events, with confidence 1-alpha.
func LowerBound(bad, total, alpha float64) float64 {
	// Bisect: the evidence against a hypothesized share decreases as that share grows.
	low, _ := numeric.Bisect(0, 1, 50, func(share float64) bool { return !(against(above, share).logRatio(bad, total) >= -math.Log(alpha)) })
	return low
}

// refuted reports whether the counts reject the hypothesis that the share is far above the limit.
func (l Limit) refuted(bad, total float64) bool {
	return against(below, worse(l.Max)).logRatio(bad, total) >= -math.Log(l.Beta)
}

// needed estimates the number of events needed to pass at the current share of bad events.
func (l Limit) needed(bad, total float64) float64 {
	share := Counts{Bad: bad, Total: total}.share()
	isEnough := func(n int) bool { return l.refuted(share*float64(n), float64(n)) }
	low, high := MinTotal, MinTotal
	for ; !isEnough(high); high *= 2 {
		if high > 1e9 {
			return 0
		}
		low = high
	}
	return float64(low + sort.Search(high-low, func(more int) bool { return isEnough(low + more) }))
}

// worse returns the lowest share that counts as far above the limit.
func worse(limit float64) float64 {
	odds := worseOdds * limit / (1 + (worseOdds-1)*limit)
	return min(1, max(odds, limit+worseShare))
}

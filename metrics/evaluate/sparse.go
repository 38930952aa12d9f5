package evaluate

import (
	"time"

	"gonum.org/v1/gonum/mathext"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// sparseRate is the most requests per second of a canary whose failures checkFewRequests counts one by one. At
	// higher rates, a short burst would look the same.
	sparseRate = 0.4
	// A run of such failures must have sparseFailures, in sparseWindows windows and over sparseTime.
	sparseFailures, sparseWindows, sparseTime = 5, 3, 30 * time.Second
	// The stable version must have served sparseControls requests meanwhile, or else the run needs unmatchedFailures.
	sparseControls, unmatchedFailures = 2, 8
)

// checkFewRequests judges a canary that has had too few requests for checkTotal. That compares the versions window by
// window. Here, all requests of the stable version count, including those before the release.
func checkFewRequests(e *evaluation) (finding, error) {
	c := e.comparison
	canary, stable, ok, err := e.versions()
	if bad, _ := canary.Of(0).Since(e.request.Start); !ok || bad == 0 || c.limit != "" || c.PerTime || e.request.IsReplaced() {
		return finding{}, err
	}
	past, err := e.evidence.Past()
	if err != nil {
		return finding{}, err
	}
	own := &tally.Past{}
	if e.request.KeepsNames() {
		if own, err = e.withPastOf(ownPastKey, e.request.CanaryPods).evidence.Past(); err != nil {
			return finding{}, err
		}
	}
	// A pod that keeps its name also keeps its shard, which may always have been worse.
	usualAt := func(threshold int) judge.Counts {
		all, shard := countsSince(stable.Of(threshold), time.Time{}).Plus(past.Counts(threshold)), own.Counts(threshold)
		if shard.Bad*all.Total > all.Bad*shard.Total {
			return shard
		}
		return all
	}
	if c.Kind() == judge.Errors {
		usual := usualAt(0)
		if run, tolerated, ok := e.sparseFailure(canary, stable, usual); ok {
			seen := sides{canary: run, stable: usual}
			message := c.seenText(0, seen) + ". Up to " + percent(tolerated) + " is tolerated"
			return found(e.unserved(seen.shares(""), message, c.fraction(run), c.fraction(usual))), nil
		}
	}
	total, err := e.total()
	if n := len(total.unfair); err != nil || total.step == v1alpha1.VerdictPass || total.looksWorse || c.IsHistogram() && n > 0 && total.unfair[n-1] {
		return finding{}, err
	}
	events := canary.Windows
	if c.IsHistogram() {
		balanced, _, _ := e.balanceProbes(canary, stable) // The past has been read.
		events = balanced.Warm
	}
	for _, threshold := range commonThresholds(c.Thresholds(), canary, stable) {
		seen := sides{canary: countsSince(events[threshold], e.request.Start), stable: usualAt(threshold)}
		if c.looksWorse(threshold, seen) {
			return finding{suspect, outcome{message: c.seenText(threshold, seen) + ": it looks worse, so a verdict needs more requests", figures: c.figures(threshold, seen)}}, nil
		}
	}
	return finding{}, nil
}

// looksWorse reports whether the canary has far more bad events than the stable version, and chance seldom does that.
func (c comparison) looksWorse(threshold int, seen sides) bool {
	margin, chance := judge.Margin{Relative: 2, Absolute: 0.02}, seldom
	if c.IsHistogram() { // Pods differ more in speed.
		margin, chance = judge.Margin{Relative: sliceSlow, Absolute: sliceMargin + c.slowdownShare(threshold)}, seldom/4
	}
	own, others := seen.canary, seen.stable
	if share := others.Bad / others.Total; others.Total == 0 || own.Bad <= own.Total*max(margin.Of(share), c.tolerated.Of(share)) {
		return false
	}
	// Of all bad events, a canary at its tolerance has this part.
	part := c.tolerated.Relative * own.Total / (c.tolerated.Relative*own.Total + others.Total)
	return isSeldom(own.Bad, others.Bad, part, chance)
}

// seldom is the probability below which a canary looks worse.
const seldom = 0.02

// isSeldom reports whether at least hits of hits+misses events occur with less than the given chance, if each is a hit
// with probability p.
func isSeldom(hits, misses, p, chance float64) bool {
	return hits >= 1 && p < 1 && mathext.RegIncBeta(hits, max(0, misses)+1, p) < chance
}

// sparseFailure returns the first run of the canary's requests that has too many errors, and the tolerated share.
func (e *evaluation) sparseFailure(canary, stable tally.Counted, usual judge.Counts) (run judge.Counts, tolerated float64, ok bool) {
	limit := func(share float64) float64 {
		return max(sliceErrors*share+sliceMargin, e.comparison.tolerated.Of(share))
	}
	if usual.Total < judge.MinTotal {
		return run, 0, false
	}
	var failing []judge.Window
	for _, w := range canary.Of(0).Windows {
		if run = run.Plus(judge.Counts{Bad: w.Bad, Total: w.Total}); run.Bad <= limit(upperShare(usual))*run.Total {
			run, failing = judge.Counts{}, failing[:0]
		}
		if w.Bad == 0 || run.Bad == 0 {
			continue
		}
		failing = append(failing, w)
		begin, interval := failing[0].End, tally.StepFor(canary.Interval)
		if run.Bad < sparseFailures || len(failing) < sparseWindows || w.End.Sub(begin) < sparseTime {
			continue
		}
		if users := run.Total - probesSince(canary, begin.Add(-1)) + probesSince(canary, w.End); users > sparseRate*(w.End.Sub(begin)+interval).Seconds() {
			run, failing = judge.Counts{}, failing[:0]
			continue
		}
		// An outage shows in the stable version too, if that had requests.
		meanwhile := countsSince(stable.Of(0).Until(w.End.Add(interval)), begin.Add(-interval))
		tolerated = limit(max(upperShare(usual), meanwhile.Bad/max(1, meanwhile.Total-probesSince(stable, begin.Add(-interval))+probesSince(stable, w.End))))
		bad, total := stable.Of(0).Until(w.End).Since(begin)
		isMatched := total-bad-probesSince(stable, begin)+probesSince(stable, w.End) >= sparseControls || run.Bad >= unmatchedFailures
		if isMatched && isSeldom(run.Bad, run.Total-run.Bad, tolerated, sparseAlphaShare*e.alpha) {
			return run, tolerated, true
		}
	}
	return run, 0, false
}

// sparseAlphaShare is small, because a run may begin and end anywhere.
const sparseAlphaShare = 0.01

// mergeSparse moves the counts of windows that lack one version's events to the next in which both have had some, so
// that no event is lost to its timing. It returns the number of windows that each one completes.
func (i *experiment) mergeSparse() (complete []int) {
	// The stable version's first windows are incomplete. A version that has more than these events alone is not sparse.
	const first, maxCanary, maxStable = 2, judge.MinTotal, 5
	complete = make([]int, len(i.all))
	mayMerge := func(k int) bool { return k < len(i.all) && !i.isAlone(k) && i.loads[k] != judge.Overload }
	for k := range i.all {
		canary, stable := i.all[k][0].Total, i.stable[k][0].Total
		isSparse := stable == 0 && canary <= maxCanary || canary == 0 && stable < maxStable
		if complete[k] = k + 1; k < first || !isSparse || !mayMerge(k) || !mayMerge(k+1) || k+1 == i.first {
			continue
		}
		complete[k] = complete[k-1]
		for _, rows := range [][][]judge.Counts{i.all, i.warm, i.stable} {
			for threshold, n := range rows[k] {
				rows[k][threshold], rows[k+1][threshold] = judge.Counts{}, rows[k+1][threshold].Plus(n)
			}
		}
	}
	return complete
}

package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// comparison specifies how the two versions are compared in one metric.
type comparison struct {
	measure
	tolerated judge.Margin
	// configured is tolerated.Relative before it is widened for the variation of pods.
	configured float64
	// maxRatio is the fixed limit of a Ratio, and limit its original form. limit is empty if there is none.
	maxRatio float64
	limit    string
	// buckets describes the stable version's histogram, for a Latency.
	buckets feed.Buckets
	// hasDefaultLeast is true if neither the template nor a JVM has set Least.
	hasDefaultLeast bool
	// coldToo is true if pods that are still warming up can fail the canary by being much worse.
	coldToo bool
	// minServed is the number of events that a canary pod must have had before it counts.
	minServed float64
	// active selects the pods' requests in progress, and started the requests that proxies have sent.
	active, started []promql.Selector
}

// events returns the outcome of a Ratio, Latency or Count.
func (e *evaluation) events(metric v1alpha1.Metric) outcome {
	parsed, err := e.withMetric(metric)
	if err != nil {
		return e.errorOutcome(err)
	}
	noRoom := e.errorOutcome(feed.ErrNoRoom)
	if e.request.Extent == feed.ErrorsOnly && metric.Latency != nil {
		return noRoom
	}
	o := parsed.judgeRefined(endpointsKey, parsed.withEndpoints, func(e *evaluation) outcome {
		if metric.Latency != nil {
			return e.latency()
		}
		if e.totalOmitsBad() {
			return e.variant(wholeKey, e.request, e.comparison.withBadInTotal()).runChecks()
		}
		return e.runChecks()
	})
	if e.request.Extent == feed.ErrorsOnly && o.value != v1alpha1.VerdictFail && o.excess == 0 && o.err == nil {
		return noRoom
	}
	return o
}

// totalOmitsBad reports whether only the canary has more bad events than its total. Its library then counts a failure
// instead of the request. If the stable version has more too, the selectors are wrong.
func (e *evaluation) totalOmitsBad() bool {
	if c := e.comparison; c.PerTime || !c.Separate() {
		return false
	}
	exceeds := func(version tally.Counted) bool {
		bad, total := version.Of(0).Since(e.request.Start)
		return bad > total
	}
	canary, stable, _, err := e.versions()
	return err == nil && exceeds(canary) && !exceeds(stable)
}

// withBadInTotal returns c with a total that includes the bad events.
func (c comparison) withBadInTotal() comparison {
	c.Total = slices.Concat(c.Total, c.Bad)
	return c
}

// withMetric returns e with the comparison for a Ratio, Latency or Count.
func (e *evaluation) withMetric(metric v1alpha1.Metric) (*evaluation, error) {
	return feed.Derive(e.evidence, metricKey, func() (*evaluation, error) {
		c, err := e.parseEvents(metric)
		if e.request.Extent == feed.ErrorsOnly {
			c.Slicing = tally.Slicing{}
		}
		parsed := e.with(e.request, c)
		if len(c.Slicing.Labels) > 0 {
			parsed.alpha *= 1 - sliceAlphaShare
		}
		return parsed, err
	})
}

// checkTotal compares all bad events of the canary with the limit, or else with the stable version. It is the only
// check that can give a pass.
func checkTotal(e *evaluation) (finding, error) {
	o, err := e.total()
	return found(o), err
}

// total returns the outcome of checkTotal.
func (e *evaluation) total() (outcome, error) {
	return feed.Derive(e.evidence, totalKey, func() (outcome, error) {
		canary, err := e.evidence.Canary()
		if err == nil && e.judgesRevert() {
			return e.compareRevert(canary)
		}
		if err == nil && e.comparison.limit != "" {
			return e.limit(canary)
		}
		_, stable, ok, err := e.versions()
		switch {
		case err != nil:
			return outcome{}, err
		case ok && e.request.Extent == feed.ErrorsOnly && !e.mayBeWorse(canary, stable):
			return outcome{}, feed.ErrNoRoom // It cannot pass, so the past, which is the largest read, would change nothing.
		case ok:
			weighted, _ := feed.Derive(e.evidence, mixKey, func() (weightedCounts, error) { return e.allowForMix(canary, stable), nil })
			o, err := e.compareUsers(canary, weighted.Counted)
			o.figures = o.figures.noting(weighted.note)
			return o, err
		case len(e.request.Stable(e.comparison.Measure).Names) == 0:
			return e.noControl("there is no stable version to compare with"), nil
		}
		return e.missingCounters(canary)
	})
}

// mayBeWorse reports whether the canary has had more bad events than the stable version, in all or lately, or runs alone.
func (e *evaluation) mayBeWorse(canary, stable tally.Counted) bool {
	return e.request.IsAlone() || slices.ContainsFunc([]time.Time{e.request.Start, e.request.Now.Add(-feed.Lately)}, func(since time.Time) bool {
		own, others := countsSince(canary.Of(0), since), countsSince(stable.Of(0), since)
		return own.Bad > 0 && max(0, own.Bad-2*math.Sqrt(own.Bad))*others.Total >= others.Bad*own.Total
	})
}

// missingSignal returns the outcome if proxies have no series of the stable version. Data is missing if it must
// have had requests, or if the canary has errors that nothing can be compared with.
func (e *evaluation) missingSignal(m measure, canary tally.Counted) outcome {
	bad, total := canary.Of(0).Since(e.stepStart())
	if e.splits(e.request.Weight) && total >= judge.MinTotal || m.Kind() == judge.Errors && bad >= judge.MinBad {
		return e.noData(metrics.NoSeries, "the proxies have series of the canary, but none of the stable version: check whether they mix up Services with the same name in several namespaces", time.Time{})
	}
	return e.noControl("the stable version has no such series, so there is nothing to compare with")
}

// missingCounters returns the outcome for a stable version that has none of the counters. This is missing
// data, whether or not the pods are scraped, unless the service was already idle before the release.
func (e *evaluation) missingCounters(canary tally.Counted) (outcome, error) {
	m := e.comparison.measure
	if e.request.Stable(m.Measure).Shared() {
		return e.missingSignal(m, canary), nil
	}
	up, err := e.evidence.Scrapes(tally.Stable)
	if err != nil {
		return outcome{}, err
	}
	if len(up.Owners) == 0 {
		return e.noData(metrics.NoSeries, "the source has no samples of the stable version's pods to compare with: are they scraped?", time.Time{}), nil
	}
	isIdle, known, err := e.evidence.IsIdle()
	if err != nil {
		return outcome{}, err
	}
	if isIdle {
		return e.noControl("the stable version has had nothing to count yet, so there is nothing to compare with"), nil
	}
	for _, s := range m.Total {
		why, err := e.evidence.WhyNoSeries(s, m.IsHistogram())
		switch {
		case err != nil:
			return outcome{}, err
		case why != "" && canary.Totals > 0:
			why = fmt.Sprintf("only the new version has %s, so there is nothing to compare it with: select what both have, or promote it by hand, which skips the remaining steps and their approvals", s)
			fallthrough
		case why != "":
			o := e.noData(metrics.NoSeries, why, time.Time{})
			if known { // Otherwise retry soon: older samples may still show that the service is idle.
				o.next = e.request.Now.Add(maxPollInterval)
			}
			return o, nil
		}
	}
	return e.inconclusive(ReasonNotSeenYet, "the counters of the stable version have only just appeared"), nil
}

// noControl returns the outcome for a canary that cannot be compared, no matter how long it runs.
func (e *evaluation) noControl(why string) outcome {
	o := e.inconclusive(ReasonNoControl, why)
	o.passAt, o.next = e.atStepAgeTimes(math.Inf(1)), e.request.Now.Add(maxPollInterval)
	o.soonest = o.passAt
	return o
}

// comparisonData holds the baseline and both versions' counts, at the thresholds that both versions support.
type comparisonData struct {
	comparison
	baseline       baseline
	canary, stable tally.Counted
	// each reads the canary's per-pod counts. Only one experiment can consume it.
	each *tally.PodReader
}

// comparisonData collects the input of a comparison. Bounds is empty if the histograms share no bucket bound.
func (e *evaluation) comparisonData(bg background, canary, stable tally.Counted) comparisonData {
	c, b, pods := e.comparison, e.baseline(bg, canary), bg.pods
	switch {
	case c.By == nil && !c.PerTime: // A pod that crashes is the version's fault.
		pods = canary
	case bg.hasProxies:
		canary.Lives = bg.lives
	}
	shared := commonThresholds(c.Thresholds(), canary, stable)
	if len(commonThresholds(c.Thresholds(), canary, stable, pods)) < len(shared) {
		pods = tally.Counted{} // The pods' proxies have different buckets than the callers'.
	}
	if all := c.Bounds; len(all) > 0 {
		b.Control = b.WithMore(c.slowdownShares())
		c.Bounds, canary, stable = pick(c.Bounds, shared), pickThresholds(canary, shared), pickThresholds(stable, shared)
		b.Usual = pick(b.Usual, shared)
		if len(shared) < len(all) {
			b.rows = slices.Clone(b.rows)
			for k, row := range b.rows {
				b.rows[k] = pick(row, shared)
			}
		}
	}
	return comparisonData{comparison: c, baseline: b, canary: canary, stable: stable, each: pods.ByPod(shared)}
}

// compareCounts runs the comparison on the given counts and returns its outcome. Without its background, it can only
// find a failure that no variation between pods explains.
func (e *evaluation) compareCounts(canary, stable tally.Counted) (outcome, error) {
	bg, lacking := e.background(canary)
	if lacking != nil && !e.keepsFailing(canary, stable) {
		return outcome{}, lacking
	}
	g := e.comparisonData(bg, canary, stable)
	if len(g.Bounds) == 0 && len(e.comparison.Bounds) > 0 {
		return e.noControl("the histograms of the two versions have different buckets, so they cannot be compared" + format.LateAdvice), lacking
	}
	i := e.runExperiment(g)
	o, err := e.comparisonOutcome(g.comparison, i, g.canary, g.stable)
	o.figures.basis = &basis{evaluation: e, experiment: &i, compared: g.comparison}
	if err != nil || lacking != nil && !o.isFinal() {
		return outcome{}, cmp.Or(err, lacking)
	}
	return e.allowForShards(o, canary, stable)
}

// keepsFailing reports whether the canary has had far more bad events than the stable version in each of the last
// minutes. Only pods that keep their shard can differ that much in one version.
func (e *evaluation) keepsFailing(canary, stable tally.Counted) bool {
	const minutes, times, extra = 2, 2, 0.2
	if e.request.KeepsNames() || e.comparison.PerTime {
		return false
	}
	return slices.ContainsFunc(commonThresholds(e.comparison.Thresholds(), canary, stable), func(threshold int) bool {
		for end := canary.Newest; canary.Newest.Sub(end) < minutes*time.Minute; end = end.Add(-time.Minute) {
			own := countsSince(canary.Of(threshold).Until(end), end.Add(-time.Minute))
			others := countsSince(stable.Of(threshold).Until(end), end.Add(-time.Minute))
			if own.Total == 0 || others.Total == 0 || lowerShare(own) <= times*upperShare(others)+extra {
				return false
			}
		}
		return true
	})
}

// commonThresholds returns the indexes of the thresholds that fall inside no bucket of any version.
// Versions may use different buckets, and clients merge native buckets when there are too many.
func commonThresholds(number int, versions ...tally.Counted) []int {
	var shared []int
	for i := range number {
		if !slices.ContainsFunc(versions, func(c tally.Counted) bool { return i < len(c.Torn) && c.Torn[i] }) {
			shared = append(shared, i)
		}
	}
	return shared
}

// pickThresholds restricts c to the given thresholds.
func pickThresholds(c tally.Counted, thresholds []int) tally.Counted {
	c.Windows, c.Warm, c.Culprits = pick(c.Windows, thresholds), pick(c.Warm, thresholds), pick(c.Culprits, thresholds)
	return c
}

// pick returns the elements at the given indices, or nil if list is empty.
func pick[T any](list []T, indices []int) []T {
	if len(list) == 0 {
		return nil
	}
	picked := make([]T, len(indices))
	for i, index := range indices {
		picked[i] = list[index]
	}
	return picked
}

package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// minPollInterval and maxPollInterval bound the interval between evaluations of counters.
	minPollInterval, maxPollInterval = time.Second, 15 * time.Second
)

// ratio evaluates a Ratio metric against its fixed limit, or against the stable version if it has none.
func (e *evaluation) ratio(ctx context.Context, source metrics.Source, metric v1alpha1.RatioMetric) (outcome, error) {
	defer e.reserveForSlices(metric.By)()
	test, c, err := e.ratioComparison(ctx, source, metric)
	if err != nil {
		return outcome{}, err
	}
	if test.text == "" {
		return e.compare(ctx, source, c)
	}
	return e.withCanaryCounts(ctx, source, test.measure, func(canary tally.Counted) (outcome, error) {
		return e.limit(ctx, source, test, c, canary)
	})
}

// ratioComparison parses a Ratio metric and returns the comparison for it.
func (e *evaluation) ratioComparison(ctx context.Context, source metrics.Source, metric v1alpha1.RatioMetric) (ratioTest, comparison, error) {
	test, err := e.ratioTest(metric)
	if err != nil {
		return test, comparison{}, err
	}
	c := comparison{coldToo: true, maxRatio: test.max}
	switch {
	case test.By != nil:
		c.started, err = parseSelectors(test.By.Started)
	case metric.Active != "":
		c.active, err = parseSelectors([]v1alpha1.Selector{metric.Active})
	}
	if err != nil {
		return test, c, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	if c.tolerated, err = e.tolerated(judge.Errors, metric.Tolerance); err != nil {
		return test, c, err
	}
	if e.hasColdPods {
		c.tolerated = c.tolerated.WithColdPods()
	}
	test.measure, err = e.withEndpoints(ctx, source, test.measure, metric.By)
	c.measure, c.active = test.measure, e.matchBothServices(c.active, test.By)
	return test, c, err
}

// canary returns the version selector for the canary.
func (e *evaluation) canary(m measure) tally.VersionSelector {
	sel := e.versionSelector(m, tally.Canary)
	if len(m.Bounds) > 0 {
		sel = sel.Some(stablePods) // Histograms are large, and a subset of the pods is enough.
	}
	return sel
}

// withCanaryCounts counts the canary's events and returns the outcome of find, unless the samples are stale
// or incomplete.
func (e *evaluation) withCanaryCounts(ctx context.Context, source metrics.Source, m measure, find func(canary tally.Counted) (outcome, error)) (outcome, error) {
	sel := e.canary(m)
	if len(sel.Names) == 0 {
		return e.untilFirstWork(m, e.inconclusive(ReasonNotSeenYet, "the canary has no "+sel.Kind()+" yet")), nil
	}
	canary, err := e.count(ctx, source, m, sel, time.Time{})
	if err != nil {
		return outcome{}, err
	}
	e.noteHandled(m, canary)
	incomplete, err := e.checkSamples(ctx, source, m, sel, canary)
	if err != nil {
		return outcome{}, err
	}
	o, err := find(canary)
	if err == nil {
		o, err = e.unlessStopped(ctx, source, m, o, canary)
	}
	if err == nil && incomplete != nil && o.value != v1alpha1.VerdictFail { // A failure stands even if some data is missing.
		// The missing pods will be scraped no more often than the others.
		if incomplete.reason == ReasonNotSeenYet && o.reason != ReasonNoControl && o.value != v1alpha1.VerdictNoData {
			incomplete.next = tally.Later(incomplete.next, o.next)
		}
		o = *incomplete
	}
	o.message += e.probesNote(o, canary)
	o.isBrief = o.isBrief || e.isBriefFailure(m, o, canary)
	return e.untilFirstWork(m, o), err
}

// count returns a version's event counts since the release began. See cacheEntry.count.
func (e *evaluation) count(ctx context.Context, source metrics.Source, m measure, sel tally.VersionSelector, sourceNewest time.Time) (tally.Counted, error) {
	return e.cacheEntry(source, m, sel).count(ctx, sel, m.Query(source, sel), e.request, sourceNewest)
}

// cacheEntry returns the cache entry for a measure and version in this release.
func (e *evaluation) cacheEntry(source metrics.Source, m measure, sel tally.VersionSelector) *cacheEntry {
	if sel.Version == tally.Stable {
		m.Least, m.Longer = 0, 0 // They move only the canary's thresholds.
	}
	return e.cache.get(cacheKey{
		namespace: e.request.Namespace, workload: e.request.Workload, revision: e.request.CanaryRevision,
		release: e.request.Release, start: e.request.Start, warmUp: e.request.WarmUp, source: source,
		query: m.Key() + sel.Key(), of: sel.Version, isPromoted: e.request.IsPromoted,
	}, e.realNow())
}

// limit evaluates a Ratio metric that has a fixed limit.
func (e *evaluation) limit(ctx context.Context, source metrics.Source, test ratioTest, c comparison, canary tally.Counted) (outcome, error) {
	o, found := e.judgeLimit(test, canary, canary.Of(0))
	switch found.Verdict {
	case v1alpha1.VerdictFail:
		return e.unlessStable(ctx, source, test, c, o, canary, found)
	case v1alpha1.VerdictNoData:
		return outcome{}, contradiction(found.Bad, found.Total)
	default:
	}
	// Check the stable version's counters before reporting a pass or too little traffic.
	stable, ok, err := e.stableCounts(ctx, source, test.measure, canary)
	switch {
	case err != nil:
		return outcome{}, err
	case ok && canary.Totals+stable.Totals == 0:
		return e.missingCounters(ctx, source, test.measure, canary)
	}
	return e.withinLimit(ctx, source, test, c, o, canary, stable, func(events judge.Windows) judge.Windows { return events })
}

// withinLimit completes o for a canary that does not exceed its limit in the windows that keep returns.
func (e *evaluation) withinLimit(ctx context.Context, source metrics.Source, test ratioTest, c comparison, o outcome, canary, stable tally.Counted, keep func(judge.Windows) judge.Windows) (outcome, error) {
	o, err := judgeUsers(o, canary, func() (outcome, error) {
		o, _ := e.judgeLimit(test, canary, keep(canary.WithoutProbes(test.Kind()).Of(0)))
		return o, nil
	})
	if err != nil {
		return outcome{}, err
	}
	if others := stable; len(others.Windows) > 0 {
		if canary.HasProbes() {
			others = others.WithoutProbes(test.Kind())
		}
		bad, total := keep(others.Of(0)).Since(e.request.StepStart)
		o.figures = e.withStable(o.figures, bad, total)
	}
	return e.unlessMissed(ctx, source, c, o, canary, stable)
}

// judgeLimit tests the given canary events against the fixed limit.
func (e *evaluation) judgeLimit(test ratioTest, canary tally.Counted, events judge.Windows) (outcome, judge.Finding) {
	limit := e.limitOf(test)
	whole, step := limit.Find(events, e.request.Start), limit.Find(events, e.request.StepStart)
	o := outcome{
		value: whole.Verdict, step: step.Verdict, canary: fraction(step.Bad, step.Total), figures: test.figures(step, events),
		newest: canary.Newest, next: e.request.Now.Add(pollInterval(canary.Interval)),
	}
	switch step.Verdict {
	case v1alpha1.VerdictFail:
		o.reason, o.message = ReasonLimitExceeded, failedText(test.text, test.max, step, e.alpha/float64(len(events.Windows))) // The fault may have begun in any window.
		o.figures = o.figures.noting(test.culpritNote(canary, 0))
		recent := e.request.Now.Add(-judge.Recovery)
		switch bad, total := events.Since(recent); {
		case !e.isAlone():
		case step.End.After(recent), total == 0: // Without events, there is no sign of recovery.
			o.excess = step.Bad/step.Total - test.max
		case judge.LowerBound(bad, total, e.alpha) > test.max: // The ratio has dropped, but is still above the limit.
			o.excess = bad/total - test.max
		}
		return o, step
	case v1alpha1.VerdictPass:
		o.reason, o.message = ReasonMetricsPassed, seenText(test.text, step)
	case v1alpha1.VerdictInconclusive:
		o.reason, o.message = e.explainFewEvents(step.Bad, step.Total, o.newest)
		o.passAt = e.minTotalTime(step.Total)
	default:
		o.reason, o.message = ReasonNotProven, unprovenText(test.text, test.max, step)
	}
	if step.Verdict != v1alpha1.VerdictPass {
		o.soonest = e.atStepAgeTimes(limit.CleanAfter() / step.Total)
		if step.Needed > 0 {
			o.passAt = e.atStepAgeTimes(step.Needed / step.Total)
		}
	}
	if step.Total > 0 {
		o.message += test.noBadSeriesNote(canary)
	}
	return o, step
}

func (e *evaluation) limitOf(test ratioTest) judge.Limit {
	return judge.Limit{Max: test.max, Alpha: e.alpha, Beta: beta}
}

// contradiction returns the error for a bad count that exceeds the total.
func contradiction(bad, total float64) error {
	return &metrics.Error{
		Failure: metrics.BadQuery,
		Message: fmt.Sprintf("%s bad events of %s: total must select the bad events too", count(bad), count(total)),
	}
}

// noBadSeriesNote returns a note if no series of bad events exists: either nothing failed, or the name is wrong.
func (m measure) noBadSeriesNote(versions ...tally.Counted) string {
	if !m.Separate() || slices.ContainsFunc(versions, func(c tally.Counted) bool { return c.AnyBad }) {
		return ""
	}
	return "; no series matches " + m.badField()
}

// unlessStable returns the outcome for a canary that exceeds its limit. If the stable version also
// exceeds it, the cause is external. The canary then fails only if it is worse, or if it exceeds the
// limit while the stable version does not.
func (e *evaluation) unlessStable(ctx context.Context, source metrics.Source, test ratioTest, c comparison, o outcome, canary tally.Counted, found judge.Finding) (outcome, error) {
	stable, ok, err := e.stableCounts(ctx, source, test.measure, canary)
	if metrics.MixedSeries.Describes(err) { // The canary's series may all be those of another cluster.
		return outcome{}, err
	}
	if err != nil || !ok {
		return o, nil //nolint:nilerr // A failure stands even if the stable counts are missing.
	}
	limit, events, others := e.limitOf(test), canary.Of(0), stable.Of(0)
	broken := func(w judge.Windows) bool { return limit.Find(w, e.request.Start).Verdict == v1alpha1.VerdictFail }
	bad, all := others.Until(found.End.Add(stable.Interval)).Since(found.Begin) // Stable pods may be scraped slightly later.
	o.stable, o.figures = fraction(bad, all), e.withStable(o.figures, bad, all)
	both := broken(others)
	if both {
		events, others = limit.Besides(events, others, stable.Interval)
		_, total := events.Since(e.request.Start)
		both = total < judge.MinTotal || broken(others) // The outage is not over.
	}
	if !both && broken(events.Until(e.completeUntil(test.measure, stable))) {
		return o, nil
	}
	compared, err := e.compareCounts(ctx, source, c, canary, stable)
	switch {
	case err != nil || compared.value == v1alpha1.VerdictFail:
		return o, nil //nolint:nilerr // As above.
	case both:
		o.value, o.step, o.reason = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, ReasonStableFailsToo
		o.message = fmt.Sprintf("%s, and the stable version breaks the limit, too (%s): the canary is not known to be worse", seenText(test.text, found), o.stable)
	case broken(events):
		o.value, o.step, o.reason = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven
		o.message = seenText(test.text, found) + ": the next scrape shows whether the stable version breaks the limit, too"
	default:
		o, _ = e.judgeLimit(test, canary, events)
		o, err = e.withinLimit(ctx, source, test, c, o, canary, stable, func(events judge.Windows) judge.Windows {
			events, _ = limit.Besides(events, stable.Of(0), stable.Interval)
			return events
		})
		o.figures = o.figures.noting("apart from an outage of both versions")
		o.message += ", not counting the time when the stable version also broke it"
	}
	return o, err
}

// completeUntil returns the time up to which the stable version's counts are complete. That is now if the
// version is idle in this step or its samples have stopped.
func (e *evaluation) completeUntil(m measure, stable tally.Counted) time.Time {
	_, total := stable.Of(0).Since(e.stepStart())
	idle := total == 0 && e.request.Now.Sub(e.stepStart()) > 2*stable.Interval
	switch {
	case idle || e.request.Now.Sub(stable.Newest) > tally.MaxAge(stable.Interval):
		return e.request.Now
	case m.By != nil:
		return stable.Newest
	}
	return stable.Newest.Add(-stable.Interval) // Pods are scraped at different offsets.
}

// explainFewEvents explains why there are too few events for a verdict.
func (e *evaluation) explainFewEvents(bad, total float64, newest time.Time) (reason, message string) {
	switch {
	case total > 0:
		return ReasonFewRequests, fmt.Sprintf("%s bad of %s, too few for a verdict: %d or more are needed",
			count(bad), count(total), judge.MinTotal)
	case !newest.IsZero() && !newest.After(e.request.StepStart):
		return ReasonNotSeenYet, "no scrape in this step yet"
	default:
		return ReasonNoRequests, "no request yet"
	}
}

// coverage describes how well the source covers the canary's pods.
type coverage struct {
	// seen is the number of pods that have counter samples or are at least scraped.
	seen   int
	newest time.Time
	// maxAge is the age at which the newest sample is stale.
	maxAge time.Duration
}

// coverage returns the canary's coverage. If some pods have no counter, it also queries "up", because a
// pod without requests may not export the counter.
func (e *evaluation) coverage(ctx context.Context, source metrics.Source, canary tally.Counted, sel tally.VersionSelector) (coverage, error) {
	pods := sel.Names
	c := coverage{seen: known(pods, canary.Owners), newest: canary.Newest, maxAge: tally.MaxAge(canary.Interval)}
	if c.seen == len(pods) {
		return c, nil
	}
	up, err := e.count(ctx, source, measure{tally.Measure{PerTime: true}}, sel, time.Time{})
	if err != nil {
		return coverage{}, err
	}
	if len(up.Owners) == 0 && c.seen > 0 {
		// The source scrapes a mesh or gateway instead of the pods, so it cannot distinguish idle pods
		// from unscraped pods.
		c.seen = len(pods)
		return c, nil
	}
	c.seen, c.newest = known(pods, canary.Owners, up.Owners), tally.Later(c.newest, up.Newest)
	if canary.Interval == 0 {
		c.maxAge = tally.MaxAge(up.Interval)
	}
	return c, nil
}

// known returns the number of pods that are in any of the sets.
func known(pods []string, sets ...map[string]bool) int {
	number := 0
	for _, pod := range pods {
		if slices.ContainsFunc(sets, func(set map[string]bool) bool { return set[pod] }) {
			number++
		}
	}
	return number
}

// checkSamples returns the outcome to report if the samples are too stale or incomplete for any verdict but
// Fail. Otherwise it returns nil.
func (e *evaluation) checkSamples(ctx context.Context, source metrics.Source, m measure, sel tally.VersionSelector, canary tally.Counted) (*outcome, error) {
	if sel.Shared() {
		return e.checkProxySamples(m, sel, canary.Freshness), nil
	}
	if canary.Drops {
		return new(e.noData(metrics.BadQuery, dropsText, time.Time{})).at(canary.Newest), nil
	}
	cover, err := e.coverage(ctx, source, canary, sel)
	if err != nil {
		return nil, err
	}
	e.cacheEntry(source, m, sel).noteSourceNewest(cover.newest)
	incomplete := e.checkPodSamples(cover, len(sel.Names))
	if incomplete != nil && incomplete.reason == string(metrics.NoSeries) {
		incomplete.message = cmp.Or(e.whyUnseen(ctx, source, m), incomplete.message)
	}
	if incomplete != nil || canary.Elsewhere.IsZero() {
		return incomplete, nil
	}
	// A separate exporter of bad events may be down while the pods are up.
	return e.stale(canary.Elsewhere, cover.maxAge), nil
}

// checkPodSamples implements checkSamples for per-pod counters. A minority of pods may lack samples, for
// example because they came and went between two scrapes.
func (e *evaluation) checkPodSamples(c coverage, pods int) *outcome {
	grown := tally.Later(e.stepStart(), tally.Later(e.request.RollingSince, e.request.SecondPodAt))
	switch missing := pods - c.seen; {
	case 2*missing >= pods && e.inGracePeriod(grown):
		return new(e.inconclusive(ReasonNotSeenYet, fmt.Sprintf("the source has seen %d of %d pods of the canary so far", c.seen, pods))).at(c.newest)
	case 2*missing >= pods:
		return new(e.noData(metrics.NoSeries, fmt.Sprintf("the source has no samples of %d of %d pods of the canary: are they scraped?", missing, pods), time.Time{})).at(c.newest)
	}
	return e.stale(c.newest, c.maxAge)
}

// checkProxySamples implements checkSamples for proxy counters. Data is missing only if neither version has
// samples. If only the canary has none, it received no requests.
func (e *evaluation) checkProxySamples(m measure, sel tally.VersionSelector, f tally.Freshness) *outcome {
	switch {
	case f.Newest.IsZero() && e.inGracePeriod(e.stepStart()):
		return new(e.inconclusive(ReasonNotSeenYet, "no proxy has counted a request yet"))
	case f.Newest.IsZero():
		return new(e.noData(metrics.NoSeries, missingSignalText("series", m, sel), time.Time{}))
	}
	return e.stale(f.Newest, tally.MaxAge(f.Interval))
}

// missingSignalText explains that the data plane has no series for a signal. Provider-specific advice comes
// first, because the end of the message may be truncated.
func missingSignalText(what string, m measure, sel tally.VersionSelector) string {
	if m.By.Advice != "" {
		return fmt.Sprintf("the source has no %s for the signal: %s (%s)", what, m.By.Advice, sel.Describe(m.Total))
	}
	return fmt.Sprintf("the source has no %s %s: check that callers and gateways are in the mesh, and that their proxies are scraped", what, sel.Describe(m.Total))
}

// stepStart returns the start of the current step, or of the release if no step has started.
func (e *evaluation) stepStart() time.Time {
	if e.request.StepStart.After(e.request.Start) {
		return e.request.StepStart
	}
	return e.request.Start
}

// stale returns a NoData outcome if the newest sample is older than most, and nil otherwise. For proxy
// counters, the sample may be from either version.
func (e *evaluation) stale(newest time.Time, most time.Duration) *outcome {
	age := e.request.Now.Sub(newest)
	if age <= most {
		return nil
	}
	return new(e.noData(metrics.StaleData, fmt.Sprintf("the newest sample is %s old", (age+e.delay).Round(time.Second))+lateAdvice, newest)).at(newest)
}

// at sets the time of the newest sample and returns o.
func (o *outcome) at(newest time.Time) *outcome {
	o.newest = newest
	return o
}

// pollInterval returns the delay until the next evaluation. It is half the scrape interval, so that each scrape
// is evaluated before the next.
func pollInterval(interval time.Duration) time.Duration {
	if interval == 0 {
		return initialInterval
	}
	return min(max(interval/2, minPollInterval), maxPollInterval)
}

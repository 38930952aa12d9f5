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
	// minPace and maxPace bound the time between two looks at counters.
	minPace, maxPace = time.Second, 15 * time.Second
)

// ratio judges bad events against all events of the canary.
func (l *look) ratio(ctx context.Context, source metrics.Source, metric v1alpha1.RatioMetric) (outcome, error) {
	test, c, err := l.errors(metric)
	if err != nil {
		return outcome{}, err
	}
	if test.text == "" {
		return l.compare(ctx, source, c)
	}
	return l.sound(ctx, source, test.measure, func(canary tally.Counted) (outcome, error) {
		return l.limit(ctx, source, test, c, canary)
	})
}

// errors are how a metric counts bad events, and how both versions are compared in them.
func (l *look) errors(metric v1alpha1.RatioMetric) (ratioTest, comparison, error) {
	test, err := l.ratioTest(metric)
	if err != nil {
		return test, comparison{}, err
	}
	tolerated, err := l.tolerated(judge.Errors, metric.Tolerance)
	return test, comparison{measure: test.measure, tolerated: tolerated, coldToo: true}, err
}

// canary is the party whose series are looked at.
func (l *look) canary(m measure) tally.Party {
	party := l.party(m, tally.Canary)
	if len(m.Bounds) > 0 {
		party = party.Some(stablePods) // Histograms are long, and a few pods tell as much.
	}
	return party
}

// sound gives what is found of the canary, unless the samples do not suffice for it.
func (l *look) sound(ctx context.Context, source metrics.Source, m measure, find func(canary tally.Counted) (outcome, error)) (outcome, error) {
	party := l.canary(m)
	if len(party.Names) == 0 {
		return l.inconclusive(ReasonNotSeenYet, "the canary has no "+party.Kind()+" yet"), nil
	}
	canary, err := l.count(ctx, source, m, party, time.Time{})
	if err != nil {
		return outcome{}, err
	}
	doubt, err := l.doubt(ctx, source, m, party, canary)
	if err != nil {
		return outcome{}, err
	}
	o, err := find(canary)
	if err != nil || o.value == v1alpha1.VerdictFail || doubt == nil {
		return o, err // Evidence of a failure stands, whatever else is not seen.
	}
	return *doubt, nil
}

// count the events of a version since the release began. Up to heard the source is known
// to have samples of others.
func (l *look) count(ctx context.Context, source metrics.Source, m measure, party tally.Party, heard time.Time) (tally.Counted, error) {
	return l.remembered(source, m, party).count(ctx, party, m.Query(source, party), l.request, heard)
}

// remembered is what is known of a version in a metric of this release.
func (l *look) remembered(source metrics.Source, m measure, party tally.Party) *remembered {
	return l.memory.get(memoryKey{
		namespace: l.request.Namespace, workload: l.request.Workload, revision: l.request.CanaryRevision,
		release: l.request.Release, start: l.request.Start, warmUp: l.request.WarmUp, source: source,
		question: m.Key() + party.Key(), of: party.Version,
	}, l.request.Now)
}

// limit finds whether the canary keeps a limit.
func (l *look) limit(ctx context.Context, source metrics.Source, test ratioTest, c comparison, canary tally.Counted) (outcome, error) {
	o, found := l.judgeLimit(test, canary, canary.Of(0))
	switch found.Verdict {
	case v1alpha1.VerdictFail:
		return l.unlessStable(ctx, source, test, c, o, canary, found)
	case v1alpha1.VerdictNoData:
		return outcome{}, contradiction(found.Bad, found.Total)
	case v1alpha1.VerdictNoFailure:
		if l.routed() {
			return l.unlessMistaken(ctx, source, test.measure, o, canary)
		}
	default:
	}
	// Before it passes, and before that is given up.
	stable, ok, err := l.control(ctx, source, test.measure, canary)
	switch {
	case err != nil:
		return outcome{}, err
	case !ok:
		return l.unlessMistaken(ctx, source, test.measure, o, canary)
	case canary.Totals+stable.Totals == 0:
		return l.uncounted(ctx, source, test.measure, false)
	}
	return l.unlessMistaken(ctx, source, test.measure, l.unlessCountedOtherwise(test.measure, o, canary, stable), canary, stable)
}

// judgeLimit by events of the canary.
func (l *look) judgeLimit(test ratioTest, canary tally.Counted, events judge.Windows) (outcome, judge.Finding) {
	limit := l.limitOf(test)
	whole, step := limit.Find(events, l.request.Start), limit.Find(events, l.request.StepStart)
	o := outcome{
		value: whole.Verdict, step: step.Verdict, canary: fraction(step.Bad, step.Total),
		newest: canary.Newest, next: l.request.Now.Add(pace(canary.Interval)),
	}
	switch step.Verdict {
	case v1alpha1.VerdictFail:
		o.reason, o.message = ReasonLimitExceeded, failedText(test.text, test.max, step, l.alpha/float64(len(events.Windows))) // Any of these may have been the first.
		recent := l.request.Now.Add(-judge.Recovery)
		switch bad, total := events.Since(recent); {
		case !l.isAlone():
		case step.End.After(recent), total == 0: // Without events, nothing shows that it is over.
			o.excess = step.Bad/step.Total - test.max
		case judge.LowerBound(bad, total, l.alpha) > test.max: // The worst is over, but not all.
			o.excess = bad/total - test.max
		}
		return o, step
	case v1alpha1.VerdictPass:
		o.reason, o.message = ReasonMetricsPassed, seenText(test.text, step)
	case v1alpha1.VerdictInconclusive:
		o.reason, o.message = l.few(step.Bad, step.Total, o.newest)
		o.passAt = l.enough(step.Total)
	default:
		o.reason, o.message = ReasonNotProven, unprovenText(test.text, test.max, step)
	}
	if step.Verdict != v1alpha1.VerdictPass {
		o.soonest = l.after(limit.CleanAfter() / step.Total)
		if step.Needed > 0 {
			o.passAt = l.after(step.Needed / step.Total)
		}
	}
	if step.Total > 0 {
		o.message += test.nameless(canary)
	}
	return o, step
}

// limitOf a metric.
func (l *look) limitOf(test ratioTest) judge.Limit {
	return judge.Limit{Max: test.max, Alpha: l.alpha, Beta: beta}
}

// contradiction is the error of more bad events than events.
func contradiction(bad, total float64) error {
	return &metrics.Error{
		Failure: metrics.BadQuery,
		Message: fmt.Sprintf("%s bad events of %s: total must select the bad events too", count(bad), count(total)),
	}
}

// nameless says that there is no series of bad events: nobody failed, or the name is
// wrong.
func (m measure) nameless(versions ...tally.Counted) string {
	if !m.Separate() || slices.ContainsFunc(versions, func(c tally.Counted) bool { return c.AnyBad }) {
		return ""
	}
	return "; no series matches " + m.badField()
}

// unlessStable is the outcome of a canary that breaks its limit. Where the stable version
// breaks it, too, something else is wrong, and the canary fails only if it is worse, or if it
// breaks the limit when the other does not.
func (l *look) unlessStable(ctx context.Context, source metrics.Source, test ratioTest, c comparison, o outcome, canary tally.Counted, found judge.Finding) (outcome, error) {
	stable, ok, err := l.control(ctx, source, test.measure, canary)
	if err != nil || !ok {
		return o, nil //nolint:nilerr // Evidence of a failure stands, whatever else is not known.
	}
	limit, events, others := l.limitOf(test), canary.Of(0), stable.Of(0)
	broken := func(w judge.Windows) bool { return limit.Find(w, l.request.Start).Verdict == v1alpha1.VerdictFail }
	o.stable = fraction(others.Until(found.End.Add(stable.Interval)).Since(found.Begin)) // Its scrapes come a little later.
	both := broken(others)
	if both {
		events, others = limit.Besides(events, others, stable.Interval)
		_, total := events.Since(l.request.Start)
		both = total < judge.MinTotal || broken(others) // The outage is not over.
	}
	if !both && broken(events.Until(l.scraped(test.measure, stable))) {
		return o, nil
	}
	compared, err := l.against(ctx, source, c, canary, stable)
	switch {
	case err != nil || compared.value == v1alpha1.VerdictFail:
		return o, nil //nolint:nilerr // As above.
	case both:
		o.value, o.step, o.reason = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, ReasonStableFailsToo
		o.message = fmt.Sprintf("%s, and the stable version breaks the limit, too (%s): the canary is not known to be worse", seenText(test.text, found), o.stable)
	case broken(events):
		o.value, o.step, o.reason = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven
		o.message = seenText(test.text, found) + ": the next scrape tells whether the stable version breaks the limit, too"
	default:
		o, _ = l.judgeLimit(test, canary, events)
		o.message += ", not counting the time when the stable version also broke it"
	}
	return o, nil
}

// scraped is up to when everything that the stable version did has been scraped. Where it
// does nothing in this step, or no more samples come of it, that is all there is.
func (l *look) scraped(m measure, stable tally.Counted) time.Time {
	_, total := stable.Of(0).Since(l.begin())
	idle := total == 0 && l.request.Now.Sub(l.begin()) > 2*stable.Interval
	switch {
	case idle || l.request.Now.Sub(stable.Newest) > tally.MaxAge(stable.Interval):
		return l.request.Now
	case m.By != nil:
		return stable.Newest
	}
	return stable.Newest.Add(-stable.Interval) // Each pod is scraped at a moment of its own.
}

// few says why there are too few events for any verdict.
func (l *look) few(bad, total float64, newest time.Time) (reason, message string) {
	switch {
	case total > 0:
		return ReasonFewRequests, fmt.Sprintf("%s bad of %s, too few for a verdict: %d or more are needed",
			count(bad), count(total), judge.MinTotal)
	case !newest.IsZero() && !newest.After(l.request.StepStart):
		return ReasonNotSeenYet, "no scrape in this step yet"
	default:
		return ReasonNoRequests, "no request yet"
	}
}

// coverage is what the source knows of the canary's pods.
type coverage struct {
	// seen is the number of pods that it has samples of, or that it scrapes
	// though there is nothing to count.
	seen int
	// newest sample of all.
	newest time.Time
	// maxAge is how old that may be.
	maxAge time.Duration
}

// coverage asks which pods the source scrapes when some have no counter: those
// without any request have none either.
func (l *look) coverage(ctx context.Context, source metrics.Source, canary tally.Counted, party tally.Party) (coverage, error) {
	pods := party.Names
	c := coverage{seen: known(pods, canary.Owners), newest: canary.Newest, maxAge: tally.MaxAge(canary.Interval)}
	if c.seen == len(pods) {
		return c, nil
	}
	up, err := l.count(ctx, source, measure{tally.Measure{PerTime: true}}, party, time.Time{})
	if err != nil {
		return coverage{}, err
	}
	if len(up.Owners) == 0 && c.seen > 0 {
		// It does not scrape pods itself (a mesh, a gateway), so it cannot tell
		// those without requests from those that it does not see.
		c.seen = len(pods)
		return c, nil
	}
	c.seen, c.newest = known(pods, canary.Owners, up.Owners), tally.Later(c.newest, up.Newest)
	if canary.Interval == 0 {
		c.maxAge = tally.MaxAge(up.Interval)
	}
	return c, nil
}

// known is how many pods are in one of the sets.
func known(pods []string, sets ...map[string]bool) int {
	number := 0
	for _, pod := range pods {
		if slices.ContainsFunc(sets, func(set map[string]bool) bool { return set[pod] }) {
			number++
		}
	}
	return number
}

// doubt is why the samples do not suffice for a verdict that is not a failure,
// nil when they do.
func (l *look) doubt(ctx context.Context, source metrics.Source, m measure, party tally.Party, canary tally.Counted) (*outcome, error) {
	if party.Shared() {
		return l.unheard(m, party, canary.Freshness), nil
	}
	cover, err := l.coverage(ctx, source, canary, party)
	if err != nil {
		return nil, err
	}
	l.remembered(source, m, party).hear(cover.newest)
	doubt := l.unseen(cover, len(party.Names))
	if doubt != nil && doubt.reason == string(metrics.NoSeries) {
		doubt.message = cmp.Or(l.whyUnseen(ctx, source, m), doubt.message)
	}
	if doubt != nil || canary.Elsewhere.IsZero() {
		return doubt, nil
	}
	// Whoever counts the bad events may be away while the pods are there.
	return l.stale(canary.Elsewhere, cover.maxAge), nil
}

// unseen is the doubt where each pod counts for itself. Fewer than half of the pods
// may be unseen, as those are that came and went between two scrapes.
func (l *look) unseen(c coverage, pods int) *outcome {
	switch missing := pods - c.seen; {
	case 2*missing >= pods && l.early(l.begin()):
		return new(l.inconclusive(ReasonNotSeenYet, fmt.Sprintf("the source has seen %d of %d pods of the canary so far", c.seen, pods))).at(c.newest)
	case 2*missing >= pods:
		return new(l.noData(metrics.NoSeries, fmt.Sprintf("the source has no samples of %d of %d pods of the canary: are they scraped?", missing, pods), time.Time{})).at(c.newest)
	}
	return l.stale(c.newest, c.maxAge)
}

// unheard is the doubt where others than the pods count, as long as nothing is known
// of either version. A canary alone without samples got no requests.
func (l *look) unheard(m measure, party tally.Party, f tally.Freshness) *outcome {
	switch {
	case f.Newest.IsZero() && l.early(l.begin()):
		return new(l.inconclusive(ReasonNotSeenYet, "no proxy has counted a request yet"))
	case f.Newest.IsZero():
		return new(l.noData(metrics.NoSeries, uncountedText("series", m, party), time.Time{}))
	}
	return l.stale(f.Newest, tally.MaxAge(f.Interval))
}

// uncountedText says that the data plane has none of the series of a signal. Advice that is specific
// to it comes first, because the selectors may be cut off.
func uncountedText(what string, m measure, party tally.Party) string {
	if m.By.Advice != "" {
		return fmt.Sprintf("the source has no %s for the signal: %s (%s)", what, m.By.Advice, party.Describe(m.Total))
	}
	return fmt.Sprintf("the source has no %s %s: check that callers and gateways are in the mesh, and that their proxies are scraped", what, party.Describe(m.Total))
}

// begin of what is looked at: the step, or else the release.
func (l *look) begin() time.Time {
	if l.request.StepStart.After(l.request.Start) {
		return l.request.StepStart
	}
	return l.request.Start
}

// stale is the doubt about samples that are too old, nil for none. They are those of the
// canary, and of the stable version where others count for both.
func (l *look) stale(newest time.Time, most time.Duration) *outcome {
	age := l.request.Now.Sub(newest)
	if age <= most {
		return nil
	}
	return new(l.noData(metrics.StaleData, fmt.Sprintf("the newest sample is %s old", age.Round(time.Second)), newest)).at(newest)
}

// at notes the time of the newest data.
func (o *outcome) at(newest time.Time) *outcome {
	o.newest = newest
	return o
}

// pace is the time until another look can say more: half of the time between two
// scrapes, so that a scrape is looked at before the next one.
func pace(interval time.Duration) time.Duration {
	if interval == 0 {
		return soon
	}
	return min(max(interval/2, minPace), maxPace)
}

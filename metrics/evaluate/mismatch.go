package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// unlessMismatched returns o, unless the canary seems to use different labels or metric names than
// the stable version. Such a mismatch must not be reported as a pass or as low traffic.
func (e *evaluation) unlessMismatched(m measure, o outcome, canary, stable tally.Counted) outcome {
	if label := m.Renamed(canary, stable); label != "" {
		return e.noData(metrics.NoSeries, fmt.Sprintf("the counters of the canary have no label %s, but bad selects by it and the stable version has it", label), time.Time{})
	}
	for _, s := range slices.Concat(m.Bad, m.Refused) {
		if m.By != nil || m.PerTime || s.Name() != m.Total[0].Name() {
			continue
		}
		if why := s.Outdated(stable.Metric, canary.Common); why != "" {
			return e.noData(metrics.NoSeries, fmt.Sprintf("the canary has changed %s: %s: select the failures of both versions", s.Name(), why), time.Time{})
		}
	}
	switch {
	case m.PerTime:
		return o
	case !e.routed():
		return e.unlessIdle(m, o, canary, stable)
	}
	return e.unlessUncounted(m, o, canary, stable)
}

// unlessUncounted returns o, unless a routed canary counts far fewer events than its weight implies. It also
// reports the requests that the pods have counted, which measure the share if nothing else does.
func (e *evaluation) unlessUncounted(m measure, o outcome, canary, stable tally.Counted) outcome {
	since := e.stepStart().Add(max(canary.Interval, stable.Interval)) // The first scrape includes the previous step.
	_, events := canary.Of(0).Since(since)
	_, others := stable.Of(0).Since(since)
	users := canary.Users(since)
	isOwnCount := m.By == nil && stable.CountsRequests && !e.canary(m).Chosen && !e.request.StepStart.IsZero()
	if isOwnCount && 3*users >= 2*events && canary.Totals > 0 {
		o.work = evidence.Work{Canary: events, Total: events + e.ofAllStablePods(m, others)}
	}
	due, ok := e.dueEvents(m, stable.Users(since))
	switch {
	case !ok || due < judge.MinTotal:
	case !e.isStepNew() && users < due/10 && events < due/2:
		return o.idle(fmt.Sprintf("%s events where its share of the traffic should give %s: check that callers reach the canary, and that it uses the same metric name",
			count(users), count(due)))
	case isOwnCount && !m.IsHistogram() && events < e.fewestOf(due, maxShortfall, canary.Interval):
		return o.noticing("Uncounted", fmt.Sprintf("the canary has counted %s requests where its share of the traffic should give %s: it drops or refuses requests, or some bypass the route",
			count(events), count(due)))
	}
	return o
}

// maxShortfall is the part of its share that a gateway may withhold from a canary.
const maxShortfall = 0.1

// fewestOf returns the fewest events that a healthy canary counts in this step if due are expected. It may lack
// the given part of them, or be a scrape behind the stable pods at each end.
func (e *evaluation) fewestOf(due, shortfall float64, interval time.Duration) float64 {
	behind := 2 * float64(tally.StepFor(interval)) / float64(e.request.Now.Sub(e.stepStart()))
	return due*(1-max(shortfall, behind)) - 3*math.Sqrt(due)
}

// dueEvents returns the events that the canary's weight implies, given those that were read of the stable
// version. ok is false if the weight does not determine them.
func (e *evaluation) dueEvents(m measure, stable float64) (due float64, ok bool) {
	weight := float64(e.request.Weight) / float64(v1alpha1.FullWeight)
	if weight <= 0 || weight >= 1 || e.request.StepStart.IsZero() {
		return 0, false
	}
	if !e.canary(m).Chosen {
		stable = e.ofAllStablePods(m, stable)
	}
	return stable * weight / (1 - weight), true
}

// ofAllStablePods extrapolates from the events of the stable pods that are read.
func (e *evaluation) ofAllStablePods(m measure, events float64) float64 {
	if m.By != nil {
		return events
	}
	return events * max(1, e.stableReplicas()/float64(max(1, min(stablePods, len(e.request.StablePods)))))
}

// findRenamed explains that the canary seems to have renamed or removed a separate counter of bad events that
// the stable pods have, or returns "". known is true if the canary has the counter, too.
func (e *evaluation) findRenamed(ctx context.Context, source metrics.Source, bad promql.Selector) (why string, known bool, err error) {
	canary, stable := e.lookupFor(source, tally.Canary), e.lookupFor(source, tally.Stable)
	canary.from = tally.Later(canary.from, e.request.Start)
	now, err := canary.labels(ctx, bad.Bare())
	if err != nil {
		return "", false, err
	}
	old, err := source.Counters(ctx, v1alpha1.Selector(bad.Bare().String()), stable.owners, stable.from, stable.to)
	if err != nil {
		return "", false, err //nolint:wrapcheck // Source errors already describe the query.
	}
	earlier, startsAtZero := promql.Metric{}, false
	for _, s := range old {
		earlier.See(s.Labels)
		startsAtZero = startsAtZero || slices.ContainsFunc(s.Samples, func(s metrics.Sample) bool { return s.Value == 0 })
	}
	if len(now) > 0 {
		if why = cmp.Or(bad.Unmet(promql.Describe(now)), bad.Outdated(earlier, promql.Describe(now))); why != "" {
			why = fmt.Sprintf("the canary has changed %s: %s", bad.Name(), why)
		}
		return why, true, nil
	}
	names, err := canary.names(ctx)
	if err != nil {
		return "", false, err
	}
	oldNames, err := stable.names(ctx)
	if err != nil {
		return "", false, err
	}
	added := without(names, oldNames)
	i := slices.IndexFunc(added, func(name string) bool {
		return strings.HasSuffix(name, "_"+bad.Name()) || strings.HasSuffix(bad.Name(), "_"+name) || mostSimilar(bad.Name(), []string{name}, false) != ""
	})
	switch {
	case i >= 0 && len(old) > 0:
		why = fmt.Sprintf("the canary has %s instead of %s: export both names for one release", added[i], bad.Name())
	case startsAtZero && len(names) > 0 && !e.inGracePeriod(e.request.Start):
		why = fmt.Sprintf("the canary has no series %s, which stable pods have before their first event: export it, or change the template", bad.Name())
	}
	return why, false, nil
}

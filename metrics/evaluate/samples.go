package evaluate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// minPollInterval and maxPollInterval bound the interval between evaluations of counters.
	minPollInterval, maxPollInterval = time.Second, 15 * time.Second
	// maxQuietInterval replaces maxPollInterval while nothing looks worse, and maxWatchInterval after a promotion.
	maxQuietInterval, maxWatchInterval = 30 * time.Second, time.Minute
)

// coverage describes how well the source covers the canary's pods.
type coverage struct {
	// seen is the number of pods that have counter samples or are at least scraped, out of pods.
	seen, pods int
	newest     time.Time
	// maxAge is the age at which the newest sample is stale.
	maxAge time.Duration
}

// coverage returns the canary's coverage. If some pods have no counter, it also uses "up", because a
// pod without requests may not export the counter.
func (e *evaluation) coverage(canary tally.Counted, sel tally.VersionSelector) (coverage, error) {
	pods := sel.Names
	c := coverage{seen: known(pods, canary.Owners), pods: len(pods), newest: canary.Newest, maxAge: tally.MaxAge(canary.Interval)}
	if c.seen == len(pods) {
		return c, nil
	}
	up, err := e.evidence.Scrapes(tally.Canary)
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
	c.maxAge = tally.MaxAge(cmp.Or(canary.Interval, up.Interval))

	// A deleted pod will never be scraped, and must not outvote those that have replaced it.
	deleted := pods[min(len(pods), e.canaryReplicas()):]
	c.pods -= len(deleted) - known(deleted, canary.Owners, up.Owners)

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

// checkSamples finds that the canary's samples are too stale or incomplete for any verdict but Fail.
func checkSamples(e *evaluation) (finding, error) {
	incomplete, err := e.incomplete()
	if incomplete == nil {
		return finding{}, err
	}
	o := *incomplete
	// The missing pods will be scraped no more often than the others.
	if total, err := e.total(); err == nil && o.reason == ReasonNotSeenYet && total.reason != ReasonNoControl && total.value != v1alpha1.VerdictNoData {
		o.next = tally.Later(o.next, total.next)
	}
	return finding{unseen, o}, nil
}

// incomplete returns the outcome for stale or incomplete samples, or nil.
func (e *evaluation) incomplete() (*outcome, error) {
	return feed.Derive(e.evidence, incompleteKey, e.findIncomplete)
}

func (e *evaluation) findIncomplete() (*outcome, error) {
	sel := e.request.Canary(e.comparison.Measure)
	canary, err := e.evidence.Canary()
	switch {
	case err != nil:
		return nil, err
	case sel.Shared():
		return e.incompleteProxies(e.comparison.measure, sel, canary.Freshness), nil
	case canary.Drops:
		return new(e.noData(metrics.BadQuery, format.Drops, time.Time{})).at(canary.Newest), nil
	}
	cover, err := e.coverage(canary, sel)
	if err != nil {
		return nil, err
	}
	incomplete := e.incompletePods(cover)
	if incomplete != nil && incomplete.reason == string(metrics.NoSeries) {
		targets, _ := e.evidence.RecentTargets(tally.Canary) // It only improves the message.
		incomplete.message = cmp.Or(e.whyUnseen(targets), incomplete.message)
	}
	if incomplete != nil || canary.Elsewhere.IsZero() {
		return incomplete, nil
	}
	// A separate exporter of bad events may be down while the pods are up.
	return e.stale(canary.Elsewhere, cover.maxAge), nil
}

// incompletePods implements incomplete for per-pod counters. A minority of pods may lack samples, for
// example because they came and went between two scrapes.
func (e *evaluation) incompletePods(c coverage) *outcome {
	missing := c.pods - c.seen
	lacksHalf := 2*missing >= c.pods

	switch {
	case lacksHalf && e.inGracePeriod(e.lastGrowth()):
		return new(e.inconclusive(ReasonNotSeenYet, fmt.Sprintf("the source has seen %d of %d pods of the canary so far", c.seen, c.pods))).at(c.newest)
	case lacksHalf:
		return new(e.noData(metrics.NoSeries, fmt.Sprintf("the source has no samples of %d of %d pods of the canary: are they scraped?", missing, c.pods), time.Time{})).at(c.newest)
	}
	return e.stale(c.newest, c.maxAge)
}

// lastGrowth returns when the canary was last given more pods or traffic.
func (e *evaluation) lastGrowth() time.Time {
	return tally.Later(e.stepStart(), tally.Later(e.request.RollingSince, e.request.SecondPodAt))
}

// incompleteProxies implements incomplete for proxy counters. Data is missing only if neither version has
// samples. If only the canary has none, it received no requests.
func (e *evaluation) incompleteProxies(m measure, sel tally.VersionSelector, f tally.Freshness) *outcome {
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

// stale returns a NoData outcome if the newest sample is older than most, and nil otherwise. For proxy
// counters, the sample may be from either version.
func (e *evaluation) stale(newest time.Time, most time.Duration) *outcome {
	age := e.request.Now.Sub(newest)
	if age <= most {
		return nil
	}
	return new(e.noData(metrics.StaleData, fmt.Sprintf("the newest sample is %s old", (age+e.request.Delay).Round(time.Second))+format.LateAdvice, newest)).at(newest)
}

// at sets the time of the newest sample and returns o.
func (o *outcome) at(newest time.Time) *outcome {
	o.newest = newest
	return o
}

// nextPoll returns when to evaluate counters with the given scrape interval again. While the canary looks worse, each
// scrape is evaluated before the next. Otherwise once per scrape is enough, and less after a promotion.
func (e *evaluation) nextPoll(interval time.Duration, looksWorse bool) time.Time {
	const watchScrapes = 4
	switch {
	case interval == 0:
		interval = initialInterval
	case looksWorse:
		interval = min(interval/2, maxPollInterval)
	case e.request.IsPromoted:
		interval = min(watchScrapes*interval, maxWatchInterval)
	default:
		interval = min(interval, maxQuietInterval)
	}
	return e.request.Now.Add(max(interval, minPollInterval))
}

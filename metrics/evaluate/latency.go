package evaluate

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

// latency compares the share of slow events between the versions.
func (e *evaluation) latency() outcome {
	timed, err := e.withThresholds()
	switch {
	case err != nil:
		return e.errorOutcome(err)
	case len(timed.comparison.Bounds) > 0:
		return timed.allowForFewerPods(timed.allowForJVM())
	case timed.comparison.buckets.Coarse != "":
		why := timed.comparison.buckets.Coarse
		return e.noControl(why).noticing("Buckets", why)
	}
	return e.orNoData(e.missingHistogram())
}

// allowForFewerPods returns o such that the pods that are left out for lack of memory do not count as low traffic.
func (e *evaluation) allowForFewerPods(o outcome) outcome {
	r, m := &e.request, e.comparison.Measure
	isSample := r.Extent == feed.FewerPods && (r.Canary(m).Chosen || r.Stable(m).Chosen)
	if !isSample || o.step == v1alpha1.VerdictPass || o.blocks() || o.reason == ReasonCoarseBuckets {
		return o
	}
	return o.undecided(o.message + "; only some pods are read, because the controller lacks memory or time")
}

// withThresholds returns e with the thresholds of its histogram. There are none until they can be chosen.
func (e *evaluation) withThresholds() (*evaluation, error) {
	return feed.Derive(e.evidence, thresholdsKey, func() (_ *evaluation, err error) {
		c := e.comparison
		c.buckets, err = e.evidence.Buckets()
		c.Bounds, c.FineUpTo = c.buckets.Bounds, c.buckets.FineUpTo
		return e.with(e.request, c), err
	})
}

// checkBuckets finds that a pass proves nothing, because the histogram would hide a slowdown.
func checkBuckets(e *evaluation) (finding, error) {
	why := e.comparison.buckets.Coarse
	if why == "" {
		return finding{}, nil
	}
	total, err := e.total()
	if total.step != v1alpha1.VerdictPass {
		return finding{}, err
	}
	o := e.inconclusive(ReasonCoarseBuckets, why).noticing("Buckets", why)
	o.canary, o.stable, o.figures, o.newest, o.next = total.canary, total.stable, total.figures, total.newest, total.next
	o.passAt, o.soonest = metrics.Never(e.request.Now), metrics.Never(e.request.Now)
	return finding{blind, o}, nil
}

// slowdownShares returns the slowdownShare of each threshold.
func (c comparison) slowdownShares() []float64 {
	more := make([]float64, len(c.Bounds))
	for threshold := range c.Bounds {
		more[threshold] = c.slowdownShare(threshold)
	}
	return more
}

// slowdownShare returns the share of events that a slowdown of c.Least would push past the canary's threshold.
// It is zero unless c is a Latency.
func (c comparison) slowdownShare(threshold int) float64 {
	if len(c.Bounds) == 0 {
		return 0
	}
	bound := c.Bounds[threshold]
	if c.CanaryThreshold(bound) > bound {
		return 0
	}

	share := judge.Later(c.buckets.Counts, bound, c.Least)
	if c.hasDefaultLeast { // Nobody has agreed that a guess about a wide bucket may hide a few very slow events.
		return min(share, judge.LaterByTail(c.buckets.Counts, bound, c.Least))
	}
	return share
}

// missingHistogram returns the outcome if the stable version has no latency data.
func (e *evaluation) missingHistogram() (outcome, error) {
	m := e.comparison.measure
	sel := e.request.Selector(m.Measure, tally.Stable)
	switch {
	case len(sel.Names) == 0 || e.request.IsReplaced():
		return e.noControl("there is no stable version to compare with"), nil
	case e.inGracePeriod(e.request.Start.Add(feed.BoundsRange)):
		return e.inconclusive(ReasonNotSeenYet, "the source has no histogram of the stable version yet"), nil
	}
	stable, err := e.evidence.CountHistograms(tally.Stable)
	if err != nil {
		return outcome{}, err
	}
	if stable > 0 {
		return e.noControl("the stable version has had nothing to measure yet, so there is nothing to compare with"), nil
	}
	canary, err := e.evidence.CountHistograms(tally.Canary)
	switch {
	case err != nil:
		return outcome{}, err
	case !sel.Shared():
		return e.missingCounters(tally.Counted{Totals: canary})
	case canary > 0:
		return e.noControl("the stable version has no such histogram, so there is nothing to compare with"), nil
	}
	return e.noData(metrics.NoSeries, missingSignalText("histogram", m, sel), time.Time{}), nil
}

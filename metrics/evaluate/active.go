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
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// A canary pod may have activeTimes as many open requests as the busiest stable pod, plus activeExtra.
	activeTimes, activeExtra = 3, feed.FewOpen
	// hangTime is how long a pod must exceed that.
	hangTime = time.Minute
)

// checkHangs finds that requests pile up in the canary's pods.
func checkHangs(e *evaluation) (finding, error) {
	c, now := e.comparison, e.request.Now
	// The stable version's counts are not needed, but without any its gauge is missing for the same reason.
	canary, _, ok, err := e.versions()
	if len(c.active) == 0 || !ok && err == nil {
		return finding{}, nil
	}
	pods, err := e.evidence.OpenRequests(c.active[0], tally.Canary)
	if err != nil {
		return finding{}, err
	}
	if len(pods) == 0 && canary.Users(e.stepStart()) >= judge.MinTotal {
		return e.noSeries(fmt.Sprintf("active: the canary serves requests, but has no series %s: select what both versions have", c.active[0])), nil
	}
	var newest, lasting []float64
	for pod, samples := range pods {
		open := samples[len(samples)-1].Value
		if _, ended := canary.Refusals[pod].Since(now.Add(-feed.OpenRange)); ended == 0 && open <= activeExtra {
			continue // A pod without requests cannot clear the version.
		}
		warm := canary.Lives[pod].Born()
		if !e.request.IsRevert { // A revert has all traffic, and fails only if it also serves less.
			warm = warm.Add(min(e.request.WarmUp, tally.LongestWarmUp))
		}
		newest, lasting = append(newest, open), append(lasting, lastingLevel(samples, warm))
	}
	if len(newest) == 0 || slices.Max(newest) <= activeExtra {
		return finding{}, nil
	}
	lowest, busiest, ok, err := e.stableOpen(c.active[0])
	switch {
	case err != nil:
		return finding{}, err
	case !ok:
		return e.noSeries(fmt.Sprintf("active: only the new version has %s, and a pod has %s requests open: check that they end, and promote it by hand, which skips the remaining steps and their approvals",
			c.active[0], count(slices.Max(newest)))), nil
	}
	// A step may give each canary pod more requests than a stable pod has ever had.
	load := float64(e.request.Weight) / float64(v1alpha1.FullWeight) * e.stableReplicas() / float64(e.canaryReplicas())
	limit := activeTimes*busiest*max(1, load) + activeExtra
	if load > 0 && load < 1 { // What stable pods always have open, such as streams, does not depend on the load.
		limit = min(limit, lowest+activeTimes*busiest*load+activeExtra)
	}
	if slices.Max(newest) > limit {
		usual, err := e.usualOpen(canary, len(newest))
		if err != nil {
			return finding{}, err
		}
		limit += usual
	}
	text := fmt.Sprintf("a canary pod has %s requests open, the busiest stable pod %s", count(slices.Max(newest)), count(busiest))
	f := figures{canary: count(slices.Max(newest)) + " open requests", stable: count(busiest)}.pastIf(e.request.IsAlone()).noting("in the busiest pod of each")
	slices.Sort(lasting)
	switch {
	case lasting[max(0, len(lasting)-2)] > limit: // Two pods, unless there is only one.
		o := e.unserved(f, "requests hang: "+text+". Up to "+count(limit)+" are tolerated", count(slices.Max(newest))+" open", count(busiest)+" open")
		o.needsSecondPod = len(newest) == 1 && newest[0] <= lasting[0] && !e.request.IsAlone() // One client may hold a few streams.
		return found(o), nil
	case slices.Max(newest) > limit:
		return e.mayBeUnserved(f, text), nil
	}
	return finding{}, nil
}

// lastingLevel returns the lowest value in the last hangTime of the samples. It returns 0 if those since from
// cover less time.
func lastingLevel(samples []metrics.Sample, from time.Time) float64 {
	level, end := math.Inf(1), samples[len(samples)-1].Time
	for _, s := range slices.Backward(samples) {
		if s.Time.Before(from) {
			break
		}
		if level = min(level, s.Value); end.Sub(s.Time).Round(time.Second) >= hangTime {
			return level
		}
	}
	return 0
}

// stableOpen returns the fewest open requests of a stable pod lately, and the most: lately, or as a rule just before the
// release. ok is false if the stable version does not count them.
func (e *evaluation) stableOpen(active promql.Selector) (lowest, most float64, ok bool, err error) {
	past, err := e.evidence.PastOpenRequests(active)
	var recent feed.OpenRequests
	if err == nil && !e.request.IsReplaced() {
		recent, err = e.evidence.OpenRequests(active, tally.Stable)
	}
	byValue := func(a, b metrics.Sample) int { return cmp.Compare(a.Value, b.Value) }
	for _, samples := range past {
		most = max(most, slices.SortedFunc(slices.Values(samples), byValue)[len(samples)/2].Value)
	}
	lowest = math.Inf(1)
	for _, samples := range recent {
		lowest = min(lowest, slices.MinFunc(samples, byValue).Value)
		most = max(most, slices.MaxFunc(samples, byValue).Value)
	}
	return lowest, most, len(past)+len(recent) > 0, err
}

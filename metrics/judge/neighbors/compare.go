package neighbors

import (
	"math"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// loadSpread is the prior standard deviation of the pods' log numbers of calls.
	loadSpread = 0.15
	// extraCalls and extraTime are the absolute tolerances, as shares of the usual load.
	extraCalls, extraTime = 0.01, 0.2
	// minOverlap is the part of the tolerance for calls that always remains.
	minOverlap = 0.75
	// minSeconds is the shortest duration that matters. Proxies measure whole milliseconds.
	minSeconds = 0.005
)

// isLoad reports whether k compares the amount of calls, and not their results.
func (k Kind) isLoad() bool { return k != Failures && k != Refusals }

// minDuration returns how long a proven difference must last to be a finding. With dozens of comparisons,
// short bursts of failures or timeouts are common.
func (k Kind) minDuration() time.Duration {
	switch k {
	case Calls:
		return 0
	case Time:
		return 2 * time.Minute
	default:
		return time.Minute
	}
}

// tolerated returns the margin for a kind of difference.
func (c Config) tolerated(k Kind) judge.Margin {
	times := 2.0
	switch c.Sensitivity {
	case v1alpha1.SensitivityHigh:
		times = 1.25
	case v1alpha1.SensitivityLow:
		times = 4
	default:
	}
	switch k {
	case Excess:
		return judge.Margin{Relative: c.Tolerance, Absolute: extraCalls}
	case Calls:
		return judge.Margin{Relative: times, Absolute: extraCalls}
	case Time:
		return judge.Margin{Relative: times, Absolute: extraTime}
	default:
		return judge.Tolerated(judge.Errors, c.Sensitivity)
	}
}

// neighbor holds the baseline and the tests of one neighbor.
type neighbor struct {
	index int
	past  [][]Pod
	// before is the sum of past. byPod and byWindow are its parts.
	before   Usage
	byPod    []Usage
	byWindow []Counts
	// perRequest and mostPerRequest bound the share of the calls that are made for requests.
	perRequest, mostPerRequest float64
	health                     health
	tests                      []test
}

func newNeighbor(index int, past [][]Pod) *neighbor {
	n := &neighbor{index: index, past: past}
	n.byWindow = byWindow(past, func(p *Pod) Counts { return p.usage(index).Calls })
	n.health = newHealth(n.byWindow)
	n.fit()
	return n
}

// fit estimates calls = a*requests + b*seconds by least squares within each pod. Pods also call on their
// own, for example to poll, so a canary with few requests makes more calls per request without any fault.
func (n *neighbor) fit() {
	const standardErrors, minFreedom = 3, 4
	var xx, xy, yy float64
	freedom := -1
	for _, pod := range n.past {
		sum, windows := warmUsage(pod, n.index)
		if windows > 0 {
			n.byPod = append(n.byPod, sum)
		}
		n.before, freedom = n.before.plus(sum), freedom+max(0, windows-1)
		for i := range pod {
			if u := pod[i].usage(n.index); pod[i].isWarm() {
				part := u.RunTime / sum.RunTime
				x, y := u.Requests-part*sum.Requests, u.Calls.Total-part*sum.Calls.Total
				xx, xy, yy = xx+x*x, xy+x*y, yy+y*y
			}
		}
	}
	// Variation of less than one request per window is rounding, or jitter that affects both counts alike.
	if freedom < minFreedom || xx < float64(freedom)*min(1, ratio(n.before.Requests, n.before.RunTime)) || xx == 0 {
		return
	}
	slope := xy / xx
	doubt := standardErrors * math.Sqrt(max(0, yy-slope*xy)/float64(freedom)/xx)
	share := func(slope float64) float64 {
		return min(1, max(0, slope*ratio(n.before.Requests, n.before.Calls.Total)))
	}
	n.perRequest, n.mostPerRequest = share(slope-doubt), share(slope+doubt)
}

// overlap returns the factor by which the canary's expected calls are reduced, so that the tolerance covers
// some of the doubt in the fit. For a small canary, both together would hide three times the calls.
func (n *neighbor) overlap(canary, stable Usage) float64 {
	relative := func(share float64) float64 {
		s := n.scale(Calls, share, Counts{})
		return ratio(s.counts(canary).Total, s.counts(stable).Total)
	}
	return min(1, max(minOverlap, ratio(relative(n.mostPerRequest), relative(n.perRequest))))
}

// warmUsage returns the sum and the number of the warm entries.
func warmUsage(pods []Pod, neighbor int) (sum Usage, number int) {
	for i := range pods {
		if pods[i].isWarm() {
			sum, number = sum.plus(pods[i].usage(neighbor)), number+1
		}
	}
	return sum, number
}

// scale converts usage to the counts of one test in one window.
type scale struct {
	kind Kind
	// perRequest and perSecond give the expected number of calls.
	perRequest, perSecond float64
	// unit is the duration that counts as one event. It grows if the neighbor is slow for both versions.
	unit float64
}

// scale returns the scale for a window, given the share of calls that are made for requests.
func (n *neighbor) scale(kind Kind, share float64, stable Counts) scale {
	if !kind.isLoad() {
		return scale{kind: kind}
	}
	calls := n.before.Calls
	return scale{
		kind: kind, perRequest: share * ratio(calls.Total, n.before.Requests), perSecond: (1 - share) * calls.Total / n.before.RunTime,
		unit: max(minSeconds, calls.Mean(), stable.Mean()),
	}
}

func (s scale) counts(u Usage) judge.Counts {
	expected := s.perRequest*u.Requests + s.perSecond*u.RunTime
	switch s.kind {
	case Failures:
		return judge.Counts{Bad: u.Calls.Failed, Total: max(u.Calls.Total, u.Calls.Failed)}
	case Refusals:
		return judge.Counts{Bad: u.Calls.Refused, Total: u.Calls.Total}
	case Time:
		return judge.Counts{Bad: u.Calls.Seconds / s.unit, Total: expected}
	default:
		return judge.Counts{Bad: u.Calls.Total, Total: expected}
	}
}

// pastOf returns the input for the calibration of a test.
func (n *neighbor) pastOf(kind Kind) judge.Past {
	past := make(judge.Past, len(n.past))
	for i, pod := range n.past {
		cells := make([]judge.Counts, len(pod))
		past[i] = make([][]judge.Counts, len(pod))
		for k := range pod {
			if past[i][k] = cells[k : k+1]; pod[k].isWarm() {
				cells[k] = n.scale(kind, n.perRequest, n.byWindow[k]).counts(pod[k].usage(n.index))
			}
		}
	}
	return past
}

// begin starts the tests, which share config.Alpha.
func (n *neighbor) begin(config Config) {
	kinds := []Kind{Failures, Calls, Time, Refusals}
	if config.Tolerance > 0 {
		kinds = []Kind{Failures, Excess, Calls, Time, Refusals}
	}
	n.tests = make([]test, len(kinds))
	for i, kind := range kinds {
		spread := judge.Spread(judge.Errors)
		c := judge.Comparison{
			Control: judge.Control{Tolerated: config.tolerated(kind), Window: config.Window},
			Alpha:   config.Alpha / float64(len(kinds)), ColdToo: kind == Failures, StartsAtFullLoad: config.StartsAtFullLoad,
		}
		if kind.isLoad() {
			c.Kind, spread = judge.Events, loadSpread
		}
		n.tests[i] = test{kind: kind, tolerated: c.Tolerated.Relative, detector: judge.NewDetector(c, spread, func() judge.Past { return n.pastOf(kind) })}
	}
}

// test looks for one kind of difference.
type test struct {
	kind      Kind
	detector  *judge.Detector
	state     judge.Detection
	tolerated float64
	// canary and stable cover the current run of bad windows.
	canary, stable Usage
	ours, theirs   judge.Counts
}

// add processes a window and reports whether there is a finding.
func (t *test) add(n *neighbor, w *window) bool {
	seen := w.warm
	if w.warmPods == 0 {
		seen = w.all
	}
	// Uncertainty favors the canary. For pods that are busier than stable ones, that is the upper bound.
	share := n.perRequest
	if n.before.Requests > 0 && seen.Requests*w.stable.RunTime > w.stable.Requests*seen.RunTime {
		share = 1
	}
	p := w.pair(n.index, n.scale(t.kind, share, w.stable.Calls))
	if t.kind == Calls && minOverlap*t.tolerated > 1 && share < 1 {
		factor := n.overlap(seen, w.stable)
		p.Canary[0].Total *= factor
		p.All[0].Total *= factor
	}
	t.state = t.detector.Add(p)
	if !t.state.IsRising {
		t.canary, t.stable, t.ours, t.theirs = Usage{}, Usage{}, judge.Counts{}, judge.Counts{}
		return false
	}
	t.canary, t.stable = t.canary.plus(seen), t.stable.plus(w.stable)
	t.ours, t.theirs = t.ours.Plus(p.Canary[0]), t.theirs.Plus(p.Stable[0])
	return t.state.IsProven && t.state.Lasted >= t.kind.minDuration() && !t.mayBePolling(n)
}

// mayBePolling reports whether the calls that pods make on their own may explain the canary's failed or refused
// calls. If a poll fails in every pod, it is a larger share of the calls in a pod with fewer requests.
func (t *test) mayBePolling(n *neighbor) bool {
	const standardErrors = 3
	if t.kind.isLoad() {
		return false
	}
	canary, stable := scale{kind: t.kind}.counts(t.canary), scale{kind: t.kind}.counts(t.stable)
	polls := min(stable.Bad, n.scale(Calls, n.perRequest, Counts{}).perSecond*t.stable.RunTime)
	byCalls, byTime := ratio(canary.Total, stable.Total), ratio(t.canary.RunTime, t.stable.RunTime)
	expected := polls*byTime + (stable.Bad-polls)*byCalls
	return expected > t.tolerated*stable.Bad*byCalls && canary.Bad <= t.tolerated*expected+standardErrors*math.Sqrt(expected)
}

// mayBeUneven reports whether differences between pods may explain the canary's load. A few stable pods do not
// show how large those are, unless they are nearly equal. A single canary pod then gets twice the tolerance.
func (t *test) mayBeUneven(n *neighbor, pods int) bool {
	const fewPods, nearlyEqual = 3, 1.05
	if !t.kind.isLoad() || len(n.byPod) > fewPods {
		return false
	}
	lowest, highest := math.Inf(1), 0.0
	for _, u := range n.byPod {
		c := n.scale(t.kind, n.perRequest, Counts{}).counts(u)
		lowest, highest = min(lowest, ratio(c.Bad, c.Total)), max(highest, ratio(c.Bad, c.Total))
	}
	if len(n.byPod) > 1 && highest <= nearlyEqual*lowest {
		return false
	}
	times := t.tolerated * math.Exp2(1/math.Sqrt(float64(max(1, pods))))
	return t.ours.Bad*t.theirs.Total < times*t.theirs.Bad*t.ours.Total
}

// window holds one neighbor's part of a window. Its storage is reused.
type window struct {
	canary []Pod
	// indexes holds the position in each of every entry of canary.
	indexes           []int
	warm, all, stable Usage
	warmPods          int
	sums              [3]judge.Counts
	cells             []judge.Counts
	each              [][]judge.Counts
}

func (w *window) grow(pods int) {
	if len(w.each) < pods {
		w.cells, w.each = make([]judge.Counts, pods), make([][]judge.Counts, pods)
	}
}

func (w *window) load(neighbor int, canary, stable []Pod) {
	w.canary, w.all = canary, Usage{}
	w.warm, w.warmPods = warmUsage(canary, neighbor)
	w.stable, _ = warmUsage(stable, neighbor)
	for i := range canary {
		w.all = w.all.plus(canary[i].usage(neighbor))
	}
}

// pair returns the input of a test. It is valid until the next call.
func (w *window) pair(neighbor int, s scale) judge.Pair {
	w.sums = [3]judge.Counts{s.counts(w.warm), s.counts(w.all), s.counts(w.stable)}
	p := judge.Pair{Canary: w.sums[:1], All: w.sums[1:2], Stable: w.sums[2:], Pods: w.warmPods}
	if s.kind.isLoad() {
		return p
	}
	clear(w.each)
	for i, at := range w.indexes {
		if w.canary[i].isWarm() {
			w.cells[at], w.each[at] = s.counts(w.canary[i].usage(neighbor)), w.cells[at:at+1]
		}
	}
	p.Each = w.each
	return p
}

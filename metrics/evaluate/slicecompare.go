package evaluate

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// A slice may have sliceErrors times the stable share of bad or refused events, or sliceSlow times
	// the share of slow events, plus sliceMargin.
	sliceErrors, sliceSlow, sliceMargin = 2, 3, 0.05
	// sliceSpread is the prior spread of the pods. It is small, because the margin covers ordinary differences.
	sliceSpread = 0.1
	// sliceTail is the largest share of a slice's events that are usually above its latency threshold.
	sliceTail = 0.1
	// sliceLasting is how long a proven difference must continue, so that a burst fails no release.
	sliceLasting = time.Minute
	// Windows are merged until the stable version has sliceEvents events, or for sliceWindow.
	sliceEvents, sliceWindow = 10, time.Minute
)

// sliceState says how far the evidence against a slice goes.
type sliceState int

const (
	sliceTolerated sliceState = iota
	// sliceRemoved refuses all requests, as for an endpoint that does not exist.
	sliceRemoved
	sliceSuspected
	// sliceProven is significantly worse, but not yet for long enough or on enough pods.
	sliceProven
	// sliceSkewed is like sliceProven, but version skew explains it.
	sliceSkewed
	sliceFailedOnePod
	sliceFailed
)

// sliceFinding is the result of one test of one slice.
type sliceFinding struct {
	key tally.SliceKey
	// threshold is an index, or tally.Refused.
	threshold int
	state     sliceState
	seen      sides
	// provenAfter is the time from the start of the release to the proof.
	provenAfter time.Duration
	// excusedFor is the result of allowForSkew.
	excusedFor time.Duration
}

// excess returns a cautious estimate of the difference between the versions' shares of bad events.
func (f sliceFinding) excess() float64 {
	return lowerShare(f.seen.canary) - f.seen.stable.Bad/f.seen.stable.Total
}

func worseFirst(a, b sliceFinding) int {
	return cmp.Or(cmp.Compare(b.state, a.state), cmp.Compare(b.excess(), a.excess()))
}

// sliceComparison compares the slices of one metric in the windows from index from up to index to.
type sliceComparison struct {
	comparison
	canary, stable tally.Counted
	past           *tally.Past
	alpha          float64
	step           time.Duration
	from, to       int
	keepsNames     bool
	// canWait is false if no step waits for the slices any more.
	canWait bool
	// stableScale extrapolates from the stable pods that are read.
	stableScale float64
	// unfair marks the windows since the start in which the versions cannot be compared. It may be short.
	unfair []bool
	// found holds the results of the tests, worst first.
	found []sliceFinding
	// pods is the number of canary pods in each window that have had events, or zero for a signal.
	pods []int
	// cold holds the number of windows in which each pod had served less than minServed.
	cold map[string]int
	// canaryServed and stableServed cache the result of successWindows.
	canaryServed, stableServed []float64
}

// unfairWindows marks the windows in which the canary's pods are cold, or busier than stable pods are or were.
func (i *experiment) unfairWindows() []bool {
	unfair := make([]bool, len(i.all))
	for k := range unfair {
		unfair[k] = i.loads[k] >= judge.HighLoad || i.warm[k][0].Total == 0 && i.all[k][0].Total > 0
	}
	return unfair
}

// findings tests the slices in which both versions have events. The worst result comes first.
func (s *sliceComparison) findings() []sliceFinding {
	s.countPods()
	var tests, found []sliceFinding
	for _, key := range slices.Sorted(maps.Keys(s.stable.Slices)) {
		if judge.Sum(s.stableWindows(key, 0)).Total > 0 {
			for _, threshold := range s.thresholds(key) {
				tests = append(tests, sliceFinding{key: key, threshold: threshold})
			}
		}
	}
	for _, f := range tests {
		if f = s.test(f, s.alpha/float64(len(tests))); f.seen.canary.Total > 0 {
			found = append(found, f)
		}
	}
	slices.SortStableFunc(found, worseFirst)
	return found
}

func (s *sliceComparison) countPods() {
	s.pods, s.cold = make([]int, s.to-s.from), map[string]int{}
	if s.By != nil {
		return
	}
	each := s.canary.ByPod([]int{0})
	isServing := make([]bool, len(each.Names))
	for k := range s.pods {
		for i, counts := range each.Next(s.step, time.Duration(s.from+k+1)*s.step) {
			switch {
			case counts == nil:
			case each.Served(i) < s.minServed:
				s.cold[each.Names[i]] = k + 1
			case isServing[i] || counts[0].Total > 0:
				isServing[i] = true
				s.pods[k]++
			}
		}
	}
}

func (s *sliceComparison) stableWindows(key tally.SliceKey, threshold int) []judge.Counts {
	return s.stable.Slices[key].Windows("", threshold, s.step, s.from, s.to)
}

// canaryWindows returns the counts of each warm pod.
func (s *sliceComparison) canaryWindows(key tally.SliceKey, threshold int) (pods [][]judge.Counts) {
	own := s.canary.Slices[key]
	for _, pod := range own.Pods() {
		windows := own.Windows(pod, threshold, s.step, s.from, s.to)
		clear(windows[:s.cold[pod]])
		pods = append(pods, windows)
	}
	return pods
}

// thresholds returns the tests of a slice. Endpoints differ in speed, so each has its own latency threshold.
func (s *sliceComparison) thresholds(key tally.SliceKey) []int {
	switch {
	case len(s.Refused) > 0:
		return []int{0, tally.Refused}
	case len(s.Bounds) == 0:
		return []int{0}
	}
	shared := commonThresholds(s.Thresholds(), s.canary, s.stable)
	for _, threshold := range shared {
		if s.usualShare(key, threshold) <= sliceTail {
			return []int{threshold}
		}
	}
	return shared[max(0, len(shared)-1):]
}

// usualShare returns the stable version's share of bad events in a slice.
func (s *sliceComparison) usualShare(key tally.SliceKey, threshold int) float64 {
	usual := s.past.SliceSum(key, threshold)
	if usual.Total < judge.MinTotal {
		usual = usual.Plus(judge.Sum(s.stableWindows(key, threshold)))
	}
	return usual.Bad / max(1, usual.Total)
}

// pastOf returns the input for the calibration of a test. A slice that was idle before the release has only
// the stable version's counts since.
func (s *sliceComparison) pastOf(f sliceFinding) (past judge.Past) {
	var pods [][]judge.Counts
	for _, pod := range s.past.Slices {
		if windows := pod[f.key].Windows("", f.threshold, s.step, 0, int(tally.SliceTime/s.step)); judge.Sum(windows).Total > 0 {
			pods = append(pods, windows)
		}
	}
	switch {
	case s.past.SliceSum(f.key, f.threshold).Total < judge.MinTotal:
		pods = [][]judge.Counts{s.stableWindows(f.key, f.threshold)}
	case len(pods) > 2 && !s.keepsNames:
		// The canary's worst pod cannot fail it, so a client of one stable pod must not excuse it.
		slices.SortStableFunc(pods, func(a, b []judge.Counts) int { return cmp.Compare(judge.Sum(b).Bad, judge.Sum(a).Bad) })
		pods = pods[1:]
	}
	for _, windows := range pods {
		past = append(past, slices.Collect(slices.Chunk(windows, 1)))
	}
	return past
}

// margin returns the tolerance of a slice, which is never below that of the total.
func (s *sliceComparison) margin(threshold int) judge.Margin {
	times := float64(sliceErrors)
	if s.Kind() == judge.Durations {
		times = sliceSlow
	}
	return judge.Margin{Relative: max(times, s.tolerated.Relative), Absolute: max(sliceMargin, s.tolerated.Absolute, s.maxRatio) + s.slowdownShare(threshold)}
}

// sliceRun holds the counts of consecutive windows.
type sliceRun struct {
	sides
	pods []judge.Counts
	// first is the index of the first window.
	first int
	// allowed is the number of bad events that the canary may have.
	allowed float64
}

func (r *sliceRun) restart(first int) {
	clear(r.pods)
	*r = sliceRun{pods: r.pods, first: first}
}

func (r *sliceRun) add(w *sliceRun, tolerated judge.Margin) {
	r.canary, r.stable = r.canary.Plus(w.canary), r.stable.Plus(w.stable)
	r.allowed += w.canary.Total * min(1, tolerated.Of(w.stable.Bad/w.stable.Total))
	for i, n := range w.pods {
		r.pods[i] = r.pods[i].Plus(n)
	}
}

// merged yields each merged window in which both versions have events, and the index of its last
// part. Most single windows of a small slice would lack the events of one version.
func (s *sliceComparison) merged(pods [][]judge.Counts, stable []judge.Counts) iter.Seq2[int, *sliceRun] {
	return func(yield func(int, *sliceRun) bool) {
		w := &sliceRun{pods: make([]judge.Counts, len(pods))}
		for k, n := range stable {
			if at := s.from + k; at < len(s.unfair) && s.unfair[at] {
				w.restart(k + 1)
				continue
			}
			w.stable = w.stable.Plus(n)
			for i, pod := range pods {
				w.pods[i], w.canary = w.pods[i].Plus(pod[k]), w.canary.Plus(pod[k])
			}
			if w.stable.Total < sliceEvents && time.Duration(k+1-w.first)*s.step < sliceWindow {
				continue
			}
			if w.canary.Total > 0 && w.stable.Total > 0 && !yield(k, w) {
				return
			}
			w.restart(k + 1)
		}
	}
}

// test completes f. A failure on several pods is final.
func (s *sliceComparison) test(f sliceFinding, alpha float64) sliceFinding {
	// At the usual share both margins are equal, and the absolute one needs half the events for a proof.
	tolerated := s.margin(f.threshold)
	absolute := judge.Margin{Relative: 1, Absolute: tolerated.Absolute + (tolerated.Relative-1)*s.usualShare(f.key, f.threshold)}
	c := judge.Comparison{Control: judge.Control{Tolerated: absolute, Window: s.step}, Alpha: alpha, Kind: s.Kind()}
	detector := judge.NewDetector(c, sliceSpread, func() judge.Past { return s.pastOf(f) })
	pods := s.canaryWindows(f.key, f.threshold)
	run := &sliceRun{pods: make([]judge.Counts, len(pods))}
	var before judge.Detection
	var unexcused sliceState
	provenAt, hasLasted, counts := 0, false, make([]judge.Counts, 2)
	for k, w := range s.merged(pods, s.stableWindows(f.key, f.threshold)) {
		f.seen.canary, f.seen.stable = f.seen.canary.Plus(w.canary), f.seen.stable.Plus(w.stable)
		counts[0], counts[1] = w.canary, w.stable
		now := detector.Add(judge.Pair{Canary: counts[:1], All: counts[:1], Stable: counts[1:], Pods: s.pods[k]})
		if run.add(w, tolerated); !now.IsRising && (run.canary.Bad <= run.allowed || before.IsRising) {
			run.restart(k + 1)
		}
		if !before.IsProven || !now.IsProven {
			provenAt, hasLasted = k, false
		}
		hasLasted = hasLasted || now.Lasted > before.Lasted && time.Duration(k-provenAt)*s.step >= sliceLasting
		before, f.state = now, s.stateOf(f, run, k, now.IsProven, hasLasted)
		unexcused = f.state
		if f.state, f.excusedFor = s.allowForSkew(f, run, k); f.state == sliceFailed {
			break
		}
	}
	if f.excusedFor > 0 && !s.canWait { // Only now, because a later window may have made version skew likely.
		f.state = unexcused
	}
	if f.state == sliceFailedOnePod && s.pods[len(s.pods)-1] > 1 {
		f.state = sliceProven // The second pod has had no event of this slice yet.
	}
	if f.state != sliceTolerated {
		f.seen, f.provenAfter = run.sides, time.Duration(s.from+provenAt+1)*s.step
	}
	return f
}

// stateOf returns the state of a test after window k.
func (s *sliceComparison) stateOf(f sliceFinding, run *sliceRun, k int, isProven, hasLasted bool) sliceState {
	const deviations = 3
	if run.canary.Bad < judge.MinBad || run.canary.Bad < run.allowed+deviations*math.Sqrt(run.allowed) {
		return sliceTolerated
	}
	if f.threshold == tally.Refused {
		if !s.canary.Slices[f.key].IsRouted {
			return sliceRemoved
		}
		isShort, isSure := s.servesLess(f.key, run, k)
		if !isShort {
			return sliceTolerated
		}
		isProven = isProven && isSure
	}
	rest := judge.Sum(withoutWorst(slices.Clone(run.pods)))
	expected := rest.Total * max(run.allowed, run.canary.Bad/2) / run.canary.Total
	switch {
	case rest.Bad < expected-2*math.Sqrt(expected):
		return sliceTolerated // A client or a node affects one pod.
	case !isProven:
		return sliceSuspected
	case !hasLasted:
		return sliceProven
	case s.By != nil, rest.Bad >= judge.MinBad && rest.Bad > expected:
		return sliceFailed
	case s.pods[k] <= 1:
		return sliceFailedOnePod
	}
	return sliceProven
}

// servesLess reports whether the canary has fewer successes in a run of refusals than its share of the other
// events implies. A bot that sticks to the canary only adds requests.
func (s *sliceComparison) servesLess(key tally.SliceKey, run *sliceRun, last int) (isShort, isSure bool) {
	const deviations = 3
	pods, stable := s.canaryWindows(key, 0), s.stableWindows(key, 0)
	canaryAll, stableAll := s.successWindows()
	var served, due, variance float64
	for k := run.first; k <= last; k++ {
		own, control := 0.0, stable[k].Total-stable[k].Bad
		for _, pod := range pods {
			own += pod[k].Total - pod[k].Bad
		}
		if others := stableAll[k] - control; others > 0 {
			ratio := (canaryAll[k] - own) / others
			served, due = served+own, due+ratio*control
			variance += ratio * (1 + ratio) * control * stableAll[k] / others
		}
	}
	excess := run.canary.Bad/run.canary.Total - run.stable.Bad/run.stable.Total
	return served < due*(1-excess/2), served < due-deviations*math.Sqrt(variance)
}

// successWindows returns each version's successes in all slices.
func (s *sliceComparison) successWindows() (canary, stable []float64) {
	of := func(version tally.Counted) []float64 {
		sums := make([]float64, s.to-s.from)
		for _, own := range version.Slices {
			for k, n := range own.Summed(0, s.step, s.from, s.to) {
				sums[k] += n.Total - n.Bad
			}
		}
		return sums
	}
	if s.canaryServed == nil {
		s.canaryServed, s.stableServed = of(s.canary), of(s.stable)
	}
	return s.canaryServed, s.stableServed
}

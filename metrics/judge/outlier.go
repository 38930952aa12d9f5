package judge

import (
	"cmp"
	"math"
	"slices"
)

// An outlier is a pod that does worse for a reason unrelated to its version, such as a slow node or a
// sticky client. Such problems come and go, so outliers are determined again in each window.

const (
	// podsPerOutlier limits outliers to a quarter of the canary pods, rounded up.
	podsPerOutlier = 4
	// recentEvents is the approximate number of events in a pod's moving counts. One window replaces at
	// most the fraction newestPart of them.
	recentEvents, newestPart = 2000, 0.25
	// An outlier must be this many standard deviations worse than the stable version and the other pods.
	aboveStable, aboveOthers = 3, 2
)

func maxOutliers(pods int) int { return (pods + podsPerOutlier - 1) / podsPerOutlier }

// isMild reports whether a pod-specific problem can explain a pod's bad events, given the number
// expected for the stable version. For latency, pass the counts at the highest threshold: a slow node
// moves many requests past the median, but few into the tail.
func (k Kind) isMild(pod Counts, expected float64) bool {
	share := 0.03
	if k == Durations {
		share = 0.05
	}
	const chance = 2 // In a small sample, one or two bad events are a large share.
	return pod.Bad <= expected+share*pod.Total+chance
}

// podStats holds a pod's exponentially decaying counts.
type podStats struct {
	// recent holds the counts per threshold, and expected the bad events predicted by the stable share.
	recent   []Counts
	expected []float64
	// excess is the largest difference between observed and expected bad events, in standard deviations.
	excess float64
}

func (s *podStats) add(pod, stable []Counts) {
	if !pod[0].countable() || !stable[0].countable() {
		return
	}
	kept := 1 - min(newestPart, pod[0].Total/recentEvents)
	s.excess = math.Inf(-1)
	for q, c := range pod {
		expected := c.Total * stable[q].Bad / stable[q].Total
		// The newest window counts only as far as chance cannot explain it. Otherwise the worst pod
		// would be whichever has just failed a request, and leaving it out would hide rare errors.
		excess := kept*(s.recent[q].Bad-s.expected[q]) + max(0, c.Bad-expected-2*math.Sqrt(expected)-1)
		s.recent[q] = Counts{Bad: kept * s.recent[q].Bad, Total: kept * s.recent[q].Total}.Plus(c)
		s.expected[q] = kept*s.expected[q] + expected
		s.excess = max(s.excess, excess/math.Sqrt(s.expected[q]+1))
	}
}

// podRanking ranks the canary's pods by how they have done recently.
type podRanking struct {
	kind  Kind
	stats []podStats
	// serving lists the pods of the latest window, worst first.
	serving []int
	// suspects lists the worst pods whose excess is mild enough to be pod-specific. outliers lists the
	// suspects that are clearly worse than the other pods.
	suspects, outliers []int
}

// add processes a window and updates the ranking.
func (r *podRanking) add(p Pair, c Control) {
	for len(r.stats) < len(p.Each) {
		r.stats = append(r.stats, podStats{recent: make([]Counts, len(p.Stable)), expected: make([]float64, len(p.Stable))})
	}
	r.serving, r.suspects, r.outliers = r.serving[:0], r.suspects[:0], r.outliers[:0]
	for pod, counts := range p.Each {
		if counts == nil {
			continue
		}
		if r.stats[pod].add(counts, p.Stable); r.stats[pod].recent[0].Total > 0 {
			r.serving = append(r.serving, pod)
		}
	}
	slices.SortFunc(r.serving, func(a, b int) int { return cmp.Compare(r.stats[b].excess, r.stats[a].excess) })
	for _, pod := range r.serving[:maxOutliers(len(r.serving))] {
		if s, last := r.stats[pod], len(p.Stable)-1; r.kind.isMild(s.recent[last], s.expected[last]) {
			r.suspects = append(r.suspects, pod)
		}
	}
	for _, pod := range r.suspects {
		if r.isOutlier(pod, c) {
			r.outliers = append(r.outliers, pod)
		}
	}
}

// isOutlier reports whether a pod is clearly worse than the stable version and than the pods that
// are not suspects.
func (r *podRanking) isOutlier(pod int, c Control) bool {
	if r.stats[pod].excess < aboveStable {
		return false
	}
	for q, own := range r.stats[pod].recent {
		all := own.Plus(r.others(q))
		part := own.Total / all.Total
		if own.Bad-part*all.Bad > aboveOthers*math.Sqrt(c.usual(q).grouping()*all.Bad*part*(1-part)) {
			return true
		}
	}
	return false
}

// others returns the recent counts of the pods that are not suspects.
func (r *podRanking) others(threshold int) (all Counts) {
	for _, pod := range r.serving {
		all = all.Plus(r.stats[pod].recent[threshold])
	}
	for _, pod := range r.suspects {
		all = all.minus(r.stats[pod].recent[threshold])
	}
	return all
}

// without returns the window without the given pods. It uses into as storage for the Canary field.
func (p Pair) without(pods []int, into []Counts) Pair {
	if len(pods) == 0 || p.Canary[0].Total == 0 { // p.Each may include pods that do not count as warm.
		return p
	}
	clear(into)
	for pod, counts := range p.Each {
		if slices.Contains(pods, pod) {
			continue
		}
		for q, c := range counts {
			into[q] = into[q].Plus(c)
		}
	}
	p.Canary, p.Pods = into, max(0, p.Pods-len(pods))
	return p
}

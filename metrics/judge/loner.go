package judge

import (
	"cmp"
	"math"
	"slices"
)

// A loner is a pod that is worse than its version for a reason of its own, such as a slow node or
// a client that sticks to it. Such trouble comes and goes, so loners are chosen anew in each window.

const (
	// podsPerLoner limits the loners to a quarter of the canary, rounded up.
	podsPerLoner = 4
	// recentEvents is about how many of a pod's latest events say how it is doing. However busy it
	// is, one window replaces at most newestPart of them.
	recentEvents, newestPart = 2000, 0.25
	// A loner is worse than the stable version, and than the other pods, by so many standard deviations.
	aboveStable, aboveOthers = 3, 2
)

// mostLoners among so many pods.
func mostLoners(pods int) int { return (pods + podsPerLoner - 1) / podsPerLoner }

// isMild reports whether a pod's own trouble can explain its bad events, given how many the stable
// version would have had. For durations, pass the counts of the slowest events: a slow node
// moves many requests past the median, but few past the slowest ones of other pods.
func (k Kind) isMild(pod Counts, expected float64) bool {
	share := 0.03
	if k == Durations {
		share = 0.05
	}
	const chance = 2 // Among few events, a bad one or two are a large share.
	return pod.Bad <= expected+share*pod.Total+chance
}

// form is how a pod has done recently. Older events fade.
type form struct {
	// recent are its events in each question, and expected the bad events that the stable version
	// would have had in its place.
	recent   []Counts
	expected []float64
	// excess is the largest difference between the two, in standard deviations.
	excess float64
}

func (f *form) add(pod, stable []Counts) {
	if !pod[0].countable() || !stable[0].countable() {
		return
	}
	kept := 1 - min(newestPart, pod[0].Total/recentEvents)
	f.excess = math.Inf(-1)
	for q, c := range pod {
		expected := c.Total * stable[q].Bad / stable[q].Total
		// The newest window counts only as far as chance cannot explain it. Otherwise the worst pod
		// would be whichever has just failed a request, and leaving it out would hide rare errors.
		excess := kept*(f.recent[q].Bad-f.expected[q]) + max(0, c.Bad-expected-2*math.Sqrt(expected)-1)
		f.recent[q] = Counts{Bad: kept * f.recent[q].Bad, Total: kept * f.recent[q].Total}.Plus(c)
		f.expected[q] = kept*f.expected[q] + expected
		f.excess = max(f.excess, excess/math.Sqrt(f.expected[q]+1))
	}
}

// lineup ranks the canary's pods by how they have done recently.
type lineup struct {
	kind  Kind
	forms []form
	// serving are the pods of the latest window, the worst first.
	serving []int
	// suspects are the worst of them that may have trouble of their own. loners are the suspects
	// that are clearly worse than the other pods.
	suspects, loners []int
}

// add a window.
func (l *lineup) add(p Pair, c Control) {
	for len(l.forms) < len(p.Each) {
		l.forms = append(l.forms, form{recent: make([]Counts, len(p.Stable)), expected: make([]float64, len(p.Stable))})
	}
	l.serving, l.suspects, l.loners = l.serving[:0], l.suspects[:0], l.loners[:0]
	for pod, counts := range p.Each {
		if counts == nil {
			continue
		}
		if l.forms[pod].add(counts, p.Stable); l.forms[pod].recent[0].Total > 0 {
			l.serving = append(l.serving, pod)
		}
	}
	slices.SortFunc(l.serving, func(a, b int) int { return cmp.Compare(l.forms[b].excess, l.forms[a].excess) })
	for _, pod := range l.serving[:mostLoners(len(l.serving))] {
		if f, last := l.forms[pod], len(p.Stable)-1; l.kind.isMild(f.recent[last], f.expected[last]) {
			l.suspects = append(l.suspects, pod)
		}
	}
	for _, pod := range l.suspects {
		if l.isLoner(pod, c) {
			l.loners = append(l.loners, pod)
		}
	}
}

// isLoner reports whether a pod is clearly worse than the stable version and than the pods that
// are not suspects.
func (l *lineup) isLoner(pod int, c Control) bool {
	if l.forms[pod].excess < aboveStable {
		return false
	}
	for q, own := range l.forms[pod].recent {
		all := own.Plus(l.others(q))
		part := own.Total / all.Total
		if own.Bad-part*all.Bad > aboveOthers*math.Sqrt(c.usual(q).grouping()*all.Bad*part*(1-part)) {
			return true
		}
	}
	return false
}

// others are the recent events of the pods that are not suspects.
func (l *lineup) others(question int) (all Counts) {
	for _, pod := range l.serving {
		all = all.Plus(l.forms[pod].recent[question])
	}
	for _, pod := range l.suspects {
		all = all.minus(l.forms[pod].recent[question])
	}
	return all
}

// without is the window as it would be without some pods. Its Canary is written into a slice.
func (p Pair) without(pods []int, into []Counts) Pair {
	if len(pods) == 0 || p.Canary[0].Total == 0 { // Each may have pods that do not count as warm.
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

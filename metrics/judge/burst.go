package judge

import (
	"slices"
	"time"
)

// Bursts describes the short times in which one stable pod failed far more than usual, as it may in
// a long garbage collection or after a lost connection. The zero value has seen none.
type Bursts struct {
	// Peak is the highest share of bad events in a burst.
	Peak float64
	// Windows of single pods. The bad ones were part of a burst.
	Windows Counts
}

// streak is a stretch of windows with too many bad events to be mild.
type streak struct {
	seen    Counts
	windows int
}

// add a window, and return the streak that it ends.
func (s *streak) add(c Counts, isHigh bool) (ended streak) {
	if isHigh {
		s.seen, s.windows = s.seen.Plus(c), s.windows+1
		return streak{}
	}
	ended, *s = *s, streak{}
	return ended
}

// burstWindows is the most windows of a length that a burst lasts. It is zero if the length is unknown.
func burstWindows(length time.Duration) int {
	if length <= 0 {
		return 0
	}
	return int((leastDuration - 1) / length)
}

// learn from a streak in the events of so many pods together.
func (b *Bursts) learn(s streak, pods, longest int) {
	if s.windows <= longest && s.seen.Bad >= endured {
		b.Peak = max(b.Peak, min(1, float64(pods)*s.seen.Bad/s.seen.Total))
		b.Windows.Bad += float64(s.windows)
	}
}

// isHigh reports whether the counts of the last question are far above a usual share.
func (k Kind) isHigh(c Counts, usual float64) bool {
	return c.countable() && !k.isMild(c, room*usual*c.Total)
}

// bursts of the pods in the last question.
func (p Past) bursts(kind Kind, longest int) (b Bursts) {
	last := len(p[0][0]) - 1
	usual := medianShare(slices.Collect(slices.Chunk(p.Sum(), spell)), last)
	for _, pod := range p {
		var s streak
		for _, window := range pod {
			if window[last].countable() {
				b.Windows.Total++
			}
			b.learn(s.add(window[last], kind.isHigh(window[last], usual)), 1, longest)
		}
	}
	return b
}

// burstFilter leaves out the bursts of canary pods, if stable pods have had such bursts. Their size
// says nothing about the version then. One that is longer, higher or more frequent still counts.
type burstFilter struct {
	// Bursts are those before the release and during it.
	Bursts
	kind    Kind
	control Control
	stable  streak
	pods    []streak
	// windows of single canary pods. The bad ones were left out.
	windows Counts
	// leftOut are the bad events in those windows.
	leftOut float64
}

// watch the stable version in a window. A few pods often have their first burst during the release.
func (f *burstFilter) watch(p Pair) {
	last, pods := len(p.Stable)-1, max(1, f.control.Pods)
	usual := f.control.usual(last).Share
	if f.kind.isHigh(p.All[last], usual) { // What hits both versions is not one pod's burst.
		f.stable = streak{}
		return
	}
	f.Windows.Total += float64(pods)
	f.learn(f.stable.add(p.Stable[last], f.kind.isHigh(p.Stable[last], usual)), pods, burstWindows(f.control.Window))
}

// apply returns a window without the events of the pods that have a burst.
func (f *burstFilter) apply(p Pair) Pair {
	f.pods = append(f.pods, make([]streak, max(0, len(p.Each)-len(f.pods)))...)
	last, longest := len(p.All)-1, burstWindows(f.control.Window)
	var bursting []int
	serving, high := 0, 0
	for pod, counts := range p.Each {
		if counts == nil || !counts[last].countable() {
			continue
		}
		serving++
		c, s := counts[last], &f.pods[pod]
		if s.add(c, f.kind.isHigh(c, f.control.usual(last).Share)); s.windows == 0 {
			continue
		}
		high++
		if f.Peak > 0 && s.windows <= longest && f.kind.isMild(c, 2*f.Peak*c.Total) {
			bursting = append(bursting, pod)
		}
	}
	f.windows.Total += float64(serving)
	if len(bursting) == 0 || high > mostLoners(serving) || f.windows.Bad >= f.allowance(longest) {
		return p
	}
	p.Canary, p.All, p.Each = slices.Clone(p.Canary), slices.Clone(p.All), slices.Clone(p.Each)
	for _, pod := range bursting {
		f.windows.Bad++
		f.leftOut += p.Each[pod][last].Bad
		for q, c := range p.Each[pod] {
			p.Canary[q], p.All[q] = p.Canary[q].less(c), p.All[q].less(c)
		}
		p.Each[pod] = make([]Counts, len(p.All))
	}
	return p
}

// allowance is how many windows may be left out: two of the longest bursts, and a few times as many
// as stable pods would have had.
func (f *burstFilter) allowance(longest int) float64 {
	return float64(2*longest) + room*f.windows.Total*f.Windows.Bad/f.Windows.Total
}

// less is minus without negative results. In a mesh, pods may report events before their callers do.
func (c Counts) less(other Counts) Counts {
	return Counts{Bad: max(0, c.Bad-other.Bad), Total: max(0, c.Total-other.Total)}
}

// InBursts is how many bad events of the canary do not count, because stable pods have such bursts, too.
func (i *Inquiry) InBursts() float64 { return i.bursts.leftOut }

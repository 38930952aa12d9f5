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
	// Count of them, and the Windows of single pods in which they were looked for.
	Count, Windows float64
}

// streak is a stretch of windows with too many bad events to be mild.
type streak struct {
	seen    Counts
	windows int
	// isShared says that it has hit the other version, too.
	isShared bool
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
	if s.windows <= longest && s.seen.Bad >= endured && !s.isShared {
		b.Peak = max(b.Peak, min(1, float64(pods)*s.seen.Bad/s.seen.Total))
		b.Count++
	}
}

// isHigh reports whether the counts of the last question are far above a usual share.
func (k Kind) isHigh(c Counts, usual float64) bool {
	return c.countable() && !k.isMild(c, room*usual*c.Total)
}

// bursts of the pods in the last question. If bad events mostly come in smaller groups, the largest
// group is one of those, and no burst.
func (p Past) bursts(kind Kind, longest int) (b Bursts) {
	last := len(p[0][0]) - 1
	usual := medianShare(slices.Collect(slices.Chunk(p.Sum(), spell)), last)
	var inSmall, inLarge float64
	for _, pod := range p {
		var s streak
		for _, window := range pod {
			if window[last].countable() {
				b.Windows++
			}
			ended := s.add(window[last], kind.isHigh(window[last], usual))
			if b.learn(ended, 1, longest); ended.seen.Bad < endured {
				inSmall += ended.seen.Bad
			} else {
				inLarge += ended.seen.Bad
			}
		}
	}
	if inSmall > inLarge {
		return Bursts{Windows: b.Windows}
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
	// canary counts the streaks of the canary's pods.
	canary Bursts
	// leftOut are the bad events that do not count, and latest the highest share among those of the
	// newest window.
	leftOut, latest float64
}

// watch the stable version in a window. A few pods often have their first burst during the release.
// Only their sum is known. Among many pods, what shows in the sum is not the burst of a single one.
func (f *burstFilter) watch(p Pair) {
	last, pods := len(p.Stable)-1, max(1, f.control.Pods)
	usual := f.control.usual(last).Share
	f.Windows += float64(pods)
	f.learn(f.stable.add(p.Stable[last], f.kind.isHigh(p.Stable[last], usual)), min(pods, fewestPods), burstWindows(f.control.Window))
	if f.stable.windows > 0 && f.kind.isHigh(p.All[last], usual) {
		f.stable.isShared = true
	}
}

// apply returns a window without the events of the pods that have a burst.
func (f *burstFilter) apply(p Pair) Pair {
	f.latest = 0
	bursting := f.bursting(p.Each)
	if len(bursting) == 0 {
		return p
	}
	p.Canary, p.All, p.Each = slices.Clone(p.Canary), slices.Clone(p.All), slices.Clone(p.Each)
	for _, pod := range bursting {
		last := p.Each[pod][len(p.All)-1]
		f.leftOut, f.latest = f.leftOut+last.Bad, max(f.latest, last.Bad/last.Total)
		for q, c := range p.Each[pod] {
			p.Canary[q], p.All[q] = p.Canary[q].minus(c), p.All[q].minus(c)
		}
		p.Each[pod] = make([]Counts, len(p.All))
	}
	return p
}

// bursting follows the pods in a window, and returns those that have a burst like the stable pods'.
func (f *burstFilter) bursting(each [][]Counts) (pods []int) {
	f.pods = append(f.pods, make([]streak, max(0, len(each)-len(f.pods)))...)
	serving, high := 0, 0
	for pod, counts := range each {
		last, s := len(counts)-1, &f.pods[pod]
		if last < 0 || !counts[last].countable() {
			continue
		}
		serving++
		c := counts[last]
		if s.add(c, f.kind.isHigh(c, f.control.usual(last).Share)); s.windows == 0 {
			continue
		}
		if high++; s.windows == 1 {
			f.canary.Count++
		}
		if f.Count > 0 && s.windows <= burstWindows(f.control.Window) && f.kind.isMild(c, 2*f.Peak*c.Total) {
			pods = append(pods, pod)
		}
	}
	f.canary.Windows += float64(serving)
	if len(pods) == 0 || high > mostLoners(serving) || f.canary.Count > room*(1+f.canary.Windows*f.Count/f.Windows) {
		return nil
	}
	return pods
}

// InBursts is how many bad events of the canary do not count, because stable pods have such bursts, too.
func (i *Inquiry) InBursts() float64 { return i.bursts.leftOut }

// Burst is the share of bad events of a pod whose burst has not ended yet, or else zero. It may be
// the beginning of a fault, so there is no Pass meanwhile.
func (i *Inquiry) Burst() float64 { return i.bursts.latest }

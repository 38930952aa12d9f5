package judge

import (
	"slices"
	"time"
)

// Bursts describes the short periods in which one stable pod failed far more than usual, for example
// during a long garbage collection or after a lost connection. The zero value means no bursts.
type Bursts struct {
	// Peak is the highest share of bad events in a burst.
	Peak float64
	// Count is the number of bursts, and Windows the number of observed windows, summed over the pods.
	Count, Windows float64
}

// streak is a sequence of windows with a very high share of bad events.
type streak struct {
	seen    Counts
	windows int
	// isShared is true if the other version was affected too.
	isShared bool
}

// add processes a window. If the window ends a streak, add returns that streak.
func (s *streak) add(c Counts, isHigh bool) (ended streak) {
	if isHigh {
		s.seen, s.windows = s.seen.Plus(c), s.windows+1
		return streak{}
	}
	ended, *s = *s, streak{}
	return ended
}

// burstWindows returns the maximum number of windows in a burst, or zero if the window length is unknown.
func burstWindows(length time.Duration) int {
	if length <= 0 {
		return 0
	}
	return int((minDeclineDuration - 1) / length)
}

// learn records s if it is a burst. The counts in s are summed over the given number of pods.
func (b *Bursts) learn(s streak, pods, longest int) {
	if s.windows <= longest && s.seen.Bad >= minCap && !s.isShared {
		b.Peak = max(b.Peak, min(1, float64(pods)*s.seen.Bad/s.seen.Total))
		b.Count++
	}
}

// isHigh reports whether c, the counts at the highest threshold, is far above the usual share.
func (k Kind) isHigh(c Counts, usual float64) bool {
	return c.countable() && !k.isMild(c, safetyFactor*usual*c.Total)
}

// bursts returns the pods' bursts at the highest threshold. If most bad events come in small clusters,
// the largest clusters are ordinary variation and do not count as bursts.
func (p Past) bursts(kind Kind, longest int) (b Bursts) {
	last := len(p[0][0]) - 1
	usual := medianShare(slices.Collect(slices.Chunk(p.Sum(), blockWindows)), last)
	var inSmall, inLarge float64
	for _, pod := range p {
		var s streak
		for _, window := range pod {
			if window[last].countable() {
				b.Windows++
			}
			ended := s.add(window[last], kind.isHigh(window[last], usual))
			if b.learn(ended, 1, longest); ended.seen.Bad < minCap {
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

// burstFilter excludes bursts of canary pods if stable pods have had similar bursts. Longer, higher or
// more frequent bursts still count.
type burstFilter struct {
	// Bursts describes the stable pods before and during the release.
	Bursts
	kind    Kind
	control Control
	stable  streak
	pods    []streak
	// canary counts the streaks of the canary's pods.
	canary Bursts
	// leftOut counts the excluded bad events. latest is the highest excluded share in the newest window.
	leftOut, latest float64
}

// watch learns from the stable counts of a window, because a small workload often has its first burst
// during the release. Only the sum over the stable pods is known, and with many pods a visible burst
// cannot come from a single pod, so the pod count is capped.
func (f *burstFilter) watch(p Pair) {
	last, pods := len(p.Stable)-1, max(1, f.control.Pods)
	usual := f.control.usual(last).Share
	f.Windows += float64(pods)
	f.learn(f.stable.add(p.Stable[last], f.kind.isHigh(p.Stable[last], usual)), min(pods, minPods), burstWindows(f.control.Window))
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

// bursting updates each pod's streak and returns the pods whose burst resembles those of the stable pods.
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
	if len(pods) == 0 || high > maxOutliers(serving) || f.canary.Count > safetyFactor*(1+f.canary.Windows*f.Count/f.Windows) {
		return nil
	}
	return pods
}

// InBursts returns the number of bad canary events that were excluded because stable pods have similar bursts.
func (e *Experiment) InBursts() float64 { return e.bursts.leftOut }

// Burst returns the share of bad events in a pod's ongoing burst, or zero. A burst may be the start of a
// fault, so the canary cannot pass until it ends.
func (e *Experiment) Burst() float64 { return e.bursts.latest }

package judge

import (
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/weir-dev/weir/metrics/internal/numeric"
)

// Past holds the stable pods' counts before a release, indexed by pod, window and threshold. A window is
// empty if the pod was not running.
type Past [][][]Counts

// minPods is the number of pods needed to estimate the variation between pods.
const minPods = 3

// Control describes the variation between stable pods before a release, so that a test does not
// attribute such variation to the new version. A test that assumed independent events would roll back
// half of all good releases.
type Control struct {
	// Tolerated is the margin of the metric.
	Tolerated Margin
	// Usual holds the baseline for each threshold. Thresholds without data are omitted.
	Usual []Usual
	// Habit is the highest log evidence against any stable pod when it is tested as a canary against the others
	// (an A/A test). Bursty pods soon look bad in such a test, so a canary must look worse to fail.
	Habit float64
	// Known is true if the variation could be estimated. Pods is the number of observed pods.
	Known bool
	Pods  int
	// Window is the window length. Bursts describes the bursts of individual pods.
	Window time.Duration
	Bursts Bursts
}

// Usual is the baseline of the stable pods at one threshold.
type Usual struct {
	// Share is the share of bad events.
	Share float64
	// Dispersion is the overdispersion factor. Log evidence is divided by it, so a cluster counts as one event.
	Dispersion float64
	// Lasting is the part of Dispersion due to persistent differences between pods. More events do not
	// average it out, so it does not delay a pass.
	Lasting float64
	// Times is the factor by which one pod's share may persistently exceed that of the others.
	Times float64
	// More is an additional absolute tolerance, as a share of all events.
	More float64
}

// grouping returns the part of the dispersion that averages out with more events.
func (u Usual) grouping() float64 { return u.Dispersion - u.Lasting }

// usual returns the baseline at a threshold, or a neutral default if it is unknown.
func (c Control) usual(threshold int) Usual {
	if threshold < len(c.Usual) {
		return c.Usual[threshold]
	}
	return Usual{Share: 1, Dispersion: 1}
}

// Margin returns the metric's tolerance at a threshold, increased to cover the variation of a single pod.
func (c Control) Margin(threshold int) Margin { return c.MarginOf(threshold, 1) }

// MarginOf is like Margin for the given number of canary pods, whose mean varies less than a single pod.
func (c Control) MarginOf(threshold, pods int) Margin {
	m, times := c.Tolerated, c.usual(threshold).Times
	if pods > 1 && times > 1 {
		others := 0.0
		if c.Pods > 0 {
			others = 1 / float64(c.Pods)
		}
		times = math.Pow(times, math.Sqrt((1/float64(pods)+others)/(1+others)))
	}
	m.Relative = max(m.Relative, times)
	m.Absolute += c.usual(threshold).More
	return m
}

// WithMore returns a copy of c with an additional absolute tolerance for each threshold.
func (c Control) WithMore(more []float64) Control {
	list := make([]Usual, max(len(more), len(c.Usual)))
	for threshold := range list {
		list[threshold] = c.usual(threshold)
		if threshold < len(more) {
			list[threshold].More = more[threshold]
		}
	}
	c.Usual = list
	return c
}

// outage reports whether the stable version is far worse than both its baseline and the error budget.
func (c Control) outage(stable []Counts) bool {
	for threshold, n := range stable {
		if n.IsUnusual(c.usual(threshold).Share) {
			return true
		}
	}
	return false
}

// asUsual returns the counts that the stable version would have without an outage.
func (c Control) asUsual(stable []Counts) []Counts {
	counts := make([]Counts, len(stable))
	for threshold, n := range stable {
		counts[threshold] = Counts{Bad: min(n.Bad, c.usual(threshold).Share*n.Total), Total: n.Total}
	}
	return counts
}

// IsUnusual reports whether c has far more bad events than the usual share predicts.
func (c Counts) IsUnusual(usual float64) bool { return c.Bad > 3+(3*usual+budget)*c.Total }

// maxPodRatio caps the factor by which one pod is expected to exceed the others. Without this cap and
// halfWay, a few dissimilar pods would make any canary acceptable.
const maxPodRatio = 30

// Calibration holds the parameters for computing a Control.
type Calibration struct {
	Tolerated Margin
	// Alpha bounds the probability that a good version fails.
	Alpha float64
	// Kind is the kind of metric.
	Kind Kind
	// Spread is the prior standard deviation of the pods' log shares. It matters if there are few pods.
	Spread float64
	// Window is the window length. If it is zero, no bursts are excluded.
	Window time.Duration
}

// Control estimates the variation between pods from their history.
func (by Calibration) Control(past Past) Control {
	c, past := by.withoutHabit(past)
	if c.Known {
		all := past.Sum()
		for _, pod := range past {
			c.Habit = max(c.Habit, c.evidenceAgainst(pod, all))
		}
	}
	return c
}

// withoutHabit is like Control, but leaves out Habit, which costs most. It also returns the input for Habit.
func (by Calibration) withoutHabit(past Past) (Control, Past) {
	c := Control{Tolerated: by.Tolerated, Window: by.Window}
	past = past.complete()
	if len(past) == 0 {
		return c, nil
	}
	if by.Kind != Events {
		past.dropOutages(by.Window)
		c.Bursts = past.bursts(by.Kind, burstWindows(by.Window))
		past.dropEpisodes(by.Kind)
		past.capPodOutages()
	}
	all := past.Sum()
	c.Pods = len(past)
	c.Known = c.Pods >= minPods || by.Spread > 0
	for threshold := range all[0] {
		share := sum(all, threshold).share()
		u := Usual{Share: share, Dispersion: 1}
		if n := past.noise(threshold); c.Known {
			u.Dispersion, u.Lasting, u.Times = n.dispersion, n.lasting, by.predictionBound(n.spread, len(past))
		}
		if by.Kind != Events && share > 0 {
			u.Times = min(u.Times, halfWay(share))
		}
		c.Usual = append(c.Usual, u)
	}
	return c, past
}

// halfWay returns the midpoint between share and 1, as a multiple of share.
func halfWay(share float64) float64 { return (1 + 1/share) / 2 }

// predictionBound returns the factor by which a new pod's share may persistently exceed that of the others. An
// estimate from few pods is unreliable, so it is pooled with the prior, which counts as four pods.
func (by Calibration) predictionBound(spread float64, pods int) float64 {
	const more = 4
	seen := float64(max(1, pods) - 1)
	pooled := math.Sqrt((more*by.Spread*by.Spread + seen*spread*spread) / (more + seen))
	switch {
	case by.Spread == 0:
		return predictionBound(spread, pods, by.Alpha)
	case pods <= minPods:
		const all = 100 // Treat the prior as an estimate from this many pods.
		return predictionBound(pooled, all, by.Alpha)
	}
	return min(predictionBound(pooled, pods+more, by.Alpha), predictionBound(spread, pods, by.Alpha))
}

// predictionBound returns the factor by which a new pod's share exceeds that of the others with probability
// alpha. It is the upper prediction bound for a log-normal sample of the given size and spread.
func predictionBound(spread float64, pods int, alpha float64) float64 {
	t := distuv.StudentsT{Sigma: 1, Nu: float64(pods - 1)}.Quantile(1 - alpha)
	return min(maxPodRatio, math.Exp(t*spread*math.Sqrt(1+1/float64(pods))))
}

// complete returns a copy of p in which all pods have the same windows and thresholds. Missing or
// invalid counts become zero, and pods without events are dropped.
func (p Past) complete() Past {
	windows, thresholds := 0, 0
	for _, pod := range p {
		windows = max(windows, len(pod))
		for _, counts := range pod {
			thresholds = max(thresholds, len(counts))
		}
	}
	var complete Past
	for _, pod := range p {
		events := false
		whole, counts := make([][]Counts, windows), make([]Counts, windows*thresholds)
		for i := range whole {
			whole[i], counts = counts[:thresholds], counts[thresholds:]
			if i >= len(pod) {
				continue
			}
			for threshold, c := range pod[i] {
				if c.countable() {
					whole[i][threshold], events = c, true
				}
			}
		}
		if events {
			complete = append(complete, whole)
		}
	}
	return complete
}

// dropOutages clears the windows in which most pods were far worse than usual, and the adjacent windows. An
// outage of a shared dependency is not variation between pods, even if it affects them unequally. The
// usual share is the lower quartile over time.
func (p Past) dropOutages(window time.Duration) {
	// A mild excess in several windows may be the ordinary clusters of a quiet service.
	const minOutageShare = 0.04
	var outages []int
	all := p[0]
	if len(p) > 1 {
		all = p.Sum()
	}
	for threshold := range all[0] {
		shares := sortedShares(slices.Collect(slices.Chunk(all, blockWindows)), threshold)
		if len(shares) < 4 { // Too few for a quartile.
			continue
		}
		usual := shares[len(shares)/4]
		isOutage := func(from, to int, minShare float64) bool {
			n := sum(all[from:to], threshold)
			return n.Bad > minShare*n.Total && n.IsUnusual(usual) && p.isWidespread(from, to, threshold, usual)
		}
		for i := range all {
			if from, to := neighborhood(all, i, window); isOutage(i, i+1, 0) || isOutage(from, to, minOutageShare) {
				outages = append(outages, i)
			}
		}
	}
	for _, i := range outages {
		for _, pod := range p {
			for _, near := range pod[max(0, i-1):min(len(pod), i+2)] {
				clear(near)
			}
		}
	}
}

// neighborhood returns the range of windows around window i that has enough events to show an outage.
func neighborhood(all [][]Counts, i int, window time.Duration) (from, to int) {
	const enough, reach = 100, 2 * time.Minute
	from, to = i, i+1
	for d := window; 0 < d && d <= reach && sum(all[from:to], 0).Total < enough; d += window {
		from, to = max(0, from-1), min(len(all), to+1)
	}
	return from, to
}

// isWidespread reports whether a range of windows is unusually bad even without its worst pod.
func (p Past) isWidespread(from, to, threshold int, usual float64) bool {
	var others, worst Counts
	for _, pod := range p {
		c := sum(pod[from:to], threshold)
		others = others.Plus(c)
		if c.Bad > worst.Bad {
			worst = c
		}
	}
	return len(p) == 1 || others.minus(worst).IsUnusual(usual)
}

const (
	// blockWindows is the number of windows that are summed to distinguish an outage from bursts. minCap is the
	// number of bad events per pod and block that is never capped.
	blockWindows, minCap = 20, 20.0
)

// capPodOutages caps the bad events of a pod that is far worse than both the other pods and any normal error
// ratio. Otherwise one pod's outage would make an equally bad canary acceptable.
func (p Past) capPodOutages() {
	for threshold := range p[0][0] {
		shares := make([]float64, len(p))
		for i, pod := range p {
			shares[i] = sum(pod, threshold).share()
		}
		most := 3*numeric.Median(shares) + coldMargin
		for _, pod := range p {
			for windows := range slices.Chunk(pod, blockWindows) {
				all := sum(windows, threshold)
				if limit := max(minCap, most*all.Total); all.Bad > limit {
					for _, window := range windows {
						window[threshold].Bad *= limit / all.Bad
					}
				}
			}
		}
	}
}

// sum returns the total counts at a threshold.
func sum(windows [][]Counts, threshold int) (all Counts) {
	for _, window := range windows {
		all = all.Plus(window[threshold])
	}
	return all
}

// Sum returns the counts per window, summed over the pods. All pods must have the same windows and thresholds.
func (p Past) Sum() [][]Counts {
	if len(p) == 0 {
		return nil
	}
	all, cells := make([][]Counts, len(p[0])), slices.Concat(p[0]...) // One allocation holds all rows.
	for i := range all {
		all[i], cells = slices.Clip(cells[:len(p[0][i])]), cells[len(p[0][i]):]
		for _, pod := range p[1:] {
			for threshold, c := range pod[i] {
				all[i][threshold] = all[i][threshold].Plus(c)
			}
		}
	}
	return all
}

// evidenceAgainst returns the highest log evidence against a pod when it is tested as a canary against the others.
func (c Control) evidenceAgainst(pod, all [][]Counts) float64 {
	t := newSequentialTest(c, len(c.Usual), 0, math.Inf(1))
	others := make([]Counts, len(c.Usual))
	for i, counts := range pod {
		for threshold, n := range counts {
			others[threshold] = all[i][threshold].minus(n)
		}
		t.add(counts, others)
	}
	return t.largest
}

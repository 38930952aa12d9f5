package judge

import "math"

// worseThanMargin holds the alternatives for a failing canary, as multiples of the share at the margin.
// More or larger alternatives would not speed up detection.
var worseThanMargin = spaced(1.25, 60, 8) //nolint:gochecknoglobals // a table that nothing writes

const (
	// minWindows is the number of windows that must contribute to a failure. A problem between two
	// scrapes is a single incident, however many requests it fails.
	minWindows = 2
	// mixtureCost is the approximate log evidence lost by averaging over alternatives.
	mixtureCost = 3
)

// maxWindowGain returns the most log evidence that one window may add, given the evidence required to fail.
func maxWindowGain(required float64) float64 { return min(required, (required+mixtureCost)/minWindows) }

// maxCount is the largest plausible count in one window. Larger counts come from a broken counter and
// would destroy the precision of the sums.
const maxCount = 1e12

// countable reports whether c is non-empty and plausible.
func (c Counts) countable() bool {
	return c.Total > 0 && c.Bad >= 0 && max(c.Bad, c.Total) <= maxCount
}

// gains stores each alternative's log-likelihood ratio for one window in into, and returns it. The null
// hypothesis is that the canary is exactly at the margin.
//
// Let q be the canary's expected fraction of the window's bad events at the margin, and q' the fraction
// under the alternative. The ratio
//
//	(q'/q)^canary.Bad * ((1-q')/(1-q))^stable.Bad * exp(-Absolute * canary.Total * (q'/q - 1))
//
// has an expectation of at most 1 if the canary is not on the alternative's side of the margin. This is
// true for any stable share, even a changing one, because 1+x <= exp(x) and the other terms cancel.
func (m Margin) gains(alternatives []alternative, canary, stable Counts, into []float64) []float64 {
	expected := m.Relative * canary.Total
	if expected == 0 || !canary.countable() || !stable.countable() {
		clear(into)
		return into
	}
	for i, a := range alternatives {
		scale := (expected + stable.Total) / (a.odds*expected + stable.Total)
		into[i] = -m.Absolute * canary.Total * (a.odds*scale - 1)
		if canary.Bad > 0 {
			into[i] += canary.Bad * a.log
		}
		if bad := canary.Bad + stable.Bad; bad > 0 {
			into[i] += bad * math.Log(scale)
		}
	}
	return into
}

const (
	// outageTimes is the factor by which a shared outage may affect one pod more than the others.
	outageTimes = 3
	// outagePart is the fraction of the evidence that a window can change during an outage.
	outagePart = 0.1
)

// during returns the wider margin that applies during an outage of the stable version. Pods depend on
// the broken component to different degrees, regardless of their version.
func (m Margin) during(stable Counts) Margin {
	m.Relative = max(m.Relative, min(outageTimes, halfWay(stable.Bad/stable.Total)))
	return m
}

// dampedGain returns the effective log gain if only outagePart of the evidence is multiplied by exp(gain).
func dampedGain(gain float64) float64 {
	if gain > 100 { // Avoid overflow.
		return gain + math.Log(outagePart)
	}
	return math.Log1p(outagePart * math.Expm1(gain))
}

// sequentialTest accumulates evidence that a canary is worse than a margin. It averages the likelihood ratios of
// all thresholds, which preserves the error bound.
type sequentialTest struct {
	control    Control
	thresholds []thresholdState
	gains      []float64
	// required is the log evidence needed for a failure, and most is the limit per window.
	required, most float64
	// extraMargin is an additional absolute tolerance, as a share of all events.
	extraMargin float64
	// windows counts the windows since the canary's first event.
	windows int64
	// pods is the number of canary pods in the next window.
	pods int
	// outage is true if the stable version had an outage in the newest window.
	outage bool
	// bad counts the canary's bad events. largest is the highest log evidence since bad reached MinBad.
	bad, largest float64
}

// thresholdState is the state of a sequentialTest at one threshold.
type thresholdState struct {
	*changeDetector
	margin     Margin
	dispersion float64
}

// newSequentialTest returns a test of whether a canary exceeds the tolerance of c by more than extraMargin.
func newSequentialTest(c Control, thresholds int, extraMargin, required float64) *sequentialTest {
	t := &sequentialTest{control: c, extraMargin: extraMargin, pods: -1, gains: make([]float64, len(worseThanMargin)), required: required, most: maxWindowGain(required)}
	for i := range thresholds {
		t.thresholds = append(t.thresholds, thresholdState{changeDetector: newChangeDetector(worseThanMargin), dispersion: c.usual(i).Dispersion})
	}
	t.setPods(0)
	return t
}

// setPods sets the number of canary pods in the next windows.
func (t *sequentialTest) setPods(pods int) {
	if pods == t.pods {
		return
	}
	t.pods = pods
	for i := range t.thresholds {
		t.thresholds[i].margin = t.control.MarginOf(i, pods)
	}
}

// add processes the next window. It ignores the windows just before and after an outage of the stable version,
// because pods are scraped at different times and the canary's part of the outage may fall there.
func (t *sequentialTest) add(canary, stable []Counts) {
	if t.windows == 0 && canary[0].Total == 0 {
		return
	}
	t.windows++
	after, outage := t.outage, t.control.outage(stable)
	t.outage = outage
	bad := 0.0
	for i, q := range t.thresholds {
		margin := q.margin
		margin.Absolute += t.extraMargin
		if outage {
			margin = margin.during(stable[i])
		}
		gains := margin.gains(worseThanMargin, canary[i], stable[i], t.gains)
		for j, gain := range gains {
			gain /= q.dispersion
			if outage {
				gain = dampedGain(gain)
			}
			gains[j] = min(gain, t.most)
		}
		switch {
		case outage && !after:
			q.forget()
		case after && !outage:
			clear(gains)
		}
		q.add(t.windows, gains)
		bad = max(bad, canary[i].Bad)
	}
	t.bad += bad
	if bad > 0 && t.bad >= MinBad { // Only bad events increase the evidence.
		t.largest = max(t.largest, t.log())
	}
}

// hasFailed reports whether the evidence has ever been enough for a failure.
func (t *sequentialTest) hasFailed() bool { return t.largest >= t.required }

// log returns the current log evidence.
func (t *sequentialTest) log() float64 {
	sum := 0.0
	for _, threshold := range t.thresholds {
		sum += threshold.evidence()
	}
	return math.Log(sum / float64(len(t.thresholds)))
}

// worst returns the index of the threshold with the strongest evidence.
func (t *sequentialTest) worst() int {
	worst := 0
	for k, threshold := range t.thresholds {
		if threshold.evidence() > t.thresholds[worst].evidence() {
			worst = k
		}
	}
	return worst
}

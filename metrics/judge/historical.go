package judge

import (
	"cmp"
	"math"
	"time"
)

const (
	// minDeclineDuration is how long a canary must be worse than the stable version's history in order to
	// fail. Without a concurrent control, a shorter burst cannot be attributed to the version.
	minDeclineDuration = 90 * time.Second
	// longestBurst is the duration at which a burst counts as an outage instead of tolerable noise.
	longestBurst = 3 * time.Minute
	// Recovery is how long a canary must be healthy before a proven decline is over.
	Recovery = 2 * time.Minute
	// declineEvidence is the log evidence (odds of about 3) at which a decline is reported.
	declineEvidence = 1
)

// Drift returns the factor by which a metric of the same version may worsen within an hour or two.
func (k Kind) Drift() float64 {
	if k == Errors || k == Levels {
		return 1.6
	}
	return 2
}

// Decline describes a canary that does worse than the stable version did while it had the traffic.
type Decline struct {
	// Question is the index of the threshold at which the canary does worst.
	Question int
	// Canary holds the counts since the decline began, and Before the stable version's historical counts.
	Canary, Before Counts
	// Tolerated is the highest acceptable share of bad events.
	Tolerated float64
	// IsProven is true if the decline is statistically significant.
	IsProven bool
}

// Excess returns the canary's share of bad events minus the historical share.
func (d Decline) Excess() float64 { return d.Canary.Bad/d.Canary.Total - d.Before.Bad/d.Before.Total }

// clearer returns the decline that is proven, or else the larger one. a may be nil.
func clearer(a, b *Decline) *Decline {
	if a == nil || b.IsProven && !a.IsProven || b.IsProven == a.IsProven && b.Excess() > a.Excess() {
		return b
	}
	return a
}

// historicalTest compares a canary that has all traffic with the stable version's history.
type historicalTest struct {
	comparison Comparison
	window     time.Duration
	thresholds []thresholdHistory
	// stable holds synthetic counts that replace the stable version's counts in each window.
	stable []Counts
	// failure is the decline that failed the canary. proven is the latest significant decline, seen
	// sinceProven windows ago. suspected is a decline that may be due to chance.
	failure, proven, suspected *Decline
	sinceProven                int
	// load is the number of events in the window of a typical event of the past.
	load float64
	// errors covers all steps.
	errors errorRun
}

// thresholdHistory holds the stable version's history at one threshold, and the canary's deviation from it.
type thresholdHistory struct {
	// seen holds the historical counts without outages and bursts. share is the highest share of bad
	// events that the stable version could plausibly have now.
	seen  Counts
	share float64
	// groups is the typical size of a cluster of bad events.
	groups float64
	// peak is the highest share in any burst, and burst is the length of the longest burst, in windows.
	peak  float64
	burst int
	// mild tracks the warm pods. severe tracks all pods against a much higher share.
	mild, severe cusum
}

// newHistoricalTest builds the test from the summed windows of all stable pods. It returns nil if they have too
// few events.
func newHistoricalTest(c Comparison, rows [][]Counts, window time.Duration) *historicalTest {
	past := Past{rows}.complete()
	if len(past) == 0 {
		return nil
	}
	if c.Kind != Events {
		past.dropOutages(window)
	}
	b := &historicalTest{comparison: c, window: window, thresholds: make([]thresholdHistory, c.Questions)}
	for q := range b.thresholds {
		e := &b.thresholds[q]
		if e.seen = sum(past[0], q); e.seen.Total < MinTotal {
			return nil
		}
		e.groups = max(c.usual(q).Dispersion, fluctuation(past[0], q))
		e.share = e.highest(c.Kind)
		e.learnBursts(rows, q, b.tolerated(q, c.Pods), b.windows(longestBurst))
		const many = 1e9 // A huge total adds no sampling error.
		b.stable = append(b.stable, Counts{Bad: e.share * many, Total: many})
	}
	for _, row := range past[0] {
		b.load += row[0].Total * row[0].Total / b.thresholds[0].seen.Total
	}
	return b
}

// fluctuation returns the variance of bad events between windows, relative to that of independent events.
func fluctuation(rows [][]Counts, threshold int) float64 {
	all, squares, windows := sum(rows, threshold), 0.0, 0.0
	for _, row := range rows {
		if c := row[threshold]; c.Total > 0 && all.Bad > 0 {
			expected := c.Total * all.Bad / all.Total
			squares += (c.Bad - expected) * (c.Bad - expected) / expected
			windows++
		}
	}
	return squares / max(1, windows)
}

// highest returns the highest plausible current share of the stable version, given drift or sampling error.
func (e *thresholdHistory) highest(kind Kind) float64 {
	share := e.seen.Bad / e.seen.Total
	drifted := kind.Drift() * share
	if kind == Events {
		return max(drifted, e.upperBound())
	}
	drifted /= 1 + (kind.Drift()-1)*share // The odds drift, so the share stays below 1.
	return max(drifted, min(1, e.upperBound()))
}

// upperBound returns the historical share plus its sampling error.
func (e *thresholdHistory) upperBound() float64 {
	return (e.seen.Bad + 2*math.Sqrt(e.groups*e.seen.Bad) + 2*e.groups) / e.seen.Total
}

// learnBursts records the height and length of the stable version's bursts, ignoring outages.
func (e *thresholdHistory) learnBursts(rows [][]Counts, threshold int, tolerated float64, outage int) {
	var r, strongest cusum
	end := func() {
		if strongest.evidence >= recoveryEvidence && strongest.lasted < outage {
			e.peak, e.burst = max(e.peak, strongest.seen.share()), max(e.burst, strongest.lasted)
		}
		strongest = cusum{}
	}
	for _, row := range rows {
		r.add(row[threshold], tolerated, e.groups)
		switch {
		case r.evidence == 0:
			end()
		case r.evidence > strongest.evidence:
			strongest = r
		}
	}
	end()
}

// windows converts d to a number of windows, rounding up.
func (b *historicalTest) windows(d time.Duration) int { return int((d + b.window - 1) / b.window) }

// tolerated returns the highest acceptable share at a threshold for the given number of pods.
func (b *historicalTest) tolerated(threshold, pods int) float64 {
	c, share := b.comparison, b.thresholds[threshold].share
	margin := c.MarginOf(threshold, pods)
	// Maximum drift and maximum variation between pods are unlikely to coincide.
	margin.Relative = max(c.Tolerated.Relative, margin.Relative/c.Kind.Drift())
	tolerated := margin.Of(share)
	if c.Kind != Events {
		tolerated = min(tolerated, (1+share)/2)
	}
	return tolerated
}

func (b *historicalTest) add(p Pair) {
	if !p.All[0].countable() {
		return
	}
	required, most := -math.Log(b.comparison.Alpha), p.coldAllowance(true)
	var suspected, proven, failure *Decline
	for q := range b.thresholds {
		e, tolerated := &b.thresholds[q], b.tolerated(q, p.Pods)
		// With over twice the traffic of the past, any version has more slow requests.
		if b.comparison.Kind == Durations && p.All[0].Total > 2*b.load {
			tolerated = min(2*tolerated, (1+e.share)/2)
		}
		e.mild.add(p.Canary[q], tolerated, e.groups)
		if b.comparison.ColdToo {
			e.severe.add(p.All[q], tolerated+most+2*e.peak, e.groups)
		}
		note := func(r *cusum, windows int) {
			if !r.shows(declineEvidence, 1) {
				return
			}
			d := &Decline{Question: q, Canary: r.seen, Before: e.seen, Tolerated: tolerated}
			// The stable version of a quiet service must show an outage before that ends.
			d.IsProven = r.shows(required, 1) || r.isAbove(e.upperBound(), e.groups)
			if suspected = clearer(suspected, d); r.shows(required, 1) {
				proven = clearer(proven, d)
			}
			if r.shows(required, max(windows, minWindows)) {
				failure = clearer(failure, d)
			}
		}
		note(&e.severe, minWindows)
		if e.mild.seen.share() > safetyFactor*e.peak {
			note(&e.mild, b.windows(minDeclineDuration))
		} else { // The stable version had similar bursts, so wait longer.
			note(&e.mild, max(b.windows(longestBurst), safetyFactor*e.burst))
		}
	}
	if b.sinceProven++; proven != nil || b.sinceProven >= b.windows(Recovery) {
		b.proven, b.sinceProven = proven, 0
	}
	b.suspected, b.failure = suspected, cmp.Or(failure, b.failure)
	if b.comparison.sumsErrors() {
		b.judgeErrors(errorWindow{canary: p.Canary[0], pods: p.Pods})
	}
}

// Recall sets the historical data for AddAlone and Pair.Load, and reports whether it is sufficient. rows holds the
// summed counts of all stable pods, in windows of the given length.
func (e *Experiment) Recall(rows [][]Counts, window time.Duration) bool {
	if e.historical = newHistoricalTest(e.comparison, rows, window); e.historical == nil {
		return false
	}
	for q, live := range e.warm.thresholds { // Carry over the evidence against the canary.
		e.historical.thresholds[q].mild.evidence = min(max(0, math.Log(live.evidence())), -math.Log(e.comparison.Alpha)/2)
	}
	for _, w := range e.split {
		e.historical.addErrors(w)
	}
	return true
}

// AddAlone adds a window in which the stable version had too little traffic for a comparison. The canary
// is compared with the data passed to Recall, and p.Stable is ignored.
func (e *Experiment) AddAlone(p Pair) {
	check := e.outlierCheck
	if e.bursts.latest = 0; p.Pods > 1 { // The historical test already allows for the bursts of a single-pod canary.
		p = e.bursts.apply(p)
	}
	p.Stable = e.historical.stable
	check.podRanking.add(p, e.comparison.Control)
	p = p.without(check.outliers, check.buffer)
	e.historical.add(p)
	p.Stable, e.step.past = make([]Counts, len(p.Stable)), e.historical.stable
	e.step.add(p, e.step.past)
}

// Before returns the historical counts at a threshold that AddAlone compares the canary with.
func (e *Experiment) Before(threshold int) Counts {
	if e.historical == nil {
		return Counts{}
	}
	return e.historical.thresholds[threshold].seen
}

// Decline returns the current or recently ended decline, or nil. The decline may not be significant.
func (e *Experiment) Decline() *Decline {
	if e.historical == nil {
		return nil
	}
	if e.historical.proven != nil || e.historical.failure != nil { // After a failure, report only proven declines.
		return e.historical.proven
	}
	return e.historical.suspected
}

// FatalDecline returns the latest decline that failed the canary, or nil.
func (e *Experiment) FatalDecline() *Decline {
	if e.historical == nil {
		return nil
	}
	return e.historical.failure
}

package judge

import (
	"math"
	"time"
)

const (
	// leastDuration is how long a canary has to be worse than the stable version was. There is
	// nobody to show that a shorter burst would have hit any version.
	leastDuration = 90 * time.Second
	// longestBurst is what an outage lasts at least. It is no noise to be tolerated.
	longestBurst = 3 * time.Minute
	// Recovery is how long a canary has to do well until a proven decline is over.
	Recovery = 2 * time.Minute
	// suspicion is the evidence that makes a run a decline: odds of about 3.
	suspicion = 1
	// coldGross takes the place of gross while most pods are cold.
	coldGross = 0.15
)

// Drift is how many times as bad a version may do as it did an hour or two earlier.
func (k Kind) Drift() float64 {
	switch k {
	case Errors, Levels:
		return 1.6
	default:
		return 2
	}
}

// Decline says that a canary does worse than the stable version did while it had the traffic.
type Decline struct {
	// Question in which it does worst.
	Question int
	// Canary are its events since that began, and Before those of the stable version.
	Canary, Before Counts
	// Tolerated is the highest share that would be no decline.
	Tolerated float64
	// IsProven says that it is no chance.
	IsProven bool
}

// Excess is by how much the canary's share is higher.
func (d Decline) Excess() float64 { return d.Canary.Bad/d.Canary.Total - d.Before.Bad/d.Before.Total }

// before compares a canary that is alone with what the stable version did earlier.
type before struct {
	comparison Comparison
	window     time.Duration
	questions  []expectation
	// stable stands in for the stable version's counts in a window.
	stable []Counts
	// failure is the decline that has failed the canary, and proven the latest one with enough
	// evidence, calm windows ago. suspected may be chance.
	failure, proven, suspected *Decline
	calm                       int
}

// expectation is what the stable version did in one question, and how the canary compares.
type expectation struct {
	// seen are its events, without outages and bursts. share is the highest that it could have now.
	seen  Counts
	share float64
	// groups is the size of the groups in which bad events came.
	groups float64
	// peak is the highest share in a burst, and burst the most windows that one lasted.
	peak  float64
	burst int
	// mild is the run of the warm pods, and gross that of all pods at a much higher share.
	mild, gross run
}

// newBefore learns from the windows of all stable pods together. It returns nil if they have too
// few events.
func newBefore(c Comparison, rows [][]Counts, window time.Duration) *before {
	calm := Past{rows}.complete()
	if len(calm) == 0 {
		return nil
	}
	if c.Kind != Events {
		calm.calm()
	}
	b := &before{comparison: c, window: window, questions: make([]expectation, c.Questions)}
	for q := range b.questions {
		e := &b.questions[q]
		if e.seen = sum(calm[0], q); e.seen.Total < MinTotal {
			return nil
		}
		e.groups = max(c.usual(q).Dispersion, fluctuation(calm[0], q))
		e.share = e.highest(c.Kind)
		e.learnBursts(rows, q, b.tolerated(q, c.Pods), b.windows(longestBurst))
		const many = 1e9 // The stand-in adds no chance of its own.
		b.stable = append(b.stable, Counts{Bad: e.share * many, Total: many})
	}
	return b
}

// fluctuation is the variance of the bad events from window to window, as a multiple of that of
// independent events.
func fluctuation(rows [][]Counts, question int) float64 {
	all, squares, windows := sum(rows, question), 0.0, 0.0
	for _, row := range rows {
		if c := row[question]; c.Total > 0 && all.Bad > 0 {
			expected := c.Total * all.Bad / all.Total
			squares += (c.Bad - expected) * (c.Bad - expected) / expected
			windows++
		}
	}
	return squares / max(1, windows)
}

// highest share that the stable version could have now: by drift, or because few events say little.
func (e *expectation) highest(kind Kind) float64 {
	share := e.seen.Bad / e.seen.Total
	drifted := kind.Drift() * share
	if kind != Events {
		drifted /= 1 + (kind.Drift()-1)*share // The odds drift, so the share stays below 1.
	}
	return max(drifted, (e.seen.Bad+2*math.Sqrt(e.groups*e.seen.Bad)+2*e.groups)/e.seen.Total)
}

// learnBursts finds the runs of the stable version that were shorter than an outage.
func (e *expectation) learnBursts(rows [][]Counts, question int, tolerated float64, outage int) {
	var r, strongest run
	end := func() {
		if strongest.evidence >= stopped && strongest.lasted < outage {
			e.peak, e.burst = max(e.peak, strongest.share()), max(e.burst, strongest.lasted)
		}
		strongest = run{}
	}
	for _, row := range rows {
		switch r.add(row[question], tolerated, e.groups); {
		case r.evidence == 0:
			end()
		case r.evidence > strongest.evidence:
			strongest = r
		}
	}
	end()
}

// windows is how many make up a time.
func (b *before) windows(d time.Duration) int { return int((d + b.window - 1) / b.window) }

// tolerated is the highest share of so many pods in a question.
func (b *before) tolerated(question, pods int) float64 {
	c, share := b.comparison, b.questions[question].share
	margin := c.marginOf(question, pods)
	// The widest drift and the worst pods hardly come together.
	margin.Relative = max(c.Tolerated.Relative, margin.Relative/c.Kind.Drift())
	tolerated := margin.Of(share)
	if c.Kind != Events {
		tolerated = min(tolerated, (1+share)/2)
	}
	return tolerated
}

// add a window.
func (b *before) add(p Pair) {
	if !p.All[0].countable() {
		return
	}
	required, most := -math.Log(b.comparison.Alpha), gross
	if 2*p.Canary[0].Total < p.All[0].Total {
		most = coldGross
	}
	if b.calm++; b.calm >= b.windows(Recovery) {
		b.proven = nil
	}
	b.suspected = nil
	for q := range b.questions {
		e, tolerated := &b.questions[q], b.tolerated(q, p.Pods)
		e.mild.add(p.Canary[q], tolerated, e.groups)
		if b.comparison.ColdToo {
			e.gross.add(p.All[q], tolerated+most+2*e.peak, e.groups)
		}
		note := func(r *run, windows int) {
			if !r.shows(suspicion, 1) {
				return
			}
			d := &Decline{Question: q, Canary: r.seen, Before: e.seen, Tolerated: tolerated}
			if b.suspected != nil && b.suspected.Excess() >= d.Excess() {
				d = b.suspected
			}
			if b.suspected = d; r.shows(required, 1) {
				b.proven, b.calm, d.IsProven = d, 0, true
			}
			if r.shows(required, max(windows, fewestWindows)) {
				b.failure = d
			}
		}
		note(&e.gross, fewestWindows)
		if e.mild.share() > room*e.peak {
			note(&e.mild, b.windows(leastDuration))
		} else { // It may be a burst, as the stable version had them.
			note(&e.mild, max(b.windows(longestBurst), room*e.burst))
		}
	}
}

// Recall gives the inquiry what the stable version did while it had traffic, in windows of a
// length and for all its pods together. It reports whether that is enough for AddAlone.
func (i *Inquiry) Recall(rows [][]Counts, window time.Duration) bool {
	if i.before = newBefore(i.comparison, rows, window); i.before == nil {
		return false
	}
	for q, live := range i.warm.questions { // What spoke against the canary so far still does.
		i.before.questions[q].mild.evidence = min(max(0, math.Log(live.evidence())), -math.Log(i.comparison.Alpha)/2)
	}
	return true
}

// AddAlone adds a window in which the stable version had too little traffic for a comparison. The
// canary is compared with what Recall has given, and p.Stable is ignored.
func (i *Inquiry) AddAlone(p Pair) {
	a := i.appeal
	if i.bursts.latest = 0; p.Pods > 1 { // The bursts of an only pod are those of the version, which before allows for.
		p = i.bursts.apply(p)
	}
	p.Stable = i.before.stable
	a.lineup.add(p, i.comparison.Control)
	p = p.without(a.loners, a.buffer)
	i.before.add(p)
	i.step.add(p)
}

// Before is what the stable version did in a question, as far as a canary that is alone is compared
// with it.
func (i *Inquiry) Before(question int) Counts { return i.before.questions[question].seen }

// Decline returns the one that goes on or has only just stopped, or else nil. It may be chance.
func (i *Inquiry) Decline() *Decline {
	if i.before == nil {
		return nil
	}
	if i.before.proven != nil || i.before.failure != nil { // After a failure, a suspicion is no news.
		return i.before.proven
	}
	return i.before.suspected
}

// FatalDecline returns the latest one that has failed the canary, or else nil.
func (i *Inquiry) FatalDecline() *Decline {
	if i.before == nil {
		return nil
	}
	return i.before.failure
}

package tally

import (
	"context"
	"math"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// pastTime is how long before a release the stable pods are looked at, to know by how
	// much pods differ that run the same version.
	pastTime = time.Hour
)

// Past is what some of the stable pods did in the hour before a release.
type Past struct {
	Pods []string
	// rows are the windows of those with events, and rate how many events a second all of
	// them had since the first one.
	Rows judge.Past
	Rate float64
	// Sum has the windows of all pods together.
	Sum [][]judge.Counts
	// interval between two scrapes, zero when it is not known.
	Interval time.Duration
	// controls by what metrics may differ in that count the same.
	controls map[judge.Calibration]judge.Control
}

// PastReading of what pods did before a release. Where that is much, it takes several looks.
type PastReading struct {
	Pods      []string
	histories []*History
	// until is up to when all has been read.
	until time.Time
}

// ReadOn reads on to the start of the release. An error leaves what was read until then.
func (r *PastReading) ReadOn(ctx context.Context, ask CounterQuery, start time.Time) error {
	return read(ctx, ask, r.Pods, r.until, start, func(c counters, end time.Time) {
		for i, pod := range r.Pods {
			r.histories[i].add(c.of(pod))
		}
		r.until = end
	})
}

// Past is what has been read.
func (r *PastReading) Past(questions int, start time.Time) *Past {
	p := &Past{Pods: r.Pods, controls: map[judge.Calibration]judge.Control{}}
	var gaps []time.Duration
	for _, h := range r.histories {
		if gap := h.fresh().Interval; gap > 0 {
			gaps = append(gaps, gap)
		}
	}
	p.Interval = median(gaps)
	step, first, events := StepFor(p.Interval), start, 0.0
	for _, h := range r.histories {
		c := h.counted()
		if _, total := c.Of(0).Since(h.start); total > 0 {
			events += total
			first = Earlier(first, c.Of(0).Windows[0].End.Add(-judge.WindowStep))
			p.Rows = append(p.Rows, Spread(c.Warm, questions, step, int64(pastTime/step)+1))
		}
	}
	if p.Sum = p.Rows.Sum(); events > 0 {
		p.Rate = events / start.Sub(first).Seconds()
	}
	return p
}

// Control is what the pods have shown of how much pods differ.
func (p *Past) Control(by judge.Calibration) judge.Control {
	c, ok := p.controls[by]
	if !ok {
		c = by.Control(p.Rows)
		p.controls[by] = c
	}
	return c
}

// StepFor is the step between windows for scrapes so far apart: as many windows as
// it takes for each pod to have been scraped.
func StepFor(interval time.Duration) time.Duration {
	steps := math.Ceil(float64(interval) / float64(judge.WindowStep) * 0.99) // They are not quite even.
	return time.Duration(max(1, steps)) * judge.WindowStep
}

// Spread gives the counts of each question in windows of a step, those without events
// among them.
func Spread(windows []judge.Windows, questions int, step time.Duration, number int64) [][]judge.Counts {
	rows := make([][]judge.Counts, max(number, 0))
	cells := make([]judge.Counts, len(rows)*questions)
	for i := range rows {
		rows[i] = cells[i*questions : (i+1)*questions]
	}
	for question, w := range windows {
		for _, window := range w.Windows {
			// The k-th ends at start + k steps and holds that moment.
			if k := int64((window.End.Sub(w.Start) - 1) / step); k < number {
				c := &rows[k][question]
				*c = c.Plus(judge.Counts{Bad: window.Bad, Total: window.Total})
			}
		}
	}
	return rows
}

// NewPastReading of what pods did before a release that began at start.
func NewPastReading(pods []string, start time.Time, warmUp time.Duration) *PastReading {
	start = start.Add(-pastTime)
	r := &PastReading{Pods: pods, until: start.Add(-Lookback)}
	for range pods {
		r.histories = append(r.histories, newOlderHistory(start, warmUp))
	}
	return r
}

package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/tally"
)

// canaryCounts holds the canary's counts, and the source from which the stable version's are read.
type canaryCounts struct {
	tally.Counted
	source metrics.Source
}

func (e *Evidence) canary() (canaryCounts, error) {
	return get(e, "canary", func(ctx context.Context) (c canaryCounts, err error) {
		c.source = e.jointSource()
		c.Counted, err = e.count(ctx, c.source, e.measure, e.request.Canary(e.measure), time.Time{})
		return c, err
	})
}

// Canary returns the canary's counts since the release began.
func (e *Evidence) Canary() (tally.Counted, error) {
	canary, err := e.canary()
	return canary.Counted, err
}

// Stable returns the stable version's counts since the release began. ok is false if that version does not run.
func (e *Evidence) Stable() (stable tally.Counted, ok bool, err error) {
	if len(e.request.Stable(e.measure).Names) == 0 || e.request.IsReplaced() {
		return tally.Counted{}, false, nil
	}
	canary, err := e.canary()
	if err != nil {
		return tally.Counted{}, false, err
	}
	source, heard := canary.source, canary.Newest // The function would move all of canary to the heap.
	stable, err = get(e, "stable", func(ctx context.Context) (tally.Counted, error) {
		return e.count(ctx, source, e.measure, e.request.Stable(e.measure), heard)
	})
	return stable, err == nil, err
}

// Scrapes returns the successful scrapes of the pods whose counts Canary or Stable returns.
func (e *Evidence) Scrapes(of tally.Version) (tally.Counted, error) {
	return get(e, [2]any{"scrapes", of}, func(ctx context.Context) (tally.Counted, error) {
		if of == tally.Stable {
			return e.count(ctx, e.source, tally.Measure{PerTime: true}, e.request.Stable(e.measure), time.Time{})
		}
		sel := e.request.Canary(e.measure)
		up, err := e.count(ctx, e.source, tally.Measure{PerTime: true}, sel, time.Time{})
		c, entry := lock[counts](e, keyOf(e.measure, sel))
		defer entry.mutex.Unlock()
		if c.history != nil { // Pods without counters had no events up to their newest scrape.
			c.history.Heard = tally.Later(c.history.Heard, up.Newest)
		}
		return up, err
	})
}

// counts is the state of one version's counts.
type counts struct {
	history *tally.History
	// lacksValues is true if it has forgotten label values, which some checks need.
	lacksValues bool
}

// count updates the cached history, or starts a new one, and returns its counts. heard is the time of the newest
// sample that the source is known to have for other owners.
func (e *Evidence) count(ctx context.Context, source metrics.Source, m tally.Measure, sel tally.VersionSelector, heard time.Time) (tally.Counted, error) {
	r := &e.request
	c, entry := lock[counts](e, keyOf(m, sel))
	defer entry.mutex.Unlock()
	if c.history == nil || r.Now.Before(c.history.Until) || c.lacksValues && r.Extent != ErrorsOnly {
		*c = counts{history: sel.History(r.Start, r.WarmUp)}
		c.history.MaxAge = e.reader.feed.maxAge
	}
	c.history.Heard = tally.Later(c.history.Heard, heard)
	if len(m.Bounds) > 0 && e.reader.skips(c.history.IsRecent(sel.Names, r.Now)) {
		return c.history.Counted(), nil
	}
	query := m.Query(source, sel)
	query.BeforePart = func() error {
		if c.lacksValues = r.Extent == ErrorsOnly; c.lacksValues {
			c.history.ForgetValues()
		}
		return e.charge(entry, c.history.Size(), leastExtent(m, sel))
	}
	counted, err := c.history.Count(ctx, query, sel.Names, r.Now)
	_ = query.BeforePart() // The counts are valid even if they are not kept.
	if len(m.Bounds) == 0 && errors.Is(err, allowance.ErrBusy) {
		e.shed()
	}
	return counted, err
}

// pastCounts is the state of the counts from before a release.
type pastCounts struct {
	// past is nil until it has been read.
	past *tally.Past
	// reading tracks an unfinished read.
	reading *tally.PastReading
}

// Past returns the counts of some stable pods before the release. Their samples are read only once.
func (e *Evidence) Past() (*tally.Past, error) {
	return get(e, "past", func(ctx context.Context) (*tally.Past, error) {
		sel := e.request.Past(e.measure)
		return e.readPast(ctx, e.measure, sel, tally.Some(sel.Names, e.request.sampleSize(e.measure, sel, MaxPastPods)))
	})
}

// WorkloadPast is like Past for all pods that the workload had, including deleted ones. It has no slices.
func (e *Evidence) WorkloadPast() (*tally.Past, error) {
	return get(e, "workload past", func(ctx context.Context) (*tally.Past, error) {
		r, m := &e.request, e.measure
		pods, err := e.findPods(ctx, cmp.Or(r.UpdatedAfter, r.PastEnd()), time.Hour)
		if err != nil {
			return nil, err
		}
		if len(pods) > maxAllPods {
			return nil, &metrics.Error{Failure: metrics.AnswerTooLarge, Message: fmt.Sprintf("the workload had more than %d pods", maxAllPods)}
		}
		sel := r.Selector(m, tally.Stable)
		sel.Names, sel.Chosen, m.Slicing = pods, true, tally.Slicing{}
		return e.readPast(ctx, m, sel, sel.Names)
	})
}

func (e *Evidence) readPast(ctx context.Context, m tally.Measure, sel tally.VersionSelector, pods []string) (*tally.Past, error) {
	c, entry := lock[pastCounts](e, keyOf(m, sel))
	defer entry.mutex.Unlock()
	end := cmp.Or(e.request.UpdatedAfter, e.request.PastEnd())
	if c.past != nil && slices.Equal(c.past.Pods, pods) {
		return c.past, nil
	}
	if c.reading == nil || !slices.Equal(c.reading.Pods, pods) {
		c.reading = tally.NewPastReading(pods, end, e.request.WarmUp)
	}
	query := m.Query(e.source, sel)
	query.BeforePart = func() error { return e.charge(entry, c.reading.Size(), leastExtent(m, sel)) }
	if err := c.reading.ReadOn(ctx, query, end); err != nil {
		return nil, err
	}
	p := c.reading.Past(m.Thresholds(), end)
	if p.Compact(); c.past != nil && p.Active < c.past.Active {
		p = new(*c.past) // Replacement pods have no samples from before the release.
		p.Pods = pods
	}
	c.past, c.reading = p, nil
	_ = e.charge(entry, p.Size(), leastExtent(m, sel))
	return p, nil
}

// OfUsers returns the measure with what the stable pods' counters showed just before the release. They are read once.
// See [tally.Measure.OfUsers].
func (e *Evidence) OfUsers() (tally.Measure, error) {
	r, m, list := &e.request, e.measure, e.request.Probes
	if m.By != nil || m.PerTime {
		list = nil
	}
	if len(list) == 0 && len(m.Slicing.Labels) == 0 {
		return m, nil
	}
	return get(e, "users", func(ctx context.Context) (tally.Measure, error) {
		sel := r.Selector(m, tally.Stable)
		cached, entry := lock[*tally.Measure](e, keyOf(m, sel))
		defer entry.mutex.Unlock()
		if *cached == nil {
			wide, from := m, r.PastEnd().Add(-BoundsRange)
			wide.Total = probes.Include(m.Total)
			recent, err := readSome(ctx, r, sel, func(owners metrics.Owners) ([]metrics.Series, error) {
				if all, err := wide.Totals(ctx, e.source, owners, from, r.PastEnd()); !tally.TooLarge(err) || errors.Is(err, allowance.ErrSplit) || wide.Key() == m.Key() {
					return all, err
				}
				return m.Totals(ctx, e.source, owners, from, r.PastEnd()) // The selector also leaves out many other series.
			})
			if err != nil {
				return m, err
			}
			*cached = new(m.OfUsers(list, recent))
		}
		return **cached, nil
	})
}

package tally

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// pastTime is the period before a release from which the variation between stable pods is estimated.
	pastTime = time.Hour
	// LatestTime is the period that shows how a version did last. It grows until it has LatestEvents.
	LatestTime, LatestEvents = 2 * time.Minute, 100
)

// Past holds the counts of a subset of the stable pods in the hour before a release.
type Past struct {
	Pods []string
	// Rows holds the windows of the pods that had events. Rate is their combined events per second since
	// the first event. Rows is nil after Compact.
	Rows judge.Past
	Rate float64
	// userShare is the share of the events that were certainly not probes.
	userShare float64
	// Sum holds the windows summed over all pods.
	Sum [][]judge.Counts
	// Refusals counts the latest events, of which the refused ones are bad.
	Refusals judge.Counts
	// Answers holds the requests of a Ratio in each pastPeriod, oldest first. WarmAnswers holds those of warm pods.
	Answers, WarmAnswers []Answers
	// LastAnswers holds those of the last two scrapes.
	LastAnswers Answers
	// Latest holds the users' last requests, of cold pods too. It is empty if there are several thresholds.
	Latest []judge.Window
	// skipped is the time at the start that Answers leaves out, up to and including the first scrape with an event.
	skipped time.Duration
	// Slices holds the slices of each pod.
	Slices    []map[SliceKey]Slice
	sliceSums map[sliceTest]judge.Counts
	// Interval is the scrape interval, or zero if unknown.
	Interval time.Duration
	// Active is the number of pods that had events.
	Active int
	// Pairs sums, over the pods and windows, the ordered pairs of events. Events sums the events.
	Pairs, Events float64
	// packed takes the place of Rows after Compact.
	packed []packedRows
	// controls caches the results of Control. Metrics with the same Measure may have different calibrations.
	controls map[judge.Calibration]judge.Control
}

// PastReading is a resumable read of a Past. A large read may take several evaluations.
type PastReading struct {
	Pods      []string
	histories []*History
	chunks    chunks
	// until is the time up to which samples have been read.
	until time.Time
}

// ReadOn continues reading up to the start of the release. Progress is kept on error.
func (r *PastReading) ReadOn(ctx context.Context, query CounterQuery, start time.Time) error {
	return r.chunks.read(ctx, query, r.Pods, r.until, start, func(c counters, end time.Time) {
		for i, pod := range r.Pods {
			r.histories[i].add(c.of(pod))
			r.histories[i].pack()
		}
		r.until = end
	})
}

// Size estimates the bytes that r holds.
func (r *PastReading) Size() (bytes int64) {
	for _, h := range r.histories {
		bytes += h.Size()
	}
	return bytes
}

// Past returns the counts read so far.
func (r *PastReading) Past(thresholds int, start time.Time) *Past {
	p := &Past{Pods: r.Pods, controls: map[judge.Calibration]judge.Control{}, sliceSums: map[sliceTest]judge.Counts{}}
	var gaps []time.Duration
	for _, h := range r.histories {
		if gap := h.fresh.Interval; gap > 0 {
			gaps = append(gaps, gap)
		}
	}
	p.Interval = numeric.Median(gaps)
	step, first, events, users := StepFor(p.Interval), start, 0.0, 0.0
	var pods []Counted
	for _, h := range r.histories {
		c := h.Counted()
		pods = append(pods, c)
		p.addSlices(c.Slices, thresholds)
		for _, w := range c.Refusals {
			refused, total := w.Since(h.start)
			p.Refusals = p.Refusals.Plus(judge.Counts{Bad: refused, Total: total})
		}
		if _, total := c.Of(0).Since(h.start); total > 0 {
			events, users = events+total, users+c.Users(h.start)
			first = Earlier(first, c.Of(0).Windows[0].End.Add(-judge.WindowStep))
			p.Rows = append(p.Rows, Spread(c.Warm, thresholds, step, int64(pastTime/step)+1))
		}
	}
	p.skipped = pastTime - max(0, start.Sub(first)-judge.WindowStep).Truncate(step)
	for _, c := range pods {
		p.Answers = byPeriod(p.Answers, func(from, to time.Duration) Answers { return c.Answers(max(from, p.skipped), max(to, p.skipped)) })
		p.WarmAnswers = byPeriod(p.WarmAnswers, c.WarmAnswers)
		p.LastAnswers = p.LastAnswers.Plus(c.Answers(pastTime-2*step, pastTime))
	}
	if thresholds == 1 {
		p.Latest = latestWindows(pods)
	}
	p.Active = len(p.Rows)
	for _, row := range slices.Concat(p.Rows...) {
		p.Pairs, p.Events = p.Pairs+row[0].Total*(row[0].Total-1), p.Events+row[0].Total
	}
	if p.Sum = p.Rows.Sum(); events > 0 {
		p.Rate, p.userShare = events/start.Sub(first).Seconds(), users/events
	}
	return p
}

// latestWindows computes Past.Latest.
func latestWindows(pods []Counted) []judge.Window {
	var all judge.Windows
	for _, c := range pods {
		all = all.Merge(c.WithoutProbes(judge.Errors).Of(0))
	}
	windows := slices.DeleteFunc(all.Windows, func(w judge.Window) bool { return w.Total == 0 && w.Bad == 0 })

	events := 0.0
	for k, w := range slices.Backward(windows) {
		if events >= LatestEvents && windows[len(windows)-1].End.Sub(w.End) >= LatestTime {
			return slices.Clone(windows[k+1:])
		}
		events += w.Total
	}

	return slices.Clone(windows)
}

// Counts returns the counts at a threshold, summed over all pods and windows.
func (p *Past) Counts(threshold int) (n judge.Counts) {
	for _, row := range p.Sum {
		n = n.Plus(row[threshold])
	}
	return n
}

// Control returns the estimated variation between the pods.
func (p *Past) Control(by judge.Calibration) judge.Control {
	c, ok := p.controls[by]
	if !ok {
		c = by.Control(p.rows())
		p.controls[by] = c
	}
	return c
}

// packedRows holds a pod's total events, and its bad events at each threshold.
type packedRows struct {
	total packedEvents
	bad   []packedEvents
}

// Compact packs Rows, which are most of a Past, and which Control needs only once for each calibration.
func (p *Past) Compact() {
	for _, rows := range p.Rows {
		column := func(count func(row []judge.Counts) float64) packedEvents {
			l := eventLog{pending: make(events, 0, len(rows))}
			for k, row := range rows {
				l.pending = append(l.pending, event{int32(k), count(row)})
			}
			return slices.Clone(l.seal())
		}
		pod := packedRows{total: column(func(row []judge.Counts) float64 { return row[0].Total })}
		for threshold := range rows[0] {
			pod.bad = append(pod.bad, column(func(row []judge.Counts) float64 { return row[threshold].Bad }))
		}
		p.packed = append(p.packed, pod)
	}
	p.Rows = nil
}

// rows returns Rows, even after Compact.
func (p *Past) rows() judge.Past {
	all := slices.Clone(p.Rows)
	for _, pod := range p.packed {
		total, rows := pod.total.unpack(), Spread(nil, len(pod.bad), 0, int64(len(p.Sum)))
		for threshold, bad := range pod.bad {
			for e := range bad.all {
				rows[e.window][threshold] = judge.Counts{Bad: e.count, Total: total[e.window].count}
			}
		}
		all = append(all, rows)
	}
	return all
}

// Size estimates the bytes that a compact Past holds.
func (p *Past) Size() int64 {
	const rowBytes, logBytes, windowBytes = 100, 80, 40
	bytes := rowBytes*(len(p.Sum)+len(p.sliceSums)) + windowBytes*len(p.Latest)
	for _, pod := range p.packed {
		bytes += len(pod.total) * (1 + len(pod.bad))
	}
	for _, pod := range p.Slices {
		for _, s := range pod {
			for _, e := range s.events {
				bytes += logBytes + cap(e)
			}
		}
	}
	return int64(bytes)
}

// StepFor returns the smallest multiple of judge.WindowStep that covers a scrape interval.
func StepFor(interval time.Duration) time.Duration {
	steps := math.Ceil(float64(interval) / float64(judge.WindowStep) * 0.99) // Allow for jitter.
	return time.Duration(max(1, steps)) * judge.WindowStep
}

// Spread regroups the counts of each threshold into windows of length step, including empty windows.
func Spread(windows []judge.Windows, thresholds int, step time.Duration, number int64) [][]judge.Counts {
	rows := make([][]judge.Counts, max(number, 0))
	cells := make([]judge.Counts, len(rows)*thresholds)
	for i := range rows {
		rows[i] = cells[i*thresholds : (i+1)*thresholds]
	}
	for threshold, w := range windows {
		for _, window := range w.Windows {
			// A window includes its end time.
			if k := int64((window.End.Sub(w.Start) - 1) / step); k < number {
				c := &rows[k][threshold]
				*c = c.Plus(judge.Counts{Bad: window.Bad, Total: window.Total})
			}
		}
	}
	return rows
}

// NewPastReading returns a PastReading for a release that began at start.
func NewPastReading(pods []string, start time.Time, warmUp time.Duration) *PastReading {
	start = start.Add(-pastTime)
	r := &PastReading{Pods: pods, until: start.Add(-Lookback)}
	for range pods {
		r.histories = append(r.histories, newOlderHistory(start, warmUp))
	}
	return r
}

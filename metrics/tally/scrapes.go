package tally

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/numeric"
	"github.com/weir-dev/weir/metrics/judge"
)

const (
	// Lookback is how far before the start to search for a counter's initial value.
	Lookback = 5 * time.Minute
	// A sample is stale if it is older than both minStale and staleScrapes scrape intervals.
	minStale     = 30 * time.Second
	staleScrapes = 3
	// Grace is how long to wait for the first samples after an exposure before reporting missing data.
	Grace = 2 * time.Minute
)

// succeeded filters "up" series to the samples of successful scrapes.
func succeeded(up []metrics.Series) []metrics.Series {
	var series []metrics.Series
	for _, s := range up {
		s.Samples = slices.DeleteFunc(slices.Clone(s.Samples), func(sample metrics.Sample) bool { return sample.Value != 1 })
		if len(s.Samples) > 0 {
			series = append(series, s)
		}
	}
	return series
}

// Newest returns the time of the newest sample.
func Newest(series []metrics.Series) time.Time {
	last := time.Time{}
	for _, s := range series {
		for _, sample := range s.Samples {
			last = Later(last, sample.Time)
		}
	}
	return last
}

// Oldest returns the time of the oldest sample, or zero if there is none.
func Oldest(series []metrics.Series) time.Time {
	var first time.Time
	for _, s := range series {
		if len(s.Samples) > 0 {
			first = Earlier(first, s.Samples[0].Time)
		}
	}

	return first
}

// During returns s with only its samples in the interval (from, to].
func During(s metrics.Series, from, to time.Time) metrics.Series {
	after := func(t time.Time) int {
		return sort.Search(len(s.Samples), func(k int) bool { return s.Samples[k].Time.After(t) })
	}
	s.Samples = s.Samples[:after(to)]
	s.Samples = s.Samples[after(from):]
	return s
}

// IntervalOf returns the median interval between the latest samples, or zero if it is unknown.
func IntervalOf(series []metrics.Series) time.Duration {
	var gaps []time.Duration
	for _, s := range series {
		var t target
		t.see(s.Samples)
		gaps = append(gaps, t.gaps()...)
	}
	return numeric.Median(gaps)
}

// MaxAge returns the age at which a sample is stale. It allows for a few missed scrapes.
func MaxAge(interval time.Duration) time.Duration {
	if interval == 0 {
		return Grace
	}
	return max(minStale, staleScrapes*interval)
}

// Target identifies a scrape target. Two jobs that scrape the same address are separate targets, because
// their series begin at different times. The pod distinguishes series without job and instance labels.
type Target struct{ job, instance, pod string }

// ScrapedFrom returns the target of a series.
func ScrapedFrom(s metrics.Series) Target {
	return Target{job: s.Labels["job"], instance: s.Labels["instance"], pod: s.Labels["pod"]}
}

// FirstScrapes returns the time of each target's first sample at or after start. A series that appears
// later must have started from zero, because the target did not export it before.
func FirstScrapes(series []metrics.Series, start time.Time) map[Target]time.Time {
	first := map[Target]time.Time{}
	for _, s := range series {
		from := ScrapedFrom(s)
		// Samples are sorted by time.
		if i := slices.IndexFunc(s.Samples, func(sample metrics.Sample) bool { return !sample.Time.Before(start) }); i >= 0 {
			first[from] = Earlier(first[from], s.Samples[i].Time)
		}
	}
	return first
}

// Earlier returns the earlier of two times, ignoring a zero time.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Life is the period from an owner's first sample to its newest sample.
type Life struct {
	born, seen time.Time
	// served counts the events since the process started.
	served float64
}

// Born returns the time of the first sample.
func (l Life) Born() time.Time { return l.born }

// Serving returns the number of warm owners that ran between from and to, and whether any cold owner did.
func (c Counted) Serving(from, to time.Time, warmUp time.Duration) (warm int, cold bool) {
	for _, life := range c.Lives {
		switch {
		case life.born.After(to) || life.seen.Before(from):
		case warmUp > 0 && to.Sub(life.born) <= warmUp:
			cold = true
		default:
			warm++
		}
	}
	return warm, cold
}

// Span returns the mean time that the running owners' windows after since cover. For each owner, that is a whole
// number of scrape intervals.
func (c Counted) Span(since time.Time) time.Duration {
	since = since.Add(-since.Sub(c.Of(0).Start) % judge.WindowStep) // A window counts as a whole.
	scrapes, owners := 0.0, 0.0
	for _, life := range c.Lives {
		if c.Newest.Sub(life.seen) < 2*c.Interval {
			scrapes += max(0, math.Ceil(float64(life.seen.Sub(since))/float64(c.Interval)))
			owners++
		}
	}
	return time.Duration(scrapes / max(1, owners) * float64(c.Interval))
}

// HasBirth reports whether an owner had its first sample between two times.
func (c Counted) HasBirth(from, to time.Time) bool {
	for _, life := range c.Lives {
		if !life.born.Before(from) && life.born.Before(to) {
			return true
		}
	}
	return false
}

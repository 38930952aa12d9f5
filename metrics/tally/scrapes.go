package tally

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
)

const (
	// Lookback is how long before the start a counter may have had its last
	// sample, from which counting begins.
	Lookback = 5 * time.Minute
	// minStale is how old the newest sample may be at least; staleScrapes how
	// many scrapes may be missed where they are further apart.
	minStale     = 30 * time.Second
	staleScrapes = 3
	// Grace is how long after an exposure the first samples may take to come,
	// before they are missing.
	Grace = 2 * time.Minute
)

// succeeded are the scrapes that brought something: up is 1 for these.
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

// Newest is the time of the newest sample.
func Newest(series []metrics.Series) time.Time {
	last := time.Time{}
	for _, s := range series {
		for _, sample := range s.Samples {
			if sample.Time.After(last) {
				last = sample.Time
			}
		}
	}
	return last
}

// intervalOf is the usual time between the last samples of series, zero when it
// is not known yet.
func intervalOf(series []metrics.Series) time.Duration {
	var gaps []time.Duration
	for _, s := range series {
		gaps = append(gaps, (&tracked{}).gapsWith(s.Samples)...)
	}
	return median(gaps)
}

// MaxAge is how old the newest sample may be: a few scrapes may be missed.
func MaxAge(interval time.Duration) time.Duration {
	if interval == 0 {
		return Grace
	}
	return max(minStale, staleScrapes*interval)
}

// Target is what was scraped. Prometheus names it on each series. Two jobs that scrape
// one address are two targets: the series of each begin when that job does. The pod is
// there for series that lack these labels.
type Target struct{ job, instance, pod string }

// ScrapedFrom is the target of a series.
func ScrapedFrom(s metrics.Series) Target {
	return Target{job: s.Labels["job"], instance: s.Labels["instance"], pod: s.Labels["pod"]}
}

// FirstScrapes are the times of the first sample of each target that is not before
// start. A series that begins later began at zero, as its target was there and did not
// have it.
func FirstScrapes(series []metrics.Series, start time.Time) map[Target]time.Time {
	first := map[Target]time.Time{}
	for _, s := range series {
		from := ScrapedFrom(s)
		for _, sample := range s.Samples {
			if sample.Time.Before(start) {
				continue
			}
			if at, ok := first[from]; !ok || sample.Time.Before(at) {
				first[from] = sample.Time
			}
			break // The others are later.
		}
	}
	return first
}

// Earlier gives the earlier of two times, of which a zero one is none.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Later gives the later of two times, of which a zero one is none.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Life of an owner is from its first sample to its newest one.
type Life struct{ born, seen time.Time }

// Serving between two times were so many warm owners, and perhaps cold ones.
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

// HasBirth reports whether an owner had its first sample between two times.
func (c Counted) HasBirth(from, to time.Time) bool {
	for _, life := range c.Lives {
		if !life.born.Before(from) && life.born.Before(to) {
			return true
		}
	}
	return false
}

// median of durations, zero of none.
func median(list []time.Duration) time.Duration {
	if len(list) == 0 {
		return 0
	}
	slices.Sort(list)
	return list[len(list)/2]
}

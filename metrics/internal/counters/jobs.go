package counters

import (
	"time"

	"github.com/weir-dev/weir/metrics"
)

// Jobs estimates how many jobs some pods have finished, from their counters at a few points in time. Any counter of
// the application may be the one, unless the template names the work, so the busiest one counts.
func (c *Config) Jobs(read metrics.PodCounters) float64 {
	// What a pod has counted by its first scrape belongs to its start, or to an earlier period.
	firstScrapes := map[string]time.Time{}
	for _, s := range read.Scrapes {
		if len(s.Samples) > 0 {
			firstScrapes[s.Owner] = s.Samples[0].Time
		}
	}

	events := map[Counter]float64{}
	for _, s := range read.Counters {
		for _, counter := range c.countersOf(s.Labels) {
			if c.mayCountJobs(counter) {
				events[counter] += increaseAfter(s.Samples, firstScrapes[s.Owner])
			}
		}
	}

	jobs := 0.0
	for _, n := range events {
		jobs = max(jobs, n)
	}

	return jobs
}

func (c *Config) mayCountJobs(counter Counter) bool {
	if len(c.Work) > 0 {
		return counter.Kind == Work
	}

	return counter.Kind != Trouble && !counter.isPlatform
}

// increaseAfter returns how much a counter has grown after a time. It was zero before its first sample.
func increaseAfter(samples []metrics.Sample, after time.Time) float64 {
	sum, last := 0.0, 0.0
	for _, s := range samples {
		if s.Value < last {
			last = 0 // The process has restarted.
		}
		if s.Time.After(after) {
			sum += s.Value - last
		}
		last = s.Value
	}

	return sum
}

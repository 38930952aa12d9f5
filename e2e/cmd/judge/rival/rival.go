// Package rival reimplements the canary analysis of other controllers for comparison with Weir. An
// ambiguous rule is interpreted in the other controller's favor.
package rival

import (
	"math"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// Judge is a controller's rule for passing or rolling back a canary.
type Judge interface {
	Name() string
	// Begin starts a session for a release with the given number of metrics.
	Begin(metrics int) Session
}

// Session judges one release.
type Session interface {
	// Evaluate takes the time since the start and the latest scrape of each metric. It is called after
	// every scrape until it returns Rollback or the release ends.
	Evaluate(at time.Duration, metrics []synthetic.Scrape) Verdict
}

// Verdict is the result of an evaluation.
type Verdict int

const (
	// Undecided waits for more data.
	Undecided Verdict = iota
	// Rollback ends the release.
	Rollback
	// Pass ends the step.
	Pass
)

// minute aggregates scrapes into one point of a range query with a one-minute step.
type minute struct {
	canary, stable side
	bounds         []float64
}

type side struct {
	synthetic.Counts
	times []float64
}

func (m *minute) add(s *synthetic.Scrape) {
	m.bounds = s.Times.Bounds
	m.canary.add(s.Canary, s.Times.Canary)
	m.stable.add(s.Stable, s.Times.Stable)
}

func (s *side) add(pods []synthetic.Counts, times [][]float64) {
	for _, pod := range pods {
		s.Bad += pod.Bad
		s.Total += pod.Total
	}
	for _, pod := range times {
		if s.times == nil {
			s.times = make([]float64, len(pod))
		}
		for i, n := range pod {
			s.times[i] += n
		}
	}
}

// value returns the percentage of failed requests or, for a histogram, the 99th percentile in
// milliseconds. It returns NaN if there were no requests.
func (s *side) value(bounds []float64) float64 {
	if bounds == nil || s.Total == 0 {
		return 100 * s.Bad / s.Total
	}
	rank, lower := 0.99*s.Total, 0.0
	for i, upper := range bounds {
		if n := s.times[i]; rank <= n && n > 0 {
			return 1000 * (lower + (upper-lower)*rank/n)
		}
		rank -= s.times[i]
		lower = upper
	}
	return 1000 * lower
}

func known(value float64) bool { return !math.IsNaN(value) }

// Package rival has judges of canaries as other controllers have them, to compare
// ours with. Where a rule can be read in several ways, it is the kindest one.
package rival

import (
	"math"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// Judge decides releases.
type Judge interface {
	Name() string
	// Begin a release with so many metrics.
	Begin(metrics int) Session
}

// Session judges one release.
type Session interface {
	// Look is called after each scrape interval with the new scrape of every metric,
	// at the time since the start, until it rolls back or the release ends. A Pass
	// ends the step.
	Look(at time.Duration, metrics []world.Scrape) Verdict
}

// Verdict of a look.
type Verdict int

const (
	// Undecided waits for more.
	Undecided Verdict = iota
	// Rollback ends the release.
	Rollback
	// Pass ends the step.
	Pass
)

// minute sums scrapes up to one point of a range query with a step of 1 minute.
type minute struct {
	canary, stable side
	bounds         []float64
}

type side struct {
	world.Counts
	times []float64
}

func (m *minute) add(s *world.Scrape) {
	m.bounds = s.Times.Bounds
	m.canary.add(s.Canary, s.Times.Canary)
	m.stable.add(s.Stable, s.Times.Stable)
}

func (s *side) add(pods []world.Counts, times [][]float64) {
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

// value of the metric for one side: the percentage of bad requests or, of a
// histogram, the 99th percentile in milliseconds. It is NaN without requests.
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

// known says whether there was a value.
func known(value float64) bool { return !math.IsNaN(value) }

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
	// Begin a release. There is one history for each metric. Of the scenario, a judge
	// may use what a controller knows: not what is wrong with the canary, nor the noise.
	Begin(history [][]world.Scrape, s world.Scenario) Session
}

// Session judges one release.
type Session interface {
	// Look is called after each scrape interval with the new scrape of every metric,
	// at the time since the start, until it rolls back or the release ends. A Pass
	// does not end it: in a release with steps, it ends the step.
	Look(at time.Duration, metrics []world.Scrape) Verdict
}

// Stepper is a judge that has its own steps for a release.
type Stepper interface {
	// Steps are the canary's shares of the traffic until it has all.
	Steps() []float64
}

// Verdict of a look.
type Verdict int

const (
	// Undecided waits for more.
	Undecided Verdict = iota
	// Rollback ends the release.
	Rollback
	// Pass ends the step; in a release without steps, it promotes.
	Pass
	// Unproven does so, too, for want of requests: the judge says that it does not know.
	Unproven
	// SecondPod would end the release, but for the canary having one pod, which may have trouble
	// of its own: the judge wants to see another one. Without that it is a Rollback.
	SecondPod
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

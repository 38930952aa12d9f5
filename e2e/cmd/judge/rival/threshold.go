package rival

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// Threshold measures the canary once a minute and counts failures, without regard
// to the stable version.
type Threshold struct {
	Controller string
	// Percent of bad requests in a minute above which the measurement failed.
	Percent float64
	// Milliseconds that the 99th percentile may take, for histograms.
	Milliseconds float64
	// Allowed failures; one more rolls back.
	Allowed int
	// Together makes one check of all metrics, which has one failure a minute. A minute
	// with a failure does not bring it nearer to a pass.
	Together bool
	// NeedsData counts a minute without requests as a failure.
	NeedsData bool
	// Minutes until it passes.
	Minutes int
}

// Argo has the rule of an AnalysisTemplate of Argo Rollouts with `interval: 1m`. Its
// default failureLimit is 0.
func Argo(percent float64, failureLimit int) Threshold {
	return Threshold{Controller: "Argo", Percent: percent, Milliseconds: 500, Allowed: failureLimit, Minutes: 60}
}

// Flagger has the rule of a Canary of Flagger with the values of its documentation:
// `interval: 1m`, `threshold: 5`, a success rate of at least 99 %, and a 99th percentile
// of at most 500 ms. No data is a failed check.
func Flagger() Threshold {
	return Threshold{Controller: "Flagger", Percent: 1, Milliseconds: 500, Allowed: 4, Together: true, NeedsData: true, Minutes: 60}
}

// EachStep is the same rule that passes after so many minutes.
func (t Threshold) EachStep(minutes int) Threshold {
	t.Minutes = minutes
	return t
}

// Name has the failures that roll back, and the threshold at its end.
func (t Threshold) Name() string {
	return fmt.Sprintf("%s x%d >%g%%", t.Controller, t.Allowed+1, t.Percent)
}

// Begin a release.
func (t Threshold) Begin(metrics int) Session {
	return &thresholdSession{rule: t, minutes: make([]minute, metrics), failures: make([]int, metrics)}
}

type thresholdSession struct {
	rule     Threshold
	minutes  []minute
	failures []int // of each metric; the first has all if they count together
	passed   int   // minutes since the last pass
}

// Look at the minute when it is over.
func (s *thresholdSession) Look(at time.Duration, metrics []world.Scrape) Verdict {
	for i := range metrics {
		s.minutes[i].add(&metrics[i])
	}
	if at%time.Minute != 0 {
		return Undecided
	}
	failed, rollback := s.count()
	if rollback {
		return Rollback
	}
	clear(s.minutes)
	if failed && s.rule.Together {
		return Undecided
	}
	if s.passed++; s.passed < s.rule.Minutes {
		return Undecided
	}
	s.passed = 0
	return Pass
}

// count the metrics that fail, and say whether these are too many.
func (s *thresholdSession) count() (failed, rollback bool) {
	for i := range s.minutes {
		if !s.fails(&s.minutes[i]) || failed && s.rule.Together {
			continue
		}
		failed = true
		counter := &s.failures[i]
		if s.rule.Together {
			counter = &s.failures[0]
		}
		if *counter++; *counter > s.rule.Allowed {
			return true, true
		}
	}
	return failed, false
}

func (s *thresholdSession) fails(m *minute) bool {
	value, limit := m.canary.value(m.bounds), s.rule.Percent
	if m.bounds != nil {
		limit = s.rule.Milliseconds
	}
	return value > limit || s.rule.NeedsData && !known(value)
}

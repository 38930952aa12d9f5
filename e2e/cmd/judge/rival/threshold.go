package rival

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// Threshold compares the canary with a fixed limit once a minute. It ignores the stable version.
type Threshold struct {
	Controller string
	// Percent is the limit for the percentage of failed requests in a minute.
	Percent float64
	// Milliseconds is the limit for the 99th percentile of a histogram.
	Milliseconds float64
	// Allowed is the number of failed measurements that are tolerated before a rollback.
	Allowed int
	// Combined treats all metrics as one check, which fails at most once a minute. A failed minute does
	// not count toward Minutes.
	Combined bool
	// NeedsData counts a minute without requests as a failure.
	NeedsData bool
	// Minutes is the duration of a step.
	Minutes int
}

// Argo returns the rule of an Argo Rollouts AnalysisTemplate with `interval: 1m`. Argo's default
// failureLimit is 0.
func Argo(percent float64, failureLimit int) Threshold {
	return Threshold{Controller: "Argo", Percent: percent, Milliseconds: 500, Allowed: failureLimit, Minutes: 60}
}

// Flagger returns the rule from Flagger's documentation: `interval: 1m`, `threshold: 5`, a success rate
// of at least 99%, and a 99th percentile of at most 500 ms. Missing data fails the check.
func Flagger() Threshold {
	return Threshold{Controller: "Flagger", Percent: 1, Milliseconds: 500, Allowed: 4, Combined: true, NeedsData: true, Minutes: 60}
}

// EachStep returns a copy of t whose steps last the given number of minutes.
func (t Threshold) EachStep(minutes int) Threshold {
	t.Minutes = minutes
	return t
}

// Name returns the controller, the number of failures that cause a rollback, and finally the threshold.
func (t Threshold) Name() string {
	return fmt.Sprintf("%s x%d >%g%%", t.Controller, t.Allowed+1, t.Percent)
}

// Begin implements Judge.
func (t Threshold) Begin(metrics int) Session {
	return &thresholdSession{rule: t, minutes: make([]minute, metrics), failures: make([]int, metrics)}
}

type thresholdSession struct {
	rule     Threshold
	minutes  []minute
	failures []int // by metric; a Combined rule uses only index 0
	passed   int   // minutes completed in this step
}

// Evaluate implements Session.
func (s *thresholdSession) Evaluate(at time.Duration, metrics []synthetic.Scrape) Verdict {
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
	if failed && s.rule.Combined {
		return Undecided
	}
	if s.passed++; s.passed < s.rule.Minutes {
		return Undecided
	}
	s.passed = 0
	return Pass
}

// count counts this minute's failures. It reports whether there were any, and whether they exceed the limit.
func (s *thresholdSession) count() (failed, rollback bool) {
	for i := range s.minutes {
		if !s.fails(&s.minutes[i]) || failed && s.rule.Combined {
			continue
		}
		failed = true
		counter := &s.failures[i]
		if s.rule.Combined {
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

package rival

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/world"
)

// Kayenta compares the minutes of the canary with those of the stable version by
// the Mann-Whitney test, as the judge NetflixACAJudge-v1.0 does with its defaults.
// Each metric is critical, as error rates are, so that one that is High, or has no
// data, fails the judgement.
type Kayenta struct {
	// Every so often it judges all minutes since the start.
	Every time.Duration
	// Lifetime is when it judges for the last time, and passes.
	Lifetime time.Duration
}

// Name has the interval.
func (k Kayenta) Name() string { return fmt.Sprintf("Kayenta %d min", int(k.Every.Minutes())) }

// Begin a release.
func (k Kayenta) Begin(metrics int) Session {
	return &kayentaSession{
		rule: k, minutes: make([]minute, metrics),
		canary: make([][]float64, metrics), stable: make([][]float64, metrics),
	}
}

type kayentaSession struct {
	rule           Kayenta
	minutes        []minute
	canary, stable [][]float64 // points of each metric
}

// Look at all minutes when it is time to.
func (s *kayentaSession) Look(at time.Duration, metrics []world.Scrape) Verdict {
	for i := range metrics {
		m := &s.minutes[i]
		m.add(&metrics[i])
		if at%time.Minute != 0 {
			continue
		}
		if value := m.canary.value(m.bounds); known(value) {
			s.canary[i] = append(s.canary[i], value)
		}
		if value := m.stable.value(m.bounds); known(value) {
			s.stable[i] = append(s.stable[i], value)
		}
		*m = minute{}
	}
	if at%s.rule.Every != 0 {
		return Undecided
	}
	for i := range s.canary {
		if len(s.canary[i]) == 0 || len(s.stable[i]) == 0 || high(s.canary[i], s.stable[i]) {
			return Rollback
		}
	}
	if at < s.rule.Lifetime {
		return Undecided
	}
	return Pass
}

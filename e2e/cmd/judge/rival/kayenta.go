package rival

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// Kayenta compares per-minute values of the canary and stable with the Mann-Whitney test, like
// NetflixACAJudge-v1.0 with its defaults. Every metric is critical, so the judgment fails if any metric
// is classified as High or has no data.
type Kayenta struct {
	// Every is the interval between judgments. Each judgment covers all data since the start.
	Every time.Duration
	// Lifetime is the time of the final judgment, which is the first that can pass.
	Lifetime time.Duration
}

// Name implements Judge.
func (k Kayenta) Name() string { return fmt.Sprintf("Kayenta %d min", int(k.Every.Minutes())) }

// Begin implements Judge.
func (k Kayenta) Begin(metrics int) Session {
	return &kayentaSession{
		rule: k, minutes: make([]minute, metrics),
		canary: make([][]float64, metrics), stable: make([][]float64, metrics),
	}
}

type kayentaSession struct {
	rule           Kayenta
	minutes        []minute
	canary, stable [][]float64 // data points, by metric
}

// Evaluate implements Session.
func (s *kayentaSession) Evaluate(at time.Duration, metrics []synthetic.Scrape) Verdict {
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

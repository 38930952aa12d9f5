package shop

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// meter counts requests per second.
type meter struct {
	mutex                   sync.Mutex
	second, current, before int64
}

// add counts a request and returns the larger of the counts for this second and the previous one.
func (m *meter) add(at time.Time) int64 {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if second := at.Unix(); second > m.second {
		m.second, m.before, m.current = second, m.current, 0
	}
	m.current++
	return max(m.before, m.current)
}

// An outage is the content of the OutageFile.
type outage struct {
	errorRate float64
	// latency is how long a failed request takes. If it is zero, that is as long as any other.
	latency time.Duration
}

// outage returns the current outage, and reports whether there is one.
func (a *App) outage() (outage, bool) {
	if a.cfg.OutageFile == "" {
		return outage{}, false
	}
	content, err := os.ReadFile(a.cfg.OutageFile)
	if err != nil {
		return outage{}, false
	}

	o, latency := outage{errorRate: 0.5}, ""
	_, _ = fmt.Sscan(string(content), &o.errorRate, &latency) // Both are optional.
	o.latency, _ = time.ParseDuration(latency)
	return o, true
}

// errorRate returns the probability that a request arriving at the given time fails.
func (a *App) errorRate(at time.Time) float64 {
	if o, ok := a.outage(); ok {
		return o.errorRate
	}
	if a.load.add(at) <= a.cfg.ErrorsAbove {
		return 0
	}
	return a.cfg.ErrorRate
}

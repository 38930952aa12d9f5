package shop

import (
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

// errorRate returns the probability that a request arriving at the given time fails.
func (a *App) errorRate(at time.Time) float64 {
	if a.cfg.OutageFile != "" {
		if _, err := os.Stat(a.cfg.OutageFile); err == nil {
			return 0.5
		}
	}
	if a.load.add(at) <= a.cfg.ErrorsAbove {
		return 0
	}
	return a.cfg.ErrorRate
}

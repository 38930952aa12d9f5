package synthetic

import (
	"math"
	"testing"
	"time"
)

// TestCalls checks the counters after the hour of history and half an hour at half of the traffic.
func TestCalls(t *testing.T) {
	total := func(r Responses) float64 { return r.OK + r.Refused + r.Failed }
	perRequest := func(neighbor int) func(_, canary Proxy) float64 {
		return func(_, c Proxy) float64 { return total(c.Calls[neighbor]) / total(c.Served) }
	}
	failed := func(_, c Proxy) float64 { return c.Calls[0].Failed / total(c.Calls[0]) }
	for name, tc := range map[string]struct {
		calls        Calls
		noise        Noise
		of           func(stable, canary Proxy) float64
		want, within float64
	}{
		"OneCall":   {of: perRequest(0), want: 1},
		"Loop":      {calls: Calls{Factor: 3}, of: perRequest(1), want: 5, within: 0.1},
		"Jobs":      {of: func(s, _ Proxy) float64 { return total(s.Calls[2]) }, want: 18 * 200, within: 2500},
		"Polling":   {of: func(_, c Proxy) float64 { return total(c.Calls[3]) }, want: 1800},
		"MoreCalls": {calls: Calls{Factor: 3.1}, of: perRequest(0), want: 3.1, within: 0.01},
		"ColdCache": {calls: Calls{CacheFill: 15 * time.Minute}, of: perRequest(0), want: 2, within: 0.05},
		"Failures":  {calls: Calls{Failed: 0.05}, of: failed, want: 0.05, within: 0.005},
		"Outage":    {calls: Calls{Outage: true}, of: failed, want: 0.055, within: 0.035},
		"Noise":     {noise: StartBursts, of: func(_, c Proxy) float64 { return c.Calls[10].Failed }, want: 200, within: 150},
		"Slowdown":  {calls: Calls{Slowdown: 3}, of: func(_, c Proxy) float64 { return c.Calls[0].Seconds / c.Calls[10].Seconds }, want: 2.9, within: 0.1},
		"Flood":     {calls: Calls{Factor: 3, Capacity: 1.5}, of: func(s, _ Proxy) float64 { return s.Calls[0].Failed }, want: 0.25 * 50 * 1800, within: 1000},
	} {
		x := Scenario{Rate: 100, Weight: 0.5, StablePods: 1, Calls: &tc.calls, Noise: tc.noise}.Release(1).Proxies()
		for range PastScrapes * 3 / 2 {
			x.Scrape()
		}
		if got := tc.of(x.Stable[0], x.Canary[0]); !(math.Abs(got-tc.want) <= tc.within) {
			t.Errorf("%s: got %g, want %g ± %g", name, got, tc.want, tc.within)
		}
	}
}

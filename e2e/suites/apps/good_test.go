package apps

import "testing"

func TestUnchanged(t *testing.T) {
	t.Parallel()
	forEach(t, []app{spring, fastAPI, express, grpc}, func(t *testing.T, a app) {
		rate := 2 * usualRate
		if a.Name == express.Name {
			rate = 2 * quickRate // Without a path label, the first step needs clearly more requests than probes.
		}
		start(t, environment, a, rate).expectPromotion("errors")
	})
}

// TestColdJVM compares the latency of new JVMs with that of JVMs that have compiled their code.
func TestColdJVM(t *testing.T) {
	t.Parallel()
	a := spring
	a.Env = map[string]string{"JAVA_TOOL_OPTIONS": "-Dmanagement.metrics.distribution.percentiles-histogram.http.server.requests=true"}
	start(t, environment, a, quickRate).expectPromotion("errors", "latency")
}

// TestBusyWorkers releases pods whose latency depends on their load. Each gets 5 requests a second,
// which keep its two workers busy half of the time.
func TestBusyWorkers(t *testing.T) {
	t.Parallel()
	a := fastAPI
	a.Replicas, a.Env = 4, map[string]string{"WORKERS": "2", "WORK_MS": "200"}
	start(t, environment, a, 5*a.Replicas).expectPromotion("errors", "latency")
}

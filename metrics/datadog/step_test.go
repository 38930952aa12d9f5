package datadog_test

import (
	"testing"
	"time"
)

func TestGaps(t *testing.T) {
	// late returns a release whose pods get their first request after 90s.
	late := func(f *fixture) *release {
		r := f.release(0, errorRate)
		for at := 90 * time.Second; at < time.Hour; at += 10 * time.Second {
			f.server.Count("http.requests", f.start.Add(at), 10, "kube_namespace:"+r.Namespace, "pod_name:"+r.CanaryPods[0])
		}
		return r
	}
	run(t, "BeforeTheStep", func(f *fixture) {
		r := late(f)
		r.StepStart = f.start.Add(89 * time.Second)
		f.follow(7*time.Minute, r)
		f.expect(r, pass, 375*time.Second, noData)
	})
	run(t, "InTheStep", func(f *fixture) {
		r := late(f)
		f.follow(345*time.Second, r)
		f.expect(r, noData, time.Hour, pass, fail)
		f.says(r, "needs 5 values in a row: http.requests has no data")
		f.follow(30*time.Second, r)
		f.expect(r, pass, time.Hour)
	})
	// The manual's comparison of both versions must work in a step with all traffic.
	run(t, "IdleStablePods", func(f *fixture) {
		const stable = "default_zero(sum:http.requests{pod_name:{{stablePods}},code:5*}.as_count()) / (default_zero(sum:http.requests{pod_name:{{stablePods}}}.as_count()) + 1)"
		r := f.serve(f.release(0, errorRate+" - "+stable), "200", time.Hour)
		r.StablePods, r.AllTraffic = []string{"checkout-0"}, true
		f.follow(6*time.Minute, r)
		f.expect(r, pass, time.Hour, noData)
	})
}

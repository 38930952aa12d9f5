package datadog_test

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestStepWaits checks that no setting ends a step before its fifth measurement, which is complete after 7m.
func TestStepWaits(t *testing.T) {
	for name, tc := range map[string]struct {
		exposure gate.Exposure
		gate     v1alpha1.AnalysisGate
	}{
		"Default":           {exposure: gate.Partial},
		"AllTraffic":        {exposure: gate.Everybody},
		"NoFailure":         {gate.Partial, v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}},
		"AdvanceOnTimeout":  {gate.Partial, v1alpha1.AnalysisGate{Timeout: "1m", OnTimeout: v1alpha1.OnTimeoutAdvance}},
		"RollbackOnTimeout": {gate.Partial, v1alpha1.AnalysisGate{Timeout: "1m", OnTimeout: v1alpha1.OnTimeoutRollback}},
	} {
		run(t, name, func(f *fixture) {
			r := f.good(1)[0]
			r.condition(0).Interval = "50s"
			step := gate.Step{Terms: gate.TermsOf(&v1alpha1.Gates{Analysis: &tc.gate}, &v1alpha1.Analysis{}, tc.exposure), Since: r.StepStart, Verdict: &r.last}
			state := v1alpha1.GateWaiting
			for state == v1alpha1.GateWaiting && time.Since(f.start) < 8*time.Minute {
				f.follow(15*time.Second, r)
				step.Now = time.Now()
				g := gate.Analysis(step.Evaluate().Gates)
				state, step.Recorded = g.State, []v1alpha1.GateStatus{g.GateStatus}
			}
			if took := time.Since(f.start); state != v1alpha1.GatePassed || took < 7*time.Minute {
				f.Errorf("got %v after %s, want a passed gate after 7m", step.Recorded, took)
			}
		})
	}
}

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

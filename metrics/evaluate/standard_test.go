package evaluate

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// TestFailingStableIsNoStandard releases a canary that is far slower than the stable version.
func TestFailingStableIsNoStandard(t *testing.T) {
	for name, tc := range map[string]struct {
		incident
		fails bool
	}{
		"Fix":             {incident{stable: failsSince(-60, 1), canary: fails(0), weight: 0.25}, false},
		"FixAtLowWeight":  {incident{stable: fails(0.5), canary: fails(0), weight: 0.05}, false},
		"PartialFix":      {incident{stable: fails(1), canary: fails(0.4), weight: 0.25}, false},
		"StableRecovers":  {incident{stable: failsBetween(-60, 200, 1), canary: fails(0), weight: 0.25}, false},
		"AllTraffic":      {incident{stable: failsSince(-60, 1), canary: fails(0)}, false},
		"WithALimit":      {incident{stable: failsSince(-60, 1), canary: fails(0), limit: "1%"}, false},
		"Watched":         {incident{stable: failsSince(-75, 1), canary: fails(0), isWatch: true}, false},
		"AboveTheLimit":   {incident{stable: failsSince(-60, 1), canary: fails(0.2), limit: "1%"}, true},
		"BothAlwaysFail":  {incident{stable: fails(0.06), canary: fails(0.06), weight: 0.25, rate: 100}, true},
		"BothFailAlone":   {incident{stable: fails(0.06), canary: fails(0.06), rate: 100}, true},
		"EarlierOutage":   {incident{stable: failsBetween(-600, -400, 1), canary: fails(0)}, true},
		"StableIsHealthy": {incident{stable: fails(0), canary: fails(0), weight: 0.25}, true},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(incidentRuns() / 2) {
				v, _ := tc.draw(seed).until(t, 480, hasFailed)
				if hasFailed(v) != tc.fails {
					t.Errorf("seed %d: got %s: %s", seed, v.Value, v.Message)
				}
				if !tc.fails && (!strings.HasPrefix(v.Metrics[1].Message, stableFailingNote) || v.Step != v.Metrics[0].Verdict) {
					t.Errorf("seed %d: got the step %s with %+v", seed, v.Step, v.Metrics)
				}
			}
		})
	}
}

func TestStableHasFailedEarlier(t *testing.T) {
	d := incident{stable: fails(0), canary: fails(0)}.draw(1)
	d.request.HasStableFailed = true
	if v, _ := d.until(t, 480, hasFailed); v.Step != pass {
		t.Errorf("got %s: %s", v.Step, v.Message)
	}

	d.source.value = func(float64) metrics.Value { return metrics.Value{Value: 1} }
	d.request.Templates = []metrics.Template{template(errorRate(""), latency())}
	if v, _ := d.until(t, 480, hasFailed); v.Reason != ReasonConditionFailed {
		t.Errorf("with a bad Condition: got %s: %s", v.Reason, v.Message)
	}
}

func TestStableFailsIsProvenSoon(t *testing.T) {
	for _, tc := range []struct{ weight, share, median float64 }{
		{0.05, 1, 150}, {0.05, 0.5, 150}, {0.05, 0.2, 330}, {0.25, 1, 60}, {0.25, 0.5, 60}, {0.25, 0.2, 90},
	} {
		t.Run(fmt.Sprintf("weight %g, errors %g", tc.weight, tc.share), func(t *testing.T) {
			in := incident{stable: fails(tc.share), canary: fails(0), weight: tc.weight, lacksLatency: true}
			seconds := in.times(t, incidentRuns(), 900, func(v metrics.Verdict) bool { return v.StableFails != "" })
			if math.IsInf(seconds[len(seconds)-1], 1) || seconds[(len(seconds)-1)/2] > tc.median {
				t.Errorf("got StableFails after %v s", seconds)
			}
		})
	}
}

// TestOnlyARealFixBlamesStable compares canaries without errors with a stable version that fails.
func TestOnlyARealFixBlamesStable(t *testing.T) {
	stable := func(status string, rate float64) exported { return answers(stablePair, "/items", status, rate) }
	canary := func(status string, rate float64) exported { return answers(canaryPair, "/items", status, rate) }
	down, idle := stable("500", 5), openRequests(stablePair, 0, 0)
	plain, strict := httpErrors(), httpErrors(withRefused, withActive)

	for name, tc := range map[string]struct {
		series       []exported
		metric       v1alpha1.Metric
		isFix, fails bool
	}{
		"Serves":            {[]exported{down, canary("200", 5)}, plain, true, false},
		"UsualRefusals":     {[]exported{down, canary("200", 4), canary("404", 1)}, httpErrors(withRefused), true, false},
		"NoErrorPage":       {[]exported{stable("500", 2), stable("302", 2), stable("200", 1), canary("200", 5)}, plain, true, false},
		"TakesItsTime":      {[]exported{down, idle, canary("200", 5), openRequests(canaryPair, 10, 0)}, strict, true, false},
		"NotFound":          {[]exported{down, canary("404", 5)}, plain, false, false},
		"Unauthorized":      {[]exported{down, canary("401", 5)}, httpErrors(withRefused), false, false},
		"RenamesErrors":     {[]exported{stable("500", 2), stable("200", 3), canary("404", 2), canary("200", 3)}, plain, false, false},
		"Redirects":         {[]exported{down, canary("302", 5)}, plain, false, false},
		"Hangs":             {[]exported{down, idle, canary("200", 3), openRequests(canaryPair, 1, 2)}, strict, false, true},
		"HangsWithoutGauge": {[]exported{down, canary("200", 2)}, plain, false, false},
		"CountsNothing":     {[]exported{down}, plain, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			e, r := evaluatorOn(&app{series: tc.series}), sliceRequest(tc.metric, 0)
			r.Weight = 5000

			var v metrics.Verdict
			for seconds := 15.0; seconds <= 300; seconds += 15 {
				r.Now = after(seconds)
				v = verdictOf(t, e, r)
				if !tc.isFix && v.StableFails != "" || tc.isFix && (hasFailed(v) || v.Doubt != "") {
					t.Fatalf("after %g s: got %s, StableFails %q: %s", seconds, v.Value, v.StableFails, v.Message)
				}
			}
			if (v.StableFails != "") != tc.isFix || hasFailed(v) != tc.fails || !v.IsStableFailing {
				t.Errorf("got %s, StableFails %q, IsStableFailing %t: %s", v.Value, v.StableFails, v.IsStableFailing, v.Message)
			}
		})
	}
}

func TestWhichVersionIsFailing(t *testing.T) {
	for name, tc := range map[string]struct {
		incident
		canary, stable bool
	}{
		"Both":      {incident{stable: fails(0.5), canary: fails(0.5), weight: 0.25}, true, true},
		"Stable":    {incident{stable: failsSince(200, 0.5), canary: fails(0), weight: 0.25}, false, true},
		"Slightly":  {incident{stable: fails(0.02), canary: fails(0.02), weight: 0.25}, false, false},
		"Recovered": {incident{stable: failsBetween(0, 200, 1), canary: failsBetween(0, 200, 1), weight: 0.25}, false, false},
		"Idle":      {incident{stable: fails(1), canary: fails(0)}, false, false},
		"Watched":   {incident{stable: fails(0.5), canary: fails(0.5), isWatch: true}, true, false},
	} {
		v, _ := tc.draw(1).until(t, 300, func(metrics.Verdict) bool { return false })
		if v.IsFailing != tc.canary || v.IsStableFailing != tc.stable {
			t.Errorf("%s: got IsFailing %t, IsStableFailing %t", name, v.IsFailing, v.IsStableFailing)
		}
	}
}

// TestExtraCallsBesideFailingStable tells a fix from a canary that overloads a neighbor, so that the stable version fails.
func TestExtraCallsBesideFailingStable(t *testing.T) {
	for name, tc := range map[string]struct {
		from  float64
		isFix bool
	}{
		"FailedBefore": {from: -60, isFix: true},
		"FailsSince":   {from: 200},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCallers(600, []string{"c1"}, when("c", 0, callersEnd, "payments", callsPerRequest(3)), when("s", tc.from, callersEnd, "payments", callsFail(0.5)))
			for i := range f.pods[:3] {
				f.pods[i].failed = func(t float64) float64 { return math.Floor(15 * max(0, t-tc.from)) }
			}

			e := f.evaluator()
			var v metrics.Verdict
			for seconds := 160.0; seconds <= 400; seconds += 20 {
				r := f.request(seconds, errorRate(""), clientCalls())
				r.Weight = 500
				v = verdictOf(t, e, r)
				if (v.StableFails != "") != tc.isFix {
					t.Fatalf("after %g s: got StableFails %q: %s", seconds, v.StableFails, v.Reason)
				}
			}
			if hasFailed(v) == tc.isFix {
				t.Errorf("got %s: %s", v.Value, v.Message)
			}
		})
	}
}

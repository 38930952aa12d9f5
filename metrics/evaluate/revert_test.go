package evaluate

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// eachKindOfRevert runs a test for the ways in which a revert gets its traffic.
func eachKindOfRevert(t *testing.T, cases map[string]incident, test func(*testing.T, incident)) {
	t.Helper()

	for name, in := range cases {
		for _, in.scrape = range []float64{15, 30} {
			for _, in.isInPlace = range []bool{false, true} {
				in.isRevert, in.lacksLatency = true, true
				t.Run(fmt.Sprintf("%s/%g s/in place %t", name, in.scrape, in.isInPlace), func(t *testing.T) { test(t, in) })
			}
		}
	}
}

func TestBadRevertFailsSoon(t *testing.T) {
	eachKindOfRevert(t, map[string]incident{
		"AllAfterHalf":       {stable: failsSince(-75, 0.5), canary: fails(1)},
		"FifthAfterNone":     {stable: fails(0), canary: fails(0.2), limit: "30%"},
		"JustPromoted":       {stable: fails(0), canary: fails(0.2), age: 120},
		"AfterAnEndedOutage": {stable: failsBetween(-900, -300, 1), canary: fails(0.5)},
	}, func(t *testing.T, in incident) {
		seconds := in.times(t, incidentRuns(), 180, hasFailed)
		if longest := seconds[len(seconds)-1]; longest > 90 {
			t.Errorf("got Fail after %g s", longest)
		}
	})
}

func TestGoodRevertStays(t *testing.T) {
	eachKindOfRevert(t, map[string]incident{
		"RareErrors":   {stable: fails(0.002), canary: fails(0.002)},
		"ColdErrors":   {stable: fails(0), canary: failsBetween(0, 12, 0.5)},
		"Burst":        {stable: fails(0), canary: failsBetween(100, 115, 1)},
		"FailsLess":    {stable: failsSince(-75, 0.5), canary: fails(0.3), limit: "1%"},
		"SharedOutage": {stable: failsSince(-75, 0.5), canary: fails(0.5)},
	}, func(t *testing.T, in incident) {
		seconds := in.times(t, incidentRuns()/2, 300, func(v metrics.Verdict) bool { return hasFailed(v) || v.LooksWorse || v.Doubt != "" })
		if !math.IsInf(seconds[0], 1) {
			t.Errorf("got a finding after %g s", seconds[0])
		}
	})
}

// TestRevertInOtherStages covers a revert that waits for an approval, and the watch after its promotion.
func TestRevertInOtherStages(t *testing.T) {
	for name, tc := range map[string]struct {
		incident
		fails, isFailing bool
	}{
		"WaitsAndIsBad":    {incident{stable: fails(0), canary: fails(0.5), weight: 0.25}, true, true},
		"WaitsInAnOutage":  {incident{stable: failsBetween(60, 300, 0.8), canary: failsBetween(60, 300, 0.8), weight: 0.25}, false, false},
		"WatchedAndGood":   {incident{stable: failsSince(-75, 1), canary: fails(0), isWatch: true}, false, false},
		"WatchedAndBetter": {incident{stable: failsSince(-75, 0.5), canary: fails(0.3), isWatch: true}, false, true},
		"WatchedAndBad":    {incident{stable: fails(0), canary: failsSince(400, 0.3), isWatch: true}, true, true},
		"Quiet":            {incident{stable: fails(0), canary: fails(1), rate: 0.2}, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			tc.isRevert = true
			for seed := range uint64(incidentRuns() / 2) {
				v, _ := tc.draw(seed).until(t, 600, func(v metrics.Verdict) bool { return hasFailed(v) && v.IsFailing == tc.isFailing })
				if hasFailed(v) != tc.fails || v.IsFailing != tc.isFailing {
					t.Errorf("seed %d: got %s, IsFailing %t: %s", seed, v.Value, v.IsFailing, v.Message)
				}
				if hasFailed(v) && (v.FailedDecline() != nil) != (tc.weight == 0) {
					t.Errorf("seed %d: got the declines %v", seed, v.Declines)
				}
			}
		})
	}
}

func TestRevertShowsOtherMetrics(t *testing.T) {
	d := incident{stable: fails(0), canary: fails(0), isRevert: true}.draw(1)
	bad := latency()
	bad.Name = "condition"
	d.source.value = func(float64) metrics.Value { return metrics.Value{Value: 1} }
	d.request.Templates = append(d.request.Templates, template(bad))

	if _, seconds := d.until(t, 300, func(v metrics.Verdict) bool { return v.Step == pass }); seconds != revertPassTime.Seconds() {
		t.Errorf("got Pass after %g s", seconds)
	}

	v, _ := d.until(t, 300, hasFailed)
	if v.Value != pass || v.Step != pass {
		t.Fatalf("got %s, step %s: %s", v.Value, v.Step, v.Message)
	}
	for _, m := range v.Metrics[1:] {
		if m.CanaryValue == "" || m.Verdict == fail || !strings.HasPrefix(m.Message, revertNote) {
			t.Errorf("got %+v", m)
		}
	}
}

// openRequests returns a gauge that has a level when the release begins, and grows from then on.
func openRequests(owners string, level, growth float64) exported {
	return exported{owners: owners, labels: "open", value: func(t float64) float64 { return level + growth*max(0, t) }}
}

func withActive(m *v1alpha1.RatioMetric) { m.Active = "open" }

func TestRevertThatServesNothing(t *testing.T) {
	revert := func(r *metrics.Request) { r.IsRevert, r.Weight, r.AllTraffic = true, v1alpha1.FullWeight, true }
	earlier := func(status string, rate float64) exported {
		return answers(stablePair, "/items", status, rate).during(-4000, 0)
	}
	now := func(status string, rate float64) exported { return answers(canaryPair, "/items", status, rate) }
	stopped := answers(stablePair, "/items", "200", 5).during(-4000, -90)
	idle, metric := openRequests(stablePair, 0, 0), httpErrors(withRefused, withActive)

	runAppCases(t, map[string]appCase{
		"Hangs":            {series: []exported{earlier("200", 5), idle, openRequests(canaryPair, 1, 5)}, metric: metric, change: revert, value: fail, message: "requests hang"},
		"HangsLess":        {series: []exported{earlier("500", 5), idle, now("200", 4), openRequests(canaryPair, 1, 1)}, metric: metric, change: revert, value: pass},
		"IsSlower":         {series: []exported{earlier("200", 5), idle, now("200", 5), openRequests(canaryPair, 20, 0)}, metric: metric, change: revert, value: pass},
		"RefusesAll":       {series: []exported{earlier("200", 5), now("401", 5)}, metric: metric, change: revert, value: fail, message: "100% refused"},
		"LacksAnEndpoint":  {series: []exported{earlier("200", 5), now("200", 2), now("404", 3)}, metric: metric, change: revert, value: pass},
		"Redirects":        {series: []exported{earlier("200", 5), now("302", 5)}, metric: metric, change: revert, value: pass},
		"ErrorsAfterHangs": {series: []exported{stopped, now("200", 4), now("500", 1)}, metric: metric, change: revert, value: pass},
	})
}

// TestRevertBySignal uses the counters of a mesh, which cannot tell the versions apart during a rolling update.
func TestRevertBySignal(t *testing.T) {
	switched := func(r *metrics.Request) {
		withAllTraffic(r)
		r.IsRevert = true
		r.Requests = &metrics.RequestCounters{
			Total: []v1alpha1.Selector{"http_requests_total"}, Failed: []v1alpha1.Selector{`http_requests_total{status=~"5.."}`}, ServiceLabel: "backend",
		}
	}
	rolling := func(r *metrics.Request) {
		switched(r)
		r.Weight, r.AllTraffic, r.RollingSince = 0, false, begin
	}
	metric := httpErrors(func(m *v1alpha1.RatioMetric) { *m = v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors} })

	// The replaced version fails half of the requests in its last minute.
	series := func(service string, share float64) []exported {
		failed, served := answers("web", "", "500", 2.5).during(-60, 0), answers("web", "", "200", 5).during(-4000, 0)
		all := served.value
		served.value = func(t float64) float64 { return all(t) - failed.value(t) }

		return []exported{served, failed, answers(service, "", "201", 5*(1-share)).during(0, 1000), answers(service, "", "503", 5*share).during(0, 1000)}
	}

	runAppCases(t, map[string]appCase{
		"FailsLess":        {series: series("web-canary", 0.3), metric: metric, change: switched, value: pass},
		"FailsAll":         {series: series("web-canary", 1), metric: metric, change: switched, value: fail, reason: ReasonWorseThanBefore},
		"RollingFailsLess": {series: series("web", 0.3), metric: metric, change: rolling, value: pass},
		"RollingFailsAll":  {series: series("web", 1), metric: metric, change: rolling, value: fail, reason: ReasonWorseThanBefore},
	})
}

package evaluate

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/judge"
)

// untilStart are pods that get nothing but a rate of probes once the release has begun.
func untilStart(probes float64, pods ...pod) []pod {
	pods = slices.Clone(pods)
	for i, p := range pods {
		pods[i].served = func(t float64) float64 { return p.served(min(t, 0)) + math.Floor(probes*max(0, t)) }
		pods[i].failed = func(t float64) float64 { return p.failed(min(t, 0)) }
	}
	return pods
}

// canaries are three pods that serve from the start on.
func canaries(share float64) []pod {
	var pods []pod
	for i := range 3 {
		pods = append(pods, steady(fmt.Sprintf("canary-%d", i), 0, 10, share))
	}
	return pods
}

// TestAllTraffic: a canary without a stable version beside it is compared with what that did before.
func TestAllTraffic(t *testing.T) {
	old := fleet(3, -4000, 10, 0.001)
	stable := untilStart(0, old...)
	idling := using("stable", 6, -4000, 100e6)
	for i, p := range idling {
		idling[i].level = func(t float64) float64 { return p.level(t) * math.Pow(0.1, min(1, max(0, t))) }
	}
	for name, tc := range map[string]struct {
		pods   []pod
		metric v1alpha1.Metric
		at     float64
		// isUntold says that the request does not know who has the traffic.
		isUntold      bool
		value         v1alpha1.VerdictValue
		word, message string
		declines      bool
	}{
		"half fail": {
			pods: beside(stable, canaries(0.5)...), metric: errorRate(""), at: 45,
			value: fail, word: ReasonWorseThanBefore, message: "50% bad (490 of 983), stable before 0.098% (106 of 107701). Up to 0.22% is tolerated", declines: true,
		},
		"the counters show who has the traffic": {pods: beside(stable, canaries(0.5)...), metric: errorRate(""), at: 60, isUntold: true, value: fail, word: ReasonWorseThanBefore, declines: true},
		"a mild fault is suspected":             {pods: beside(stable, canaries(0.05)...), metric: errorRate(""), at: 100, value: noFailure, word: ReasonNotProven, message: "is tolerated", declines: true},
		"and then fails":                        {pods: beside(stable, canaries(0.05)...), metric: errorRate(""), at: 180, value: fail, word: ReasonWorseThanBefore, declines: true},
		"as good":                               {pods: beside(stable, canaries(0.001)...), metric: errorRate(""), at: 300, value: pass, word: ReasonMetricsPassed, message: "stable before"},
		"probes are nothing to compare with": {
			pods: beside(untilStart(3, fleet(3, -4000, 10, 0.02)...), canaries(0.02)...), metric: errorRate(""), at: 600, value: pass, word: ReasonMetricsPassed,
		},
		"slower": {
			pods: beside(timed(fast, stable...), timed(crawling, canaries(0)...)...), metric: slowness(), at: 180,
			value: fail, word: ReasonWorseThanBefore, message: "slower than", declines: true,
		},
		"a little slower":     {pods: beside(timed(fast, stable...), timed(slow, canaries(0)...)...), metric: slowness(), at: 600, value: pass, word: ReasonMetricsPassed},
		"more events":         {pods: beside(stable, canaries(0.05)...), metric: crashes(), at: 180, value: fail, word: ReasonWorseThanBefore, declines: true},
		"as many as before":   {pods: beside(untilStart(0, fleet(3, -4000, 10, 0.05)...), canaries(0.05)...), metric: crashes(), at: 600, value: pass, word: ReasonMetricsPassed},
		"a level as before":   {pods: beside(idling, using("canary", 6, 0, 100e6)...), metric: inUse(), at: 310, value: pass, word: ReasonMetricsPassed, message: "before"},
		"three times as high": {pods: beside(idling, using("canary", 6, 0, 300e6)...), metric: inUse(), at: 250, value: fail, word: ReasonWorseThanBefore, declines: true},
		"a broken limit":      {pods: beside(stable, canaries(0.5)...), metric: errorRate("1%"), at: 60, value: fail, word: ReasonLimitExceeded, declines: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: tc.pods}
			r := w.request(tc.at, template(tc.metric))
			r.AllTraffic, r.WarmUp = !tc.isUntold, time.Minute
			got, err := w.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			if checkVerdict(t, name, got, tc.value, tc.word, tc.message); got.IsDeclining() != tc.declines {
				t.Errorf("the declines are %+v, want any: %t", got.Declines, tc.declines)
			}
		})
	}
}

// TestNoPast: the stable pods are too young to have had warm requests.
func TestNoPast(t *testing.T) {
	for name, tc := range map[string]struct {
		// rate is that of a stable pod before the canary gets all traffic, after 30 s.
		rate, share   float64
		value         v1alpha1.VerdictValue
		word, message string
		declines      bool
	}{
		"their cold requests will do": {rate: 10, share: 0.5, value: fail, word: ReasonWorseThanBefore, message: "stable before", declines: true},
		"too few, and a gross fault":  {rate: 0.1, share: 0.5, value: inconclusive, word: ReasonNoControl, message: "50% bad", declines: true},
		"too few, and no such fault":  {rate: 0.1, share: 0.001, value: inconclusive, word: ReasonNoControl, message: "no past"},
	} {
		stable := fleet(3, -20, tc.rate, 0)
		for i, p := range stable {
			stable[i].served = func(t float64) float64 { return p.served(min(t, 35)) }
		}
		var pods []pod
		for i := range 3 {
			pods = append(pods, steady(fmt.Sprintf("canary-%d", i), 30, 10, tc.share))
		}
		w := world{scrape: 5, pods: beside(stable, pods...)}
		r := w.request(240, template(errorRate("")))
		r.AllTraffic, r.WarmUp, r.StepStart = true, time.Minute, after(30)
		got, err := w.evaluator().Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if checkVerdict(t, name, got, tc.value, tc.word, tc.message); got.IsDeclining() != tc.declines {
			t.Errorf("%s: the declines are %+v, want any: %t", name, got.Declines, tc.declines)
		}
	}
}

// TestReplaced: the past is that of pods which are gone, or which have the same names as the new ones.
func TestReplaced(t *testing.T) {
	gone := fleet(3, -6000, 10, 0.001)
	for i := range gone {
		gone[i].gone, gone[i].listed = -100, math.Inf(1)
	}
	// Each node fails 5 % for five minutes from the beginning on.
	var nodes []pod
	for i := range 3 {
		nodes = append(nodes, failingOnly(steady(fmt.Sprintf("cassandra-%d", i), -6000, 10, 0.05), 0, 300))
	}
	for name, tc := range map[string]struct {
		pods              []pod
		at                float64
		isNamed, declines bool
		want              v1alpha1.VerdictValue
	}{
		"a bad version":            {pods: beside(gone, canaries(0.05)...), at: 180, want: fail, declines: true},
		"a good one":               {pods: beside(gone, canaries(0.001)...), at: 600, want: pass},
		"no past":                  {pods: canaries(0.05), at: 180, want: inconclusive},
		"the same names":           {pods: nodes, isNamed: true, at: 180, want: fail, declines: true},
		"a decline that has ended": {pods: nodes, isNamed: true, at: 480, want: fail},
	} {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: tc.pods}
			r := w.request(tc.at, template(errorRate("")))
			if r.StableUntil = after(-1200); tc.isNamed {
				r.StablePods = r.CanaryPods
			}
			got, err := w.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.want || got.IsDeclining() != tc.declines {
				t.Errorf("got %s (%s) with declines %+v, want %s, declining: %t", got.Value, got.Message, got.Declines, tc.want, tc.declines)
			}
		})
	}
}

// One metric that cannot be compared does not speak for the others.
func TestNoControl(t *testing.T) {
	w := world{scrape: 15, pods: beside(untilStart(0, fleet(3, -4000, 10, 0.001)...), canaries(0.001)...)}
	for at, want := range map[float64]bool{30: false, 600: true} {
		r := w.request(at, template(inUse(), errorRate("")))
		r.AllTraffic = true
		if got, err := w.evaluator().Evaluate(t.Context(), r); err != nil || got.NoControl != want {
			t.Errorf("after %g s: got %+v and error %v, want NoControl: %t", at, got.Metrics, err, want)
		}
	}
}

// A limit is broken for as long as it is, also after the worst is over.
func TestLimitDeclines(t *testing.T) {
	for rest, want := range map[float64]bool{0: false, 0.015: true} {
		worst, p := failingOnly(steady("canary-1", 0, 100, 0.5), 0, 60), steady("canary-1", 0, 100, rest)
		mild := p.failed
		p.failed = func(t float64) float64 { return worst.failed(t) + mild(t) }
		w := world{scrape: 15, pods: []pod{p}}
		r := w.request(600, template(errorRate("1%")))
		r.StableUntil = after(-60)
		if got, err := w.evaluator().Evaluate(t.Context(), r); err != nil || got.Value != fail || got.IsDeclining() != want {
			t.Errorf("with %g bad: got %s, %+v and error %v, want a decline: %t", rest, got.Value, got.Declines, err, want)
		}
	}
}

// What a bad Condition means with all traffic depends on the pods that its query selects.
func TestConditionWithAllTraffic(t *testing.T) {
	for name, tc := range map[string]struct {
		query                string
		isReplaced, declines bool
		want                 v1alpha1.VerdictValue
	}{
		"the canary's pods":               {query: `max(lag{pod=~"{{canaryPods}}"})`, want: fail, declines: true},
		"the service, so no recheck":      {query: `max(lag)`, want: fail},
		"the service, after the release":  {query: `max(lag)`, isReplaced: true, want: fail, declines: true},
		"stable pods, which are gone now": {query: `max(lag{pod=~"{{stablePods}}"})`, isReplaced: true, want: inconclusive},
	} {
		w, m := world{scrape: 15, pods: beside(fleet(3, -4000, 10, 0), canaries(0)...), value: always(0.9)}, latency()
		m.Condition.Query = tc.query
		r := w.request(180, template(m))
		if r.AllTraffic = true; tc.isReplaced {
			r.StableUntil = after(-60)
		}
		if got, err := w.evaluator().Evaluate(t.Context(), r); err != nil || got.Value != tc.want || got.IsDeclining() != tc.declines {
			t.Errorf("%s: got %s, %+v and error %v, want %s, declining: %t", name, got.Value, got.Declines, err, tc.want, tc.declines)
		}
	}
}

// A broken limit is not over because the pods are no longer scraped.
func TestLimitWithoutData(t *testing.T) {
	p := steady("canary-1", 0, 100, 0.5)
	p.gone, p.listed = 60, math.Inf(1)
	w := world{scrape: 15, pods: []pod{p}}
	r := w.request(600, template(errorRate("1%")))
	r.StableUntil, r.CanaryPods = after(-60), []string{"canary-1"}
	if got, err := w.evaluator().Evaluate(t.Context(), r); err != nil || !got.IsDeclining() {
		t.Errorf("got %s (%s) and error %v, want a decline", got.Value, got.Message, err)
	}
}

// The reason for a rollback never names a bound that is within the limit.
func TestFailedText(t *testing.T) {
	for bad, want := range map[float64]bool{14: false, 100: true} {
		if got := failedText("1%", 0.01, judge.Finding{Bad: bad, Total: 1000}, 0.01); strings.Contains(got, "at least") != want {
			t.Errorf("got %q, want a bound: %t", got, want)
		}
	}
}

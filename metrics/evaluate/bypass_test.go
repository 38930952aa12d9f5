package evaluate

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// eachVerdict calls f with a verdict for every 30 seconds of a step's first twelve minutes.
func eachVerdict(t *testing.T, series []exported, metric v1alpha1.Metric, change func(*metrics.Request), f func(age time.Duration, v metrics.Verdict)) {
	t.Helper()
	source := &app{series: series}
	e := New(func(context.Context, string) (metrics.Source, error) { return source, nil })
	r := metrics.Request{
		Namespace: "shop", Workload: "web", Start: begin, StepStart: begin, WarmUp: time.Minute, Weight: 5000,
		StablePods: strings.Fields(stablePair), CanaryPods: strings.Fields(canaryPair),
		StableServices: []string{"web"}, CanaryServices: []string{"web-canary"}, Templates: []metrics.Template{template(metric)},
	}
	change(&r)
	for age := 30 * time.Second; age <= 12*time.Minute; age += 30 * time.Second {
		r.Now = begin.Add(age)
		f(age, verdictOf(t, e, r))
	}
}

// counterAndHistogram returns the series of pods whose rate changes when the release begins.
func counterAndHistogram(owners string, before, during float64) []exported {
	requests, times := stableFrom("/items", "200", before, during), durations(owners, "", 0, 0.1, 0.05)
	requests.owners, times.value = owners, requests.value
	return []exported{requests, times}
}

func TestCallersBesideTheRoute(t *testing.T) {
	for _, metric := range []v1alpha1.Metric{httpErrors(), httpLatency()} {
		for _, rate := range []float64{1.65, 50} {
			for _, routed := range []float64{0.01, 0.06, 0.17} {
				for _, weight := range []int32{500, 2500, 5000} {
					t.Run(fmt.Sprint(metric.Name, rate, routed, weight), func(t *testing.T) {
						own := rate * routed * fractionOf(weight)
						series := append(counterAndHistogram(stablePair, rate, rate-own), counterAndHistogram(canaryPair, 0, own)...)
						eachVerdict(t, series, metric, func(r *metrics.Request) { r.Weight = weight }, func(age time.Duration, v metrics.Verdict) {
							awaitsFirstRequest := own*(age.Seconds()-15) < 1
							if v.Doubt != "" || v.IsIdle() && !awaitsFirstRequest {
								t.Fatalf("after %s: got %s %q", age, v.Reason, v.Message)
							}
						})
					})
				}
			}
		}
	}
}

func TestLostRequestsAreNoBypass(t *testing.T) {
	for _, metric := range []v1alpha1.Metric{httpErrors(), httpLatency()} {
		for name, tc := range map[string]struct{ before, stable, canary float64 }{
			"All":             {before: 2, stable: 1},
			"Most":            {before: 10, stable: 5, canary: 0.25},
			"AllOfFewRouted":  {before: 20, stable: 19},
			"AllWithoutAPast": {stable: 10},
		} {
			t.Run(metric.Name+name, func(t *testing.T) {
				series := append(counterAndHistogram(stablePair, tc.before, tc.stable), counterAndHistogram(canaryPair, 0, tc.canary)...)
				eachVerdict(t, series, metric, func(*metrics.Request) {}, func(age time.Duration, v metrics.Verdict) {
					if age >= silentTime && v.Doubt == "" && !v.IsIdle() {
						t.Fatalf("after %s: got %s %q", age, v.Reason, v.Message)
					}
				})
			})
		}
	}
}

// A short past cannot prove that the sum has fallen. A canary that counts nothing must still lose its traffic soon.
func TestSilentCanaryOfYoungService(t *testing.T) {
	stable := stableFrom("/items", "200", 2.3, 1.8)
	stable.born = -300

	eachVerdict(t, []exported{stable}, httpErrors(), func(r *metrics.Request) { r.Weight = 2500 }, func(age time.Duration, v metrics.Verdict) {
		if age >= silentTime && v.Doubt == "" {
			t.Fatalf("after %s: got %s %q, want a doubt", age, v.Reason, v.Message)
		}
	})
}

func TestAcceptedShortfallCausesNoWait(t *testing.T) {
	for _, rate := range []float64{0, 3} {
		series := []exported{stableFrom("/items", "200", 10, 5), answers(canaryPair, "/items", "200", rate)}
		held := untilStopped(t, series, httpErrors(), func(*metrics.Request) {})
		eachVerdict(t, series, httpErrors(), func(r *metrics.Request) { r.Accepted = held.Findings }, func(age time.Duration, v metrics.Verdict) {
			if v.Wait.For != "" || v.Doubt != "" {
				t.Fatalf("%s after accepting %q: got a wait for %q and the doubt %q", age, held.Doubt, v.Wait.For, v.Doubt)
			}
		})
	}
}

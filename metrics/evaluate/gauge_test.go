package evaluate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// inUse returns a Gauge metric for memory usage.
func inUse() v1alpha1.Metric {
	return v1alpha1.Metric{Name: "memory", Type: v1alpha1.MetricGauge, Gauge: &v1alpha1.GaugeMetric{Value: "memory_bytes", Worse: v1alpha1.WorseHigher}}
}

// using returns pods whose gauges are constant and within 10% of level.
func using(name string, number int, born, level float64) []pod {
	var pods []pod
	for i := range number {
		p := idle(fmt.Sprintf("%s-%d", name, i))
		own := level * (1 + 0.1*math.Sin(float64(i)))
		p.born, p.level = born, func(float64) float64 { return own }
		pods = append(pods, p)
	}
	return pods
}

// TestGauge checks that gauges are compared per pod, at fixed times.
func TestGauge(t *testing.T) {
	stable := using("stable", 8, -4000, 100e6)
	containers, unlike := using("stable", 5, -4000, 100e6), using("canary", 2, 0, 140e6)
	for i := range containers {
		containers[i].containers = 3
	}
	for i := range unlike {
		unlike[i].containers = 40 // Forty series of one pod are one observation.
	}
	grows := using("canary", 3, 0, 100e6)
	for i := range grows {
		grows[i].level = func(t float64) float64 { return 100e6 * (1 + max(0, t-400)/400) }
	}
	broken := using("canary", 3, 0, 100e6)
	level := broken[0].level
	broken[0].level = func(t float64) float64 {
		if math.Mod(t, 60) < 15 {
			return math.Inf(1)
		}
		return level(t)
	}
	uneven := slices.Concat(using("stable", 3, -4000, 60e6), using("other", 3, -4000, 200e6))
	cases := map[string]struct {
		reason     string
		pods       []pod
		worse      v1alpha1.Direction
		tolerance  string
		at         float64
		stepStart  float64
		value      v1alpha1.VerdictValue
		step       v1alpha1.VerdictValue // Defaults to value.
		wantReason string
		message    string
		next       time.Duration
	}{
		"Alike":      {reason: "the canary's level equals stable's", pods: withPods(stable, using("canary", 3, 0, 100e6)...), at: 310, value: pass, wantReason: ReasonMetricsPassed, message: "memory: 106M on average, stable 100M: 1.2 times as high is tolerated", next: maxPollInterval},
		"Higher":     {reason: "the canary's level is twice stable's", pods: withPods(stable, using("canary", 3, 0, 200e6)...), at: 310, value: fail, wantReason: ReasonWorseThanStable, message: "memory: 212M on average, stable 100M: 1.2 times as high is tolerated"},
		"Lower":      {reason: "the canary's level is half of stable's", pods: withPods(stable, using("canary", 3, 0, 50e6)...), at: 310, value: pass, wantReason: ReasonMetricsPassed},
		"LowerWorse": {reason: "the level halves, and lower is worse", worse: v1alpha1.WorseLower, pods: withPods(stable, using("canary", 3, 0, 50e6)...), at: 310, value: fail, wantReason: ReasonWorseThanStable, message: "memory: 52.9M on average, stable 100M: 1.2 times as low is tolerated"},
		"MoreIsFine": {reason: "the level doubles, and lower is worse", worse: v1alpha1.WorseLower, pods: withPods(stable, using("canary", 3, 0, 200e6)...), at: 310, value: pass, wantReason: ReasonMetricsPassed},
		"Uneven":     {reason: "the level doubles, but pods differ by that much anyway", pods: withPods(uneven, using("canary", 2, 0, 200e6)...), at: 310, value: noFailure, wantReason: ReasonNotProven, message: "the pods differ too much to tell"},
		"Tolerated":  {reason: "the tolerance allows twice the level", tolerance: "150%", pods: withPods(stable, using("canary", 3, 0, 200e6)...), at: 310, value: pass, wantReason: ReasonMetricsPassed, message: "2.5 times as high is tolerated"},
		"Early":      {reason: "there is no verdict before the first comparison", pods: withPods(stable, using("canary", 3, 0, 200e6)...), at: 100, value: inconclusive, wantReason: ReasonFewEvaluations, message: "memory: the pods of this step are compared at 12:05:02 UTC", next: 202 * time.Second},
		"OneCanary":  {reason: "a single canary pod is too small a sample", pods: withPods(stable, using("canary", 1, 0, 200e6)...), at: 310, value: inconclusive, wantReason: ReasonNoControl, message: "memory: too few pods with a level above zero to compare: 1, and 8 of the stable version; the minimum is 2 and 5"},
		"FewStable":  {reason: "four stable pods are too small a sample", pods: withPods(stable[:4], using("canary", 3, 0, 200e6)...), at: 310, value: inconclusive, wantReason: ReasonNoControl, message: "3, and 4 of the stable version"},
		"LateCanary": {reason: "pods that started after the comparison are not missing data", pods: withPods(stable, using("canary", 3, 305, 100e6)...), at: 320, value: inconclusive, wantReason: ReasonNoControl, message: "0, and 8 of the stable version"},
		"Containers": {reason: "the containers of a pod are not separate observations", pods: withPods(containers, unlike...), at: 310, value: pass, wantReason: ReasonMetricsPassed},
		"Nothing":    {reason: "a gauge that does not exist", pods: []pod{idle("canary-1"), idle("canary-2"), idle("s1"), idle("s2"), idle("s3"), idle("s4"), idle("s5")}, at: 310, value: noData, wantReason: string(metrics.NoSeries), message: "memory: the pods are scraped, but have no series memory_bytes: is the name right?"},
		"Zeros":      {reason: "both versions report zero", pods: withPods(using("stable", 8, -4000, 0), using("canary", 3, 0, 0)...), at: 310, value: pass, wantReason: ReasonMetricsPassed, message: "memory: up to 0, stable up to 0"},
		"ToZero":     {reason: "the level drops to zero, and higher is worse", pods: withPods(stable, using("canary", 3, 0, 0)...), at: 310, value: pass, wantReason: ReasonMetricsPassed},
		"FromZero":   {reason: "the level rises from zero", pods: withPods(using("stable", 8, -4000, 0), using("canary", 3, 0, 50)...), at: 310, value: inconclusive, wantReason: ReasonNoControl, message: "memory: up to 54.5, stable up to 0: a relative tolerance cannot apply to zero, so use a Condition"},
		"AllGone":    {reason: "the level drops to zero, and lower is worse", worse: v1alpha1.WorseLower, pods: withPods(stable, using("canary", 3, 0, 0)...), at: 310, value: inconclusive, wantReason: ReasonNoControl},
		"Infinite":   {reason: "infinite values are skipped", pods: withPods(stable, broken...), at: 310, value: pass, wantReason: ReasonMetricsPassed, message: "106M on average"},
		"Leak":       {reason: "a growing level is detected at a later comparison", pods: withPods(stable, grows...), at: 1210, value: fail, wantReason: ReasonWorseThanStable},
		"NewStep":    {reason: "levels from before a step cannot pass it", pods: withPods(stable, using("canary", 3, 0, 100e6)...), at: 400, stepStart: 350, value: inconclusive, wantReason: ReasonFewEvaluations, message: "compared at 12:10:52 UTC"},
		"LateStep":   {reason: "a step long after the last comparison can pass", pods: withPods(stable, using("canary", 3, 0, 100e6)...), at: 20400, stepStart: 20000, value: pass, wantReason: ReasonMetricsPassed},
		"LateRise": {reason: "the extra comparison for a late step cannot fail the canary", pods: withPods(stable, func() []pod {
			pods := using("canary", 3, 0, 100e6)
			for i := range pods {
				pods[i].level = func(t float64) float64 { return 100e6 + 100e6*min(max(0, t-19000), 1) }
			}
			return pods
		}()...), at: 20400, stepStart: 20000, value: noFailure, wantReason: ReasonNotProven, message: "200M on average"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f, m := fixture{scrape: 15, pods: tc.pods}, inUse()
			if tc.worse != "" {
				m.Gauge.Worse = tc.worse
			}
			if tc.tolerance != "" {
				m.Gauge.Tolerance = &v1alpha1.Tolerance{Relative: tc.tolerance}
			}
			r := f.request(tc.at, template(m))
			r.StepStart = after(tc.stepStart)
			got, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			checkVerdict(t, tc.reason, got, tc.value, tc.wantReason, tc.message)
			if tc.next > 0 && !got.NextLook.Equal(r.Now.Add(tc.next)) {
				t.Errorf("%s: next evaluation after %s, want %s", tc.reason, got.NextLook.Sub(r.Now), tc.next)
			}
		})
	}
}

// TestGaugeIsReadOnce checks that old gauge levels are cached.
func TestGaugeIsReadOnce(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(using("stable", 8, -4000, 100), using("canary", 3, 0, 100)...)}
	e := New(func(context.Context, string) (metrics.Source, error) { return &f, nil })
	for _, at := range []float64{6000, 6015} {
		f.queries = nil
		if _, err := e.Evaluate(t.Context(), f.request(at, template(inUse()))); err != nil {
			t.Fatal(err)
		}
	}
	if len(f.queries) > 0 {
		t.Errorf("the second evaluation asked %q", f.queries)
	}
}

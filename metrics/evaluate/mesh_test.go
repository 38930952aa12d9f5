package evaluate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

// sidecars is a fixture with a mesh. The callers' proxies count per version, and the pods' proxies per pod.
type sidecars struct {
	fixture
	// none is true if the pods have no proxies.
	none bool
	// unaware is true if the pods' proxies see no failures, as with client timeouts.
	unaware bool
}

func (s *sidecars) Counters(_ context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	parsed, err := promql.ParseSelector(string(selector))
	if err != nil {
		return nil, err
	}
	side, byPod := `side="caller"`, owners.Label == ""
	if byPod {
		side = `side="pod"`
	}
	if s.none && byPod || !strings.Contains(string(selector), side) {
		return nil, nil
	}
	var found []metrics.Series
	for _, code := range []string{"200", "500"} {
		sums := map[string]*metrics.Series{}
		for i, p := range s.pods {
			owner := p.name
			if !byPod {
				owner = map[bool]string{true: "web-canary", false: "web"}[p.name[0] == 'c']
			}
			labels := map[string]string{"__name__": "answers_total", "side": strings.Trim(side[5:], `"`), "code": code, "owner": owner}
			if !parsed.Matches(labels) || !slices.Contains(owners.Names, owner) {
				continue
			}
			one, ok := sums[owner]
			if !ok {
				one = &metrics.Series{Owner: owner, Labels: labels}
				sums[owner] = one
			}
			if !byPod {
				i = len(s.pods) - 1 // One proxy calls all pods. It is scraped at the same times as the last pod.
			}
			var samples []metrics.Sample
			for _, t := range s.scrapes(i, start, end) {
				if t < p.born && byPod {
					continue
				}
				value := p.failed(t)
				if byPod && s.unaware {
					value = 0
				}
				if code == "200" {
					value = p.served(t) - value
				}
				samples = append(samples, metrics.Sample{Time: after(t), Value: value})
			}
			for k, sample := range samples {
				if k < len(one.Samples) {
					one.Samples[k].Value += sample.Value
				} else {
					one.Samples = append(one.Samples, sample)
				}
			}
		}
		for _, one := range sums {
			found = append(found, *one)
		}
	}
	return found, nil
}

// TestMesh checks that the pods' own proxies are used to estimate variation and to find cold and outlier pods.
func TestMesh(t *testing.T) {
	counters := &metrics.RequestCounters{
		Total: []v1alpha1.Selector{`answers_total{side="caller"}`}, Failed: []v1alpha1.Selector{`answers_total{side="caller",code="500"}`},
		PodTotal: []v1alpha1.Selector{`answers_total{side="pod"}`}, PodFailed: []v1alpha1.Selector{`answers_total{side="pod",code="500"}`},
		ServiceLabel: "service", NamespaceLabel: "namespace",
	}
	// coldStart is like steady, with 5% more errors in the first 45 seconds.
	coldStart := func(name string, from, rate, share float64) pod {
		p := steady(name, from, rate, share)
		warm := p.failed
		p.failed = func(t float64) float64 { return warm(t) + float64(int(p.served(min(t, from+45))/20)) }
		return p
	}
	alike, oneWorse := slices.Repeat([]float64{0.001}, 5), []pod{steady("canary-1", 0, 20, 0.02), steady("canary-2", 0, 20, 0.001)}
	for name, tc := range map[string]struct {
		reason string
		// shares holds the error ratios of the stable pods.
		shares        []float64
		canary        []pod
		none, unaware bool
		want          v1alpha1.VerdictValue
	}{
		"Uneven":         {reason: "the canary pod differs no more than other pods do", shares: []float64{0.006, 0.01, 0.015, 0.02, 0.03}, canary: []pod{steady("canary-1", 0, 20, 0.03)}, want: pass},
		"Broken":         {reason: "the canary pod differs far more than other pods do", shares: []float64{0.006, 0.01, 0.015, 0.02, 0.03}, canary: []pod{steady("canary-1", 0, 20, 0.3)}, want: fail},
		"Even":           {reason: "if all pods are alike, a factor of two is significant", shares: []float64{0.016, 0.016, 0.016, 0.016, 0.016}, canary: []pod{steady("canary-1", 0, 20, 0.035)}, want: fail},
		"Ambient":        {reason: "without sidecars, the usual variation between pods is assumed", shares: []float64{0.006, 0.01, 0.015, 0.02, 0.03}, canary: []pod{steady("canary-1", 0, 20, 0.027)}, none: true, want: pass},
		"Outlier":        {reason: "a pod's own proxy attributes the errors to that pod", shares: alike, canary: oneWorse, want: pass},
		"OutlierUnseen":  {reason: "errors that only callers see count against the version", shares: alike, canary: oneWorse, unaware: true, want: fail},
		"OutlierAmbient": {reason: "errors of pods without proxies count against the version", shares: alike, canary: oneWorse, none: true, want: fail},
		"Cold": {reason: "every new pod has its own warm-up", shares: []float64{0.001, 0.001, 0.001, 0.001, 0.001}, canary: []pod{
			coldStart("canary-1", 0, 20, 0.001), coldStart("canary-2", 300, 20, 0.001), coldStart("canary-3", 600, 20, 0.001), coldStart("canary-4", 900, 20, 0.001),
		}, want: pass},
	} {
		t.Run(name, func(t *testing.T) {
			s := &sidecars{fixture: fixture{scrape: 15, pods: tc.canary}, none: tc.none, unaware: tc.unaware}
			for i, share := range tc.shares {
				s.pods = append(s.pods, steady(fmt.Sprintf("stable-%d", i), -4000, 30, share))
			}
			metric := signal()
			metric.Ratio.MaxRatio = ""
			e := New(func(context.Context, string) (metrics.Source, error) { return s, nil })
			var got metrics.Verdict
			for at := 60.0; at <= 1800 && got.Value != fail; at += 60 {
				request := s.request(at, template(metric))
				request.StableServices, request.CanaryServices, request.Requests, request.WarmUp = []string{"web"}, []string{"web-canary"}, counters, time.Minute
				var err error
				if got, err = e.Evaluate(t.Context(), request); err != nil {
					t.Fatal(err)
				}
			}
			if got.Value != tc.want {
				t.Errorf("%s: got %s %q, want %s", tc.reason, got.Value, got.Message, tc.want)
			}
		})
	}
}

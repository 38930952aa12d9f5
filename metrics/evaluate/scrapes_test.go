package evaluate

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// Counters returns the series up of the simulated pods, which are scraped from their start on.
func (c *countersRelease) Counters(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	c.queries++

	var all []metrics.Series
	for _, name := range owners.Names {
		p := c.pods[name]
		if p == nil {
			continue
		}

		up := metrics.Series{Owner: name}
		for at := end; at.After(start) && at.After(after(p.born)); at = at.Add(-time.Duration(c.scrape) * time.Second) {
			up.Samples = append([]metrics.Sample{{Time: at, Value: 1}}, up.Samples...)
		}
		if len(up.Samples) > 0 {
			all = append(all, up)
		}
	}

	return all, c.err
}

// targets is a fixture whose series up have further labels, and whose pods may have a second target.
type targets struct {
	*fixture
	labels map[string]string
	// sidecars has the value of the second target's series for each version, by the first letter of the pods' names.
	sidecars map[byte]float64
	// hasIdlePort adds a target without metrics to each pod.
	hasIdlePort bool
}

func (s *targets) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	all, err := s.fixture.Counters(ctx, selector, owners, start, end)
	if selector != "up" {
		return all, err
	}

	for _, up := range all {
		maps.Copy(up.Labels, s.labels)

		if value, ok := s.sidecars[up.Owner[0]]; ok {
			all = append(all, otherTarget(up, "4191", value))
		}
		if s.hasIdlePort {
			all = append(all, otherTarget(up, "7000", 0))
		}
	}

	return all, err
}

// otherTarget returns the series up for another port of the same pod.
func otherTarget(up metrics.Series, port string, value float64) metrics.Series {
	other := metrics.Series{Owner: up.Owner, Labels: map[string]string{"__name__": "up", "job": "app", "instance": "10.0.0.1:" + port}}
	for _, sample := range up.Samples {
		other.Samples = append(other.Samples, metrics.Sample{Time: sample.Time, Value: value})
	}

	return other
}

func TestSamples(t *testing.T) {
	memory := v1alpha1.Metric{Name: "memory", Type: v1alpha1.MetricGauge, Gauge: &v1alpha1.GaugeMetric{Value: "memory_bytes"}}
	renamed := errorRate("")
	renamed.Ratio.Bad, renamed.Ratio.Total = `former_total{code=~"5.."}`, "former_total"
	advisory := errorRate("")
	advisory.Role = v1alpha1.RoleAdvisory

	noTarget := func(s *targets, _ *metrics.Request) { s.pods[1].unscraped = true }
	unexposed := func(s *targets, r *metrics.Request) {
		s.pods[1] = steady("c1", 0, 0, 0)
		r.IsUnexposed = true
	}
	byService := func(s *targets, r *metrics.Request) {
		unexposed(s, r)
		noTarget(s, r)
		s.labels["service"] = "web"
	}

	for name, tc := range map[string]struct {
		metric  v1alpha1.Metric
		seconds float64
		edit    func(*targets, *metrics.Request)
		want    evidence.Samples
		message string
	}{
		"a scraped canary":       {metric: errorRate(""), seconds: 60, edit: func(*targets, *metrics.Request) {}, want: evidence.SamplesPresent},
		"one without traffic":    {metric: errorRate(""), seconds: 60, edit: unexposed, want: evidence.SamplesPresent},
		"a new canary":           {metric: errorRate(""), seconds: 60, edit: noTarget, want: evidence.SamplesMissing},
		"no target":              {metric: errorRate(""), seconds: 121, edit: noTarget, want: evidence.SamplesUnseen, message: "no target"},
		"a gauge":                {metric: memory, seconds: 121, edit: noTarget, want: evidence.SamplesUnseen, message: "no target for 1 of 1 pods"},
		"a default value":        {metric: latency(), seconds: 200, edit: noTarget, want: evidence.SamplesUnseen},
		"an advisory metric":     {metric: advisory, seconds: 121, edit: noTarget, want: evidence.SamplesUnknown},
		"a counter that is gone": {metric: renamed, seconds: 121, edit: func(*targets, *metrics.Request) {}, want: evidence.SamplesUnseen},
		"beside one that is not": {
			metric: renamed, seconds: 121, want: evidence.SamplesMissing,
			edit: func(_ *targets, r *metrics.Request) { r.Templates = append(r.Templates, template(errorRate(""))) },
		},
		"failing scrapes": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnseen, message: "up is 0",
			edit: func(s *targets, _ *metrics.Request) { s.pods[1].down = true },
		},
		"failing scrapes beside a proxy": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnseen, message: "one of their ports (up is 0 for",
			edit: func(s *targets, _ *metrics.Request) {
				s.pods[1].down = true
				s.sidecars = map[byte]float64{'c': 1, 's': 1}
			},
		},
		"failing scrapes beside a proxy and a port without metrics": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnseen,
			edit: func(s *targets, _ *metrics.Request) {
				s.pods[1].down = true
				s.sidecars, s.hasIdlePort = map[byte]float64{'c': 1, 's': 1}, true
			},
		},
		"failing scrapes after a Service has switched": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnseen,
			edit: func(s *targets, r *metrics.Request) {
				s.pods[0].gone = 1
				s.pods[1].down = true
				r.AllTraffic = true
			},
		},
		"a job that fails for both versions": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesPresent,
			edit: func(s *targets, r *metrics.Request) {
				unexposed(s, r)
				s.sidecars = map[byte]float64{'c': 0, 's': 0}
			},
		},
		"scrapes that stop": {
			metric: errorRate(""), seconds: 300, want: evidence.SamplesUnseen,
			edit: func(s *targets, _ *metrics.Request) { s.pods[1].gone = 170 },
		},
		"scrapes that have just stopped": {
			metric: errorRate(""), seconds: 300, want: evidence.SamplesMissing,
			edit: func(s *targets, _ *metrics.Request) { s.pods[1].gone = 230 },
		},
		"a source that is down": {
			metric: errorRate(""), seconds: 300, want: evidence.SamplesMissing,
			edit: func(s *targets, _ *metrics.Request) { s.err = errors.New("connection refused") },
		},
		"a source that scrapes nothing": {
			metric: errorRate(""), seconds: 300, want: evidence.SamplesMissing,
			edit: func(s *targets, _ *metrics.Request) { s.outages = [][2]float64{{60, 1000}} },
		},
		"a source that has just come back": {
			metric: errorRate(""), seconds: 300.5, want: evidence.SamplesMissing,
			edit: func(s *targets, _ *metrics.Request) { s.outages = [][2]float64{{60, 299}} },
		},
		"pods that have replaced unscraped ones": {
			metric: errorRate(""), seconds: 300, want: evidence.SamplesPresent,
			edit: func(_ *targets, r *metrics.Request) {
				r.CanaryPods = append(r.CanaryPods, "c-deleted")
				r.CanaryReplicas = 1
			},
		},
		"a Service that does not select the canary yet": {metric: errorRate(""), seconds: 121, edit: byService, want: evidence.SamplesUnknown},
		"a route's Service": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnseen,
			edit: func(s *targets, r *metrics.Request) {
				byService(s, r)
				r.CanaryServices = []string{"web-canary"}
			},
		},
		"counters that only callers export": {
			metric: errorRate(""), seconds: 121, want: evidence.SamplesUnknown,
			edit: func(s *targets, r *metrics.Request) {
				unexposed(s, r)
				s.noUp = true
			},
		},
		"a query that has a value only with traffic": {
			metric: latency(), seconds: 200, want: evidence.SamplesPresent,
			edit: func(s *targets, r *metrics.Request) {
				unexposed(s, r)
				s.value = func(float64) metrics.Value { return metrics.Value{Missing: metrics.NotANumber} }
			},
		},
		"a query before its first value": {metric: latency(), seconds: 10, edit: func(*targets, *metrics.Request) {}, want: evidence.SamplesMissing},
	} {
		t.Run(name, func(t *testing.T) {
			source := &targets{labels: map[string]string{"job": "app"}, fixture: &fixture{
				scrape: 15, pods: []pod{steady("s1", -500, 2, 0), steady("c1", 0, 2, 0)},
				value: func(float64) metrics.Value { return metrics.Value{} },
			}}
			request := source.request(tc.seconds, template(tc.metric))
			tc.edit(source, &request)

			v, err := NewSequential(func(context.Context, string) (metrics.Source, error) { return source, nil }).Evaluate(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}

			if v.Samples != tc.want || !strings.Contains(v.Message, tc.message) {
				t.Errorf("got samples %d and %q, want %d and %q", v.Samples, v.Message, tc.want, tc.message)
			}
			if tc.want == evidence.SamplesUnseen && v.Step != v1alpha1.VerdictNoData {
				t.Errorf("got the verdict %s for an unscraped canary", v.Step)
			}
		})
	}
}

func TestBlindAnalysis(t *testing.T) {
	withRole := func(m v1alpha1.Metric, role v1alpha1.MetricRole) v1alpha1.Metric {
		m.Role = role
		return m
	}
	slow := v1alpha1.Metric{Name: "slow", Type: v1alpha1.MetricLatency, Latency: &v1alpha1.LatencyMetric{Histogram: "request_seconds"}}

	for name, tc := range map[string]struct {
		metric   v1alpha1.Metric
		accepted []v1alpha1.Finding
		want     bool
	}{
		"errors":            {metric: errorRate("")},
		"a guardrail":       {metric: withRole(errorRate(""), v1alpha1.RoleGuardrail)},
		"advisory errors":   {metric: withRole(errorRate(""), v1alpha1.RoleAdvisory), want: true},
		"a renamed counter": {metric: errorRate(""), accepted: []v1alpha1.Finding{{Type: v1alpha1.FindingUncounted, Percent: 100}}, want: true},
		"latency":           {metric: slow, want: true},
		"counters":          {metric: v1alpha1.Metric{Name: "counters", Type: v1alpha1.MetricCounters}, want: true},
	} {
		f := &fixture{scrape: 15, pods: []pod{steady("s1", -500, 2, 0), steady("c1", 0, 2, 0)}}
		request := f.request(300, template(tc.metric))
		request.Accepted = tc.accepted

		v, err := f.evaluator().Evaluate(t.Context(), request)
		if err != nil || v.IsBlind != tc.want {
			t.Errorf("%s: got blind %t and the error %v, want %t", name, v.IsBlind, err, tc.want)
		}
	}
}

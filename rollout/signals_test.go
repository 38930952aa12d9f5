package rollout

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestSignals checks that signals use the counters of the gateway or mesh, and are rejected if there are none.
func TestSignals(t *testing.T) {
	of := func(metric v1alpha1.Metric) []metrics.Template {
		return []metrics.Template{{Ref: "ClusterAnalysisTemplate/golden-signals", Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{metric}}}}
	}
	signal := of(v1alpha1.Metric{Name: "errors", Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}})
	slow := of(v1alpha1.Metric{Name: "latency", Latency: &v1alpha1.LatencyMetric{Signal: v1alpha1.SignalRequestDuration}})
	own := of(v1alpha1.Metric{Name: "errors", Ratio: &v1alpha1.RatioMetric{Bad: "bad", Total: "total"}})
	ownSlow := of(v1alpha1.Metric{Name: "latency", Latency: &v1alpha1.LatencyMetric{Histogram: "duration"}})
	counters := &evidence.RequestCounters{Total: []v1alpha1.Selector{"total"}, Failed: []v1alpha1.Selector{"total{failed=\"yes\"}"}, Durations: []v1alpha1.Selector{"duration"}, ServiceLabel: "s", NamespaceLabel: "n"}
	refused := func(signal, why, instead string) []decide.Problem {
		return []decide.Problem{{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.analysis.templateRefs", Message: "ClusterAnalysisTemplate/golden-signals: signal " + signal +
			" needs the metrics of Istio, Linkerd, ingress-nginx or Traefik, and " + why + ": write " + instead + " instead"}}
	}
	refusedErrors := func(why string) []decide.Problem {
		return refused(`RequestErrors of metric "errors"`, why, "bad and total, with counters of the pods' own,")
	}
	cases := map[string]struct {
		reason    string
		rollout   *v1alpha1.Rollout
		templates []metrics.Template
		seen      providers.Observation
		want      *metrics.RequestCounters
		problems  []decide.Problem
	}{
		"Mesh": {
			reason: "a mesh provides its request counters", rollout: newRollout(routed("web")), templates: signal,
			seen: providers.Observation{Requests: counters},
			want: &metrics.RequestCounters{Total: counters.Total, Failed: counters.Failed, Durations: counters.Durations, ServiceLabel: "s", NamespaceLabel: "n"},
		},
		"NotYet": {reason: "the routes' data plane is not known yet", rollout: newRollout(routed("web")), templates: signal},
		"Gateway": {
			reason: "an unknown gateway has no known counters", rollout: newRollout(routed("web")), templates: signal,
			seen: providers.Observation{Uncounted: "HTTPRoute/web is carried by nginx"}, problems: refusedErrors("HTTPRoute/web is carried by nginx"),
		},
		"Native": {reason: "without a route, no proxy counts requests", rollout: newRollout(), templates: signal, problems: refusedErrors("no route carries the traffic")},
		"Slow": {
			reason: "without a route nothing measures latency", rollout: newRollout(), templates: slow,
			problems: refused(`RequestDuration of metric "latency"`, "no route carries the traffic", "histogram, with one of the pods' own,"),
		},
		"OwnCounter":   {reason: "the pods' own counters need no route", rollout: newRollout(), templates: own},
		"OwnHistogram": {reason: "the pods' own histograms need no route", rollout: newRollout(), templates: ownSlow},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, tc.rollout)
			s.templates = tc.templates
			s.routes = func(providers.Target, bool) (providers.Observation, error) { return tc.seen, nil }
			o, err := s.observe(t.Context(), s.rollout(), false)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tc.problems, o.input.Problems); diff != "" {
				t.Errorf("%s: problems (-want +got):\n%s", tc.reason, diff)
			}
			if diff := cmp.Diff(tc.want, o.subject().Requests); diff != "" {
				t.Errorf("%s: asked for (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

package curves

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// isolatedGateway is a source that refuses all queries but those with a pattern.
type isolatedGateway struct{ metrics.Source }

func (isolatedGateway) Counters(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, _, _ time.Time) ([]metrics.Series, error) {
	if owners.Pattern == "" {
		return nil, &metrics.Error{Failure: metrics.BadQuery}
	}
	return []metrics.Series{{Owner: "web"}}, nil
}

func TestGatewayCounters(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	source := &v1alpha1.MetricSource{Spec: v1alpha1.MetricSourceSpec{Prometheus: &v1alpha1.PrometheusSource{
		RequestsByService: &v1alpha1.ServiceRequests{Total: "gw", Failed: `gw{code="500"}`, ServicePattern: "{{namespace}}/{{service}}"},
	}}}
	source.Name = "edge"
	r := NewReader(Options{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(source).Build()})
	got, err := r.counters(t.Context(), isolatedGateway{}, v1alpha1.ProviderGatewayAPI, &metrics.Request{Templates: []metrics.Template{{
		Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: "edge", Metrics: []v1alpha1.Metric{{Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}}}},
	}}})
	if err != nil || got == nil || got.Total[0] != "gw" {
		t.Errorf("got %+v, %v, want the counters of the MetricSource", got, err)
	}
}

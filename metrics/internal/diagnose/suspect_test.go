package diagnose

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// constant is a source whose queries all give 1.
type constant struct{ metrics.ConditionsOnly }

func (constant) Values(context.Context, string, string, metrics.QueryRange) ([]metrics.Value, error) {
	return []metrics.Value{{Value: 1}}, nil
}

// TestAdviceOnVersions checks that the advice on a file and on a cluster is the same, and fits the series.
func TestAdviceOnVersions(t *testing.T) {
	const byPod, byService = `add pod=~"{{canaryPods}}"`, "select the Service NAME-canary"
	for selector, want := range map[string]string{
		`requests_total`: byPod,
		`istio_requests_total{reporter="destination",destination_workload="pay"}`:     byPod,
		`istio_requests_total{reporter="source",destination_service="pay.a"}`:         byService,
		`istio_requests_total{reporter="source",destination_service="pay-canary.a"}`:  "",
		`nginx_ingress_controller_requests{service="pay"}`:                            byService,
		`nginx_ingress_controller_requests{service="pay",canary!=""}`:                 "",
		`traefik_service_requests_total{service="a-pay-canary-80@kubernetesgateway"}`: "",
	} {
		m := v1alpha1.ConditionMetric{Query: "sum(rate(" + selector + "[1m]))"}
		onFile := fmt.Sprint(Suspect(v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Condition: &m}}}, nil))
		onCluster, ok, err := TryCondition(t.Context(), constant{}, metrics.Template{}, m, metrics.Owners{Namespace: "a", Workload: "pay"}, time.Now())
		if !ok || err != nil || want == "" && (onFile != "[]" || onCluster != "the query gives 1") {
			t.Errorf("%s: got %s and %q, %v", selector, onFile, onCluster, err)
		}
		for _, got := range []string{onFile, onCluster} {
			if !strings.Contains(got, want) || want != byPod && strings.Contains(got, "canaryPods") {
				t.Errorf("%s: got %s, want only %s", selector, got, want)
			}
		}
	}
}

package curves

import (
	"context"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
)

// counters returns the traffic provider's request counters if a metric uses a signal. The controller finds the
// provider from the routes. Users may not be allowed to read routes, so this function checks which series exist.
func counters(ctx context.Context, source metrics.Source, by v1alpha1.TrafficProvider, request *metrics.Request) (*metrics.RequestCounters, error) {
	if !slices.ContainsFunc(request.Templates, hasSignal) {
		return nil, nil
	}
	candidates := []evidence.RequestCounters{istio.Counters(), linkerd.RouteCounters()}
	if by == v1alpha1.ProviderLinkerd {
		candidates = []evidence.RequestCounters{linkerd.ProfileCounters()}
	}
	for _, c := range candidates {
		services := metrics.Owners{
			Namespace: request.Namespace, Names: slices.Concat(request.StableServices, request.CanaryServices),
			Label: c.ServiceLabel, NamespaceLabel: c.NamespaceLabel,
		}
		for _, total := range c.Total {
			series, err := source.Counters(ctx, total, services, request.Now.Add(-evaluate.Lately), request.Now)
			if err != nil {
				return nil, fmt.Errorf("cannot find what counts the requests: %w", err)
			}
			if len(series) > 0 {
				return &c, nil
			}
		}
	}
	return nil, nil
}

func hasSignal(t metrics.Template) bool {
	return slices.ContainsFunc(t.Spec.Metrics, func(m v1alpha1.Metric) bool {
		return m.Ratio != nil && m.Ratio.Signal != "" || m.Latency != nil && m.Latency.Signal != ""
	})
}

package rollout

import (
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// counted notes in which series what carries the routes counts requests.
func (o *observation) counted(seen providers.Observation) {
	o.uncounted = seen.Uncounted
	if o.provider == nil {
		o.uncounted = "no route carries the traffic"
	}
	o.requests = seen.Requests
}

// signalProblems are metrics that name a signal where nothing is known to count it: the
// first one.
func (o *observation) signalProblems() []decide.Problem {
	if o.uncounted == "" {
		return nil
	}
	for _, template := range o.templates {
		for _, metric := range template.Spec.Metrics {
			signal, instead := signalOf(metric)
			if signal == "" {
				continue
			}
			return []decide.Problem{{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.analysis.templateRefs", Message: fmt.Sprintf(
				"%s: signal %s of metric %q needs the metrics of Istio, Linkerd, ingress-nginx or Traefik, and %s: write %s instead",
				template.Ref, signal, metric.Name, o.uncounted, instead)}}
		}
	}
	return nil
}

// signalOf is the signal that a metric names, empty for none, and what may stand in its
// place.
func signalOf(metric v1alpha1.Metric) (signal v1alpha1.Signal, instead string) {
	switch {
	case metric.Ratio != nil:
		return metric.Ratio.Signal, "bad and total, with counters of the pods' own,"
	case metric.Latency != nil:
		return metric.Latency.Signal, "histogram, with one of the pods' own,"
	}
	return "", ""
}

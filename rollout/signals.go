package rollout

import (
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// setCounters stores the request counters of the gateway or mesh, or the reason why there are none.
func (o *observation) setCounters(seen providers.Observation) {
	o.uncounted = seen.Uncounted
	switch {
	case o.rollout.Spec.IsStatefulSet():
		o.uncounted = "they cannot tell the versions of a StatefulSet apart"
	case o.provider == nil:
		o.uncounted = "no route carries the traffic"
	}
	o.requests = seen.Requests
}

// signalProblems returns a problem for the first metric that uses a signal, if no known gateway or mesh
// provides signals.
func (o *observation) signalProblems() []decide.Problem {
	if o.uncounted == "" {
		return nil
	}
	need, instead := o.signalNeed()
	if need == "" {
		return nil
	}
	return []decide.Problem{{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.analysis.templateRefs",
		Message: fmt.Sprintf("%s, and %s: write %s instead", need, o.uncounted, instead)}}
}

// signalNeed describes the first metric that uses a signal, or returns "", and the fields to suggest instead.
func (o *observation) signalNeed() (need, instead string) {
	for _, template := range o.templates {
		for _, metric := range template.Spec.Metrics {
			if signal, instead := signalOf(metric); signal != "" {
				return fmt.Sprintf("%s: signal %s of metric %q needs the metrics of Istio, Linkerd, ingress-nginx or Traefik", template.Ref, signal, metric.Name), instead
			}
		}
	}
	return "", ""
}

// signalOf returns the signal that a metric uses, or "", and the fields to suggest instead.
func signalOf(metric v1alpha1.Metric) (signal v1alpha1.Signal, instead string) {
	switch {
	case metric.Ratio != nil:
		return metric.Ratio.Signal, "bad and total, with counters of the pods' own,"
	case metric.Latency != nil:
		return metric.Latency.Signal, "histogram, with one of the pods' own,"
	}
	return "", ""
}

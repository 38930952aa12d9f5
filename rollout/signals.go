package rollout

import (
	"context"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/class"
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

// observeGatewayCounters takes the counters of an unknown gateway from the MetricSource, if that supplies
// all signals that the templates use. Otherwise it names the missing field in o.sourceAdvice.
func (r *Reconciler) observeGatewayCounters(ctx context.Context, o *observation) error {
	if o.uncounted == "" || o.provider == nil || o.rollout.Spec.IsStatefulSet() {
		return nil
	}
	var counters *evidence.RequestCounters
	for _, template := range o.templates {
		for _, metric := range template.Spec.Metrics {
			signal, _ := signalOf(metric)
			if signal == "" {
				continue
			}
			if counters == nil {
				source, _, err := analysis.FindSource(ctx, r.Cached, template.Spec.MetricSourceName)
				if err != nil {
					return fmt.Errorf("cannot find the gateway's counters: %w", err)
				}
				counters = evidence.SourceCounters(source)
			}
			field, isSet := "failed", counters != nil && len(counters.Failed) > 0
			if signal == v1alpha1.SignalRequestDuration {
				field, isSet = "duration", counters != nil && len(counters.Durations) > 0
			}
			if !isSet {
				o.sourceAdvice = ", or set requestsByService." + field + " in the MetricSource"
				return nil
			}
		}
	}
	if counters != nil {
		o.requests, o.uncounted = counters, ""
	}
	return nil
}

// observeUnmeasurable reports a route whose share nothing can measure. That takes no query, so the
// status of a step says it from the start.
func (r *Reconciler) observeUnmeasurable(ctx context.Context, o *observation) error {
	if m := o.input.Measured; o.provider == nil || !measured(o.rollout) || m != nil && m.Total > 0 {
		return nil
	}
	for _, template := range o.templates {
		for _, metric := range template.Spec.Metrics {
			if metric.Ratio != nil || metric.Latency != nil {
				return nil
			}
		}
	}
	name, _ := analysis.ShareSource(o.templates)
	source, _, err := analysis.FindSource(ctx, r.Cached, name)
	switch {
	case err != nil:
		return fmt.Errorf("cannot find what measures the share: %w", err)
	case source == nil || source.Spec.Prometheus == nil:
		o.input.Measured = &decide.Measured{Problem: "no Prometheus is the default MetricSource: set the chart's metricSource.create and metricSource.url"}
	case o.uncounted != "" && source.Spec.Prometheus.RequestsByService == nil:
		o.input.Measured = &decide.Measured{Problem: "no request counter is known: add an analysis with a Ratio of the pods' requests, or set requestsByService in MetricSource " + source.Name}
	}
	return nil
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

	problem := decide.Problem{
		Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.analysis.templateRefs",
		Message: fmt.Sprintf("%s, and %s: write %s instead", need, o.uncounted, instead),
	}
	if slices.Contains(o.defaulted, class.FieldAnalysis) { // The team may not be able to edit the class's template.
		problem.Field = "spec.analysis"
		problem.Message = fmt.Sprintf("the default analysis of RolloutClass %q cannot run: %s, and %s: set spec.analysis to a template with the pods' own metrics",
			o.class.Name, need, o.uncounted)
	}
	problem.Message += o.sourceAdvice
	return []decide.Problem{problem}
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

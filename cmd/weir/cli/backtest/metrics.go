package backtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/sidecar"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/words"
)

// KeepTestable removes the metrics that have no past samples by pod, and calls leftOut for each.
func (s *Subject) KeepTestable(leftOut func(name, why string)) error {
	return s.filter(leftOut, func(m v1alpha1.Metric) (string, error) {
		switch from := metrics.SourceType(m); {
		case metrics.UsesRequestSignal(m):
			return "mesh proxies count per Service, not per pod", nil
		case metrics.FindsLeak(m):
			return "a gauge with a limit is judged only after a promotion", nil
		case m.Type == v1alpha1.MetricCounters:
			return "it never rolls back, and what it holds depends on the new pods of earlier releases", nil
		case from != v1alpha1.SourcePrometheus:
			return "it needs a MetricSource of type " + from + ", and a backtest reads only Prometheus", nil
		}
		return "", nil
	})
}

// FindCalls finds the pods' mesh proxy by its series at the given time. It removes the metrics of type
// Neighbors that have no series, and calls leftOut for each, because they would pass every run untested.
func (s *Subject) FindCalls(ctx context.Context, source metrics.Source, at time.Time, leftOut func(name, why string)) error {
	return s.filter(leftOut, func(m v1alpha1.Metric) (string, error) {
		if m.Neighbors == nil {
			return "", nil
		}
		none := fmt.Sprintf("at %s, no pod of %s had ", words.Clock(at), s.Workload)
		if m.Neighbors.Signal == "" {
			if ok, err := s.hasSeries(ctx, source, m.Neighbors.Calls, at); ok || err != nil {
				return "", err
			}
			return none + "series of " + string(m.Neighbors.Calls), nil
		}
		for _, proxy := range sidecar.All() {
			if ok, err := s.hasSeries(ctx, source, proxy.Calls.Total[0], at); ok || err != nil {
				s.calls = &proxy
				return "", err
			}
		}
		return none + "a proxy of Istio or Linkerd that counted calls", nil
	})
}

// hasSeries reports whether the workload's pods have series of a counter at the given time.
func (s *Subject) hasSeries(ctx context.Context, source metrics.Source, counter v1alpha1.Selector, at time.Time) (bool, error) {
	pods, err := s.finder(source).Near(ctx, at)
	if err != nil || len(pods) == 0 {
		return false, err
	}
	owners := metrics.Owners{Namespace: s.Namespace, Names: pickEvenly(slices.Sorted(maps.Keys(pods)), maxPods, 0)}
	series, err := source.Counters(ctx, counter, owners, at.Add(-evaluate.Lately), at)
	if err != nil {
		return false, fmt.Errorf("cannot look for the pods' calls: %w", err)
	}
	return len(series) > 0, nil
}

// filter removes the metrics for which problem returns a text. It fails if none is left.
func (s *Subject) filter(leftOut func(name, why string), problem func(v1alpha1.Metric) (string, error)) error {
	var kept []metrics.Template
	for _, t := range s.Templates {
		all := t.Spec.Metrics
		t.Spec.Metrics = nil
		for _, m := range all {
			switch why, err := problem(m); {
			case err != nil:
				return err
			case why != "":
				leftOut(m.Name, why)
			default:
				t.Spec.Metrics = append(t.Spec.Metrics, m)
			}
		}
		if len(t.Spec.Metrics) > 0 {
			kept = append(kept, t)
		}
	}
	if s.Templates = kept; len(kept) == 0 {
		return errors.New("there is no metric to test: pass an analysis template that uses the pods' own metrics")
	}
	return nil
}

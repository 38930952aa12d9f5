package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// defaultHorizon is the longest detection time that is reported for a step without a timeout.
const defaultHorizon = 30 * time.Minute

// estimateMetrics completes the metrics of a simulated step with the time that each needs to pass and the faults
// that it detects.
func (p *planner) estimateMetrics(ctx context.Context, w *simulation, start time.Time, s *Step, plan *Plan) error {
	exposure := w.phases[len(w.phases)-1]
	if p.skipsMetrics || exposure.share == 0 { // A share of zero may also be unknown.
		return nil
	}
	for i, place := range p.required {
		m := &s.Metrics[i]
		if m.PassesAfter == nil {
			var err error
			if m.PassesAfter, err = p.passesAfter(ctx, w, start, s.Lasts.Duration, place); err != nil {
				return err
			}
		}
		if err := p.findFaults(ctx, exposure, s, m, place); err != nil {
			return err
		}
		if s.require != v1alpha1.RequirePass || m.PassesAfter != nil && m.PassesAfter.Duration <= s.timeout {
			continue
		}
		warning, err := p.unpassableWarning(ctx, exposure, s.timeout, place)
		if err != nil {
			return err
		}
		plan.warn(len(plan.Steps)+1, m.Name, warning)
	}
	return nil
}

// passesAfter estimates the time to pass for a metric that had not passed when its step ended. It
// returns nil if the metric would never pass.
func (p *planner) passesAfter(ctx context.Context, w *simulation, start time.Time, lasted time.Duration, at place) (*metav1.Duration, error) {
	// The estimate needs at least a minute of samples.
	now := start.Add(max(lasted, time.Minute+p.service.Scrape))
	v, err := evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, start, now), at.template, at.metric))
	if err != nil || v.PassAt.IsZero() || !v.PassAt.Before(metrics.Never(now)) {
		return nil, err
	}
	return &metav1.Duration{Duration: v.PassAt.Sub(start).Round(time.Second)}, nil
}

// findFaults records the smallest fault that a metric detects within one minute, ten minutes and the timeout.
func (p *planner) findFaults(ctx context.Context, step phase, s *Step, m *Metric, at place) error {
	metric := &p.templates[at.template].Spec.Metrics[at.metric]
	if metric.Type == v1alpha1.MetricGauge || metric.Type == v1alpha1.MetricCondition {
		return nil // These types count no events, so they have no fault rate.
	}
	last := cmp.Or(s.timeout, defaultHorizon)
	step.from = begin
	found := func(within time.Duration, fault float64) (bool, error) {
		w := p.simulation()
		if metric.Type != v1alpha1.MetricCount && !w.inPlace {
			w.stable = min(w.stable, maxStablePods)
		}
		w.phases = []phase{step}
		w.fault = faults{failed: max(fault, w.baseline), slow: fault, events: fault}
		v, err := evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, begin, begin.Add(within)), at.template, at.metric))
		return v.Value == v1alpha1.VerdictFail, err
	}
	least, floor := 0.0, minFault
	if metric.Type == v1alpha1.MetricRatio {
		floor = max(floor, p.service.Baseline) // Assume that the canary fails at least as often as stable.
	}
	times := []time.Duration{time.Minute, 10 * time.Minute, last}
	slices.Sort(times) // Each result is an upper bound for the next.
	for _, within := range slices.Compact(times) {
		var err error
		if least, err = smallest(floor, least, func(fault float64) (bool, error) { return found(within, fault) }); err != nil {
			return err
		}
		f := Found{Within: metav1.Duration{Duration: within}, Share: least}
		if metric.Type == v1alpha1.MetricCount {
			f.Share, f.EventsPerHour = 0, least*time.Hour.Seconds()
		}
		m.Found = append(m.Found, f)
	}
	return nil
}

const (
	// maxStablePods is the number of stable pods to simulate for request metrics. Simulated pods are identical
	// and share the same total traffic, so more pods would not change the result.
	maxStablePods = 3
	// minFault is the smallest fault to try, and precision is the relative precision of the search.
	minFault  = 1e-5
	precision = 0.08
)

// smallest returns the smallest detected fault by binary search, or zero if none is detected. If known
// is not zero, it is a fault that is known to be detected.
func smallest(floor, known float64, found func(fault float64) (bool, error)) (float64, error) {
	if known == 0 {
		if ok, err := found(1); err != nil || !ok {
			return 0, err
		}
		known = 1
	}
	isNarrow := func(low, high float64) bool { return high-low <= precision }
	exponent, err := bisect(math.Log(floor), math.Log(known), isNarrow, func(x float64) (bool, error) { return found(math.Exp(x)) })
	return math.Exp(exponent), err
}

// bisect narrows the range in which predicate becomes true, and returns its upper end.
func bisect[T float64 | time.Duration](low, high T, isNarrow func(low, high T) bool, predicate func(T) (bool, error)) (T, error) {
	for !isNarrow(low, high) {
		middle := (low + high) / 2
		ok, err := predicate(middle)
		if err != nil {
			return 0, err
		}
		if ok {
			high = middle
		} else {
			low = middle
		}
	}
	return high, nil
}

package plan

import (
	"context"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// defaultHorizon is the last time within which faults are looked for, where a step has no
// timeout.
const defaultHorizon = 30 * time.Minute

// judge finds for each metric of a step what the walk does not tell: when it would have
// passed after all, and which faults it finds.
func (p *planner) judge(ctx context.Context, w *world, start time.Time, s *Step, plan *Plan) error {
	exposure := w.phases[len(w.phases)-1]
	if exposure.share == 0 {
		return nil // There is nothing to look at, or nobody knows how much.
	}
	for i, place := range p.required {
		m := &s.Metrics[i]
		if m.PassesAfter == nil {
			var err error
			if m.PassesAfter, err = p.passesAfter(ctx, w, start, s.Lasts.Duration, place); err != nil {
				return err
			}
		}
		if err := p.find(ctx, exposure, s, m, place); err != nil {
			return err
		}
		if s.require != v1alpha1.RequirePass || m.PassesAfter != nil && m.PassesAfter.Duration <= s.timeout {
			continue
		}
		warning, err := p.hopeless(ctx, exposure, s.timeout, place)
		if err != nil {
			return err
		}
		plan.warn(len(plan.Steps)+1, m.Name, warning)
	}
	return nil
}

// passesAfter is when a metric can be expected to pass that has not passed when its step
// ended, nil where that will not be.
func (p *planner) passesAfter(ctx context.Context, w *world, start time.Time, lasted time.Duration, at place) (*metav1.Duration, error) {
	// An estimate needs a step that has lasted for a while.
	now := start.Add(max(lasted, time.Minute+p.service.Scrape))
	v, err := evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, start, now), at.template, at.metric))
	if err != nil || v.PassAt.IsZero() || !v.PassAt.Before(metrics.Never(now)) {
		return nil, err
	}
	return &metav1.Duration{Duration: v.PassAt.Sub(start).Round(time.Second)}, nil
}

// find says which faults a metric finds within a minute, ten minutes, and the timeout.
func (p *planner) find(ctx context.Context, step phase, s *Step, m *Metric, at place) error {
	metric := &p.templates[at.template].Spec.Metrics[at.metric]
	if metric.Type == v1alpha1.MetricGauge || metric.Type == v1alpha1.MetricCondition {
		return nil // They count nothing: how bad a value is, is for the template to say.
	}
	last := defaultHorizon
	if s.timeout > 0 {
		last = s.timeout
	}
	step.from = begin
	found := func(within time.Duration, fault float64) (bool, error) {
		w := p.world()
		if metric.Type != v1alpha1.MetricCount {
			w.stable = min(w.stable, alike)
		}
		w.phases = []phase{step}
		w.fault = faults{failed: max(fault, w.baseline), slow: fault, events: fault}
		v, err := evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, begin, begin.Add(within)), at.template, at.metric))
		return v.Value == v1alpha1.VerdictFail, err
	}
	least, floor := 0.0, slightest
	if metric.Type == v1alpha1.MetricRatio {
		floor = max(floor, p.service.Baseline) // A version is as bad as the stable one at least.
	}
	times := []time.Duration{time.Minute, 10 * time.Minute, last}
	slices.Sort(times) // What is found sooner is found later, too.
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
	// alike is how many stable pods tell as much as any number, where requests are counted:
	// they have what all have together, and in an imagined service they do not differ.
	alike = 3
	// slightest fault that is tried, and precision of the answer.
	slightest = 1e-5
	precision = 0.08
)

// smallest is the smallest fault that is found, zero when none is. One that was found in
// less time is found now, too.
func smallest(floor, known float64, found func(fault float64) (bool, error)) (float64, error) {
	if known == 0 {
		if ok, err := found(1); err != nil || !ok {
			return 0, err
		}
		known = 1
	}
	low, high := math.Log(floor), math.Log(known)
	for high-low > precision {
		middle := (low + high) / 2
		ok, err := found(math.Exp(middle))
		if err != nil {
			return 0, err
		}
		if ok {
			high = middle
		} else {
			low = middle
		}
	}
	return math.Exp(high), nil
}

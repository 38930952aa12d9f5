package plan

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// maxRate is a request rate so high that more traffic would not help a metric pass.
	maxRate = 1e6
	// maxWait is the limit of the search for a metric's time to pass.
	maxWait = 24 * time.Hour
)

// unpassableWarning returns a warning if no version can pass the metric within timeout at any request rate. It
// returns nil if more traffic would be enough.
func (p *planner) unpassableWarning(ctx context.Context, step phase, timeout time.Duration, at place) (*Warning, error) {
	step.from = begin
	evaluateAt := func(rate float64, after time.Duration) (metrics.Verdict, error) {
		w := p.simulation()
		w.rate, w.phases = rate, []phase{step}
		return evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, begin, begin.Add(after)), at.template, at.metric))
	}
	takes, err := earliest(timeout, p.service.Scrape, func(after time.Duration) (bool, error) {
		v, err := evaluateAt(maxRate, after)
		return v.Step == v1alpha1.VerdictPass, err
	})
	switch {
	case err != nil || takes == timeout:
		return nil, err
	case takes == 0:
		v, err := evaluateAt(p.service.Rate, maxWait) // Use the real rate, so that users recognize the numbers.
		if err != nil {
			return nil, err
		}
		return &Warning{cause: v.Reason, Message: "no version can pass: " + v.Metrics[0].Message}, nil
	}
	message := fmt.Sprintf("no version can pass within the timeout of %s, because a pass takes at least %s: %s",
		words.Span(Round(timeout)), About(takes), remedy(p.templates[at.template].Spec.Metrics[at.metric].Type))
	return &Warning{cause: message, Message: message}, nil
}

// earliest returns the shortest duration, at least from, for which the predicate is true. It returns
// zero if there is none up to maxWait.
func earliest(from, precision time.Duration, predicate func(time.Duration) (bool, error)) (time.Duration, error) {
	early, late := time.Duration(0), from
	for {
		ok, err := predicate(late)
		if err != nil || !ok && late >= maxWait {
			return 0, err
		}
		if ok {
			break
		}
		early, late = late, 2*late
	}
	isNarrow := func(early, late time.Duration) bool { return early == 0 || late-early <= max(precision, early/50) }
	return bisect(early, late, isNarrow, predicate)
}

// remedy returns advice for a metric that needs longer than its step's timeout.
func remedy(t v1alpha1.MetricType) string {
	const longer = "give the analysis a longer timeout"
	switch t {
	case v1alpha1.MetricCondition:
		return longer + ", or the metric a shorter interval or a smaller outOf"
	case v1alpha1.MetricGauge:
		return longer
	default:
		return longer + " or a shorter warmUp"
	}
}

// Round rounds d for display: to the minute if it is an hour or more, and otherwise to the second.
func Round(d time.Duration) time.Duration {
	if d >= time.Hour {
		return d.Round(time.Minute)
	}
	return d.Round(time.Second)
}

// About formats an estimated duration, rounded to a few percent.
func About(d time.Duration) string {
	switch {
	case d > 10*time.Minute:
		d = d.Round(time.Minute)
	case d > 2*time.Minute:
		d = d.Round(15 * time.Second)
	}
	return words.Span(Round(d))
}

// warn adds a warning about a metric in a step, merging it with the same warning from other steps. It
// ignores nil.
func (p *Plan) warn(step int, metric string, warning *Warning) {
	if warning == nil {
		return
	}
	warning.Metric = metric
	i := slices.IndexFunc(p.Warnings, func(w Warning) bool { return w.Metric == warning.Metric && w.cause == warning.cause })
	if i < 0 {
		i = len(p.Warnings)
		p.Warnings = append(p.Warnings, *warning)
	}
	p.Warnings[i].Steps = append(p.Warnings[i].Steps, step)
}

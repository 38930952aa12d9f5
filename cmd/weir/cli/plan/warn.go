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
	// plenty of requests a second: with so many a metric that does not pass never will.
	plenty = 1e6
	// longest wait that is looked for.
	longest = 24 * time.Hour
)

// hopeless warns of a metric that no version can pass within a time, however many requests
// there are. It is nil where only requests are missing.
func (p *planner) hopeless(ctx context.Context, step phase, timeout time.Duration, at place) (*Warning, error) {
	step.from = begin
	look := func(rate float64, after time.Duration) (metrics.Verdict, error) {
		w := p.world()
		w.rate, w.phases = rate, []phase{step}
		return evaluator(w).Evaluate(ctx, evaluate.Alone(p.request(w, begin, begin.Add(after)), at.template, at.metric))
	}
	takes, err := earliest(timeout, p.service.Scrape, func(after time.Duration) (bool, error) {
		v, err := look(plenty, after)
		return v.Step == v1alpha1.VerdictPass, err
	})
	switch {
	case err != nil || takes == timeout:
		return nil, err
	case takes == 0:
		v, err := look(p.service.Rate, longest) // In numbers that people know.
		if err != nil {
			return nil, err
		}
		return &Warning{cause: v.Reason, Message: "no version can pass: " + v.Metrics[0].Message}, nil
	}
	message := fmt.Sprintf("no version can pass within the timeout of %s, because a pass takes at least %s: %s",
		words.Span(Round(timeout)), About(takes), remedy(p.templates[at.template].Spec.Metrics[at.metric].Type))
	return &Warning{cause: message, Message: message}, nil
}

// earliest is the time, not before another one, from which on something is so; zero when it
// is not within the longest wait.
func earliest(from, precision time.Duration, so func(time.Duration) (bool, error)) (time.Duration, error) {
	early, late := time.Duration(0), from
	for ok := false; !ok; {
		var err error
		if ok, err = so(late); err != nil {
			return 0, err
		}
		switch {
		case ok:
		case late >= longest:
			return 0, nil
		default:
			early, late = late, 2*late
		}
	}
	for early > 0 && late-early > max(precision, early/50) {
		middle := (early + late) / 2
		ok, err := so(middle)
		if err != nil {
			return 0, err
		}
		if ok {
			late = middle
		} else {
			early = middle
		}
	}
	return late, nil
}

// remedy for a metric that takes longer than its step waits.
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

// About is a duration that is reckoned, and so known to a few percent.
func About(d time.Duration) string {
	switch {
	case d > 10*time.Minute:
		d = d.Round(time.Minute)
	case d > 2*time.Minute:
		d = d.Round(15 * time.Second)
	}
	return words.Span(Round(d))
}

// warn adds a warning, if there is one, about a metric in a step, or the step to the same
// warning.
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

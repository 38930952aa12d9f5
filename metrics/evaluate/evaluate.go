package evaluate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// usualAlpha is the probability that a good release fails, over all its metrics and
	// looks, where the request does not say.
	usualAlpha = 0.01
	// beta is the probability that a step passes though a Ratio is much worse
	// than its limit.
	beta = 0.05
	// retry is when to look again after data were missing, soon as long as it is
	// not known how often there are new ones.
	retry = 5 * time.Second
	soon  = 2 * time.Second
	// shown is how many metrics a message names.
	shown = 3
	// maxMessage and maxMetricMessage are the limits of the API.
	maxMessage, maxMetricMessage = 1024, 256
)

// Sources gives the source of a MetricSource by its name; an empty name means
// the default one. It may be called from several goroutines.
type Sources func(ctx context.Context, name string) (metrics.Source, error)

// Evaluator evaluates releases. It is safe for use by several goroutines.
type Evaluator struct {
	sources Sources
	memory  memory
}

// New makes an Evaluator. Sources are told apart by comparing them, so they must
// be comparable, as pointers are.
func New(sources Sources) *Evaluator {
	return &Evaluator{sources: sources, memory: memory{histories: map[memoryKey]*remembered{}}}
}

// outcome is what one metric says.
type outcome struct {
	// value since the release began, step since the step began.
	value, step v1alpha1.VerdictValue
	reason      string
	message     string
	// canary and stable are what was seen of each version.
	canary, stable string
	// newest is the time of the newest data; missingSince since when there are
	// none, zero when the data do not say.
	newest, missingSince time.Time
	// next is when another look can say more, passAt when a pass of the step can be
	// expected, zero when that cannot be said. soonest is when one could have been had at
	// this traffic without a fault of the canary, zero when that is not known.
	next, passAt, soonest time.Time
	// work is what the pods of both versions have counted in the step.
	work evidence.Work
	// lone says that the metric fails, or does not pass, because of a single pod that is a
	// little worse.
	lone bool
	// excess is by how much a canary that is alone does worse at the moment than it should, if it does.
	excess      float64
	mayBeChance bool
}

// look is one evaluation.
type look struct {
	request metrics.Request
	sources Sources
	memory  *memory
	// alpha is the part of the false rollbacks that each metric may have.
	alpha float64
	// unanswered are the errors of each source that has left metrics without an answer in this
	// look. After mostUnanswered it is not asked again: each of many metrics would wait for the
	// time-out. One may be the fault of the question.
	unanswered map[string][]error
}

const mostUnanswered = 2

// Evaluate makes one look at a release. Trouble with the data is part of the
// verdict; an error means that the context was cancelled.
func (e *Evaluator) Evaluate(ctx context.Context, request metrics.Request) (metrics.Verdict, error) {
	l := e.look(request)
	// A metric that is only shown must not use up the time of those that count.
	outcomes := map[[2]int]outcome{}
	for _, advisory := range []bool{false, true} {
		for i, template := range request.Templates {
			for j, metric := range template.Spec.Metrics {
				if advisory == (metric.Role == v1alpha1.RoleAdvisory) {
					outcomes[[2]int{i, j}] = l.metric(ctx, template, metric)
				}
			}
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return metrics.Verdict{}, fmt.Errorf("cannot evaluate %s/%s: %w", request.Namespace, request.Workload, ctx.Err())
	}
	c := newCombination(l.request)
	for i, template := range request.Templates {
		for j, metric := range template.Spec.Metrics {
			c.add(template, metric, outcomes[[2]int{i, j}])
		}
	}
	return c.verdict(), nil
}

func (e *Evaluator) look(request metrics.Request) *look {
	return &look{
		request: normal(request), sources: e.sources, memory: &e.memory, unanswered: map[string][]error{},
		alpha: cmp.Or(request.FalseRollbackRate, usualAlpha) / float64(max(1, tests(request.Templates))),
	}
}

// normal counts in the milliseconds of the query API.
func normal(r metrics.Request) metrics.Request {
	r.Start = r.Start.Truncate(time.Millisecond)
	r.Now = r.Now.Truncate(time.Millisecond)
	if !r.StepStart.IsZero() {
		r.StepStart = r.StepStart.Truncate(time.Millisecond)
	}
	return r
}

// tests is the number of metrics that may fail the release by chance. A Condition is a
// rule, of which nobody knows how often it is wrong.
func tests(templates []metrics.Template) int {
	number := 0
	for _, t := range templates {
		for _, m := range t.Spec.Metrics {
			if m.Type != v1alpha1.MetricCondition && m.Role != v1alpha1.RoleAdvisory {
				number++
			}
		}
	}
	return number
}

// metric evaluates one metric.
func (l *look) metric(ctx context.Context, template metrics.Template, metric v1alpha1.Metric) outcome {
	var o outcome
	err := l.ask(ctx, template, func(source metrics.Source) (err error) {
		if err = l.findReplaced(ctx, source); err == nil {
			o, err = l.measured(ctx, source, template, metric)
		}
		return err
	})
	if err != nil {
		return l.missing(err)
	}
	return o
}

// ask a source about a metric, unless it has left others without an answer.
func (l *look) ask(ctx context.Context, template metrics.Template, about func(metrics.Source) error) error {
	name := template.Spec.MetricSourceName
	if errs := l.unanswered[name]; len(errs) >= mostUnanswered {
		return errs[0]
	}
	source, err := l.sources(ctx, name)
	if err != nil {
		return &metrics.Error{Failure: metrics.SourceUnavailable, Message: err.Error()}
	}
	err = about(forTemplate(source, template))
	var failure *metrics.Error
	if errors.As(err, &failure) && failure.Failure == metrics.SourceUnavailable {
		l.unanswered[name] = append(l.unanswered[name], err)
	}
	return err
}

// forTemplate returns the source that runs the queries of a template. A source that isolates
// namespaces has another one for the templates that are exempt.
func forTemplate(source metrics.Source, template metrics.Template) metrics.Source {
	if s, ok := source.(interface {
		ForTemplate(template metrics.Template) metrics.Source
	}); ok {
		return s.ForTemplate(template)
	}
	return source
}

// measured evaluates a metric by its type.
func (l *look) measured(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.Metric) (outcome, error) {
	switch {
	case metric.Type == v1alpha1.MetricRatio && metric.Ratio != nil:
		return l.ratio(ctx, source, *metric.Ratio)
	case metric.Type == v1alpha1.MetricLatency && metric.Latency != nil:
		return l.latency(ctx, source, *metric.Latency)
	case metric.Type == v1alpha1.MetricCount && metric.Count != nil:
		return l.events(ctx, source, *metric.Count)
	case metric.Type == v1alpha1.MetricGauge && metric.Gauge != nil:
		return l.gauge(ctx, source, *metric.Gauge)
	case metric.Type == v1alpha1.MetricCondition && metric.Condition != nil:
		return l.condition(ctx, source, template, *metric.Condition)
	}
	return outcome{}, &metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("type %s does not say what to measure", metric.Type)}
}

// missing is the outcome of a metric without data.
func (l *look) missing(err error) outcome {
	reason := metrics.SourceUnavailable
	var failure *metrics.Error
	if errors.As(err, &failure) {
		reason = failure.Failure
	}
	return l.noData(reason, err.Error(), time.Time{})
}

// noData is the outcome of a metric without usable data.
func (l *look) noData(reason metrics.Failure, message string, since time.Time) outcome {
	return outcome{
		value: v1alpha1.VerdictNoData, step: v1alpha1.VerdictNoData,
		reason: string(reason), message: message, missingSince: since, next: l.request.Now.Add(retry),
	}
}

// inconclusive is the outcome of a metric about which nothing can be said yet.
func (l *look) inconclusive(reason, message string) outcome {
	return outcome{
		value: v1alpha1.VerdictInconclusive, step: v1alpha1.VerdictInconclusive,
		reason: reason, message: message, next: l.request.Now.Add(soon),
	}
}

// early tells whether an exposure is so young that first samples may still come.
func (l *look) early(since time.Time) bool { return l.request.Now.Sub(since) < tally.Grace }

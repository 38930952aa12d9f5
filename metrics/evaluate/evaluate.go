package evaluate

import (
	"errors"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// defaultAlpha is the default probability that a good release fails, across all metrics and evaluations.
	defaultAlpha = 0.01
	// beta is the probability that a step passes though a Ratio is much worse
	// than its limit.
	beta = 0.05
	// retryInterval is the delay before the next evaluation if data is missing. initialInterval is the delay
	// while the scrape interval is unknown.
	retryInterval   = 5 * time.Second
	initialInterval = 2 * time.Second
	// maxListedMetrics is the maximum number of metrics named in a message.
	maxListedMetrics = 3
	// maxMessage, maxMetricMessage and maxValue are the limits of the API.
	maxMessage, maxMetricMessage, maxValue = 1024, 256, 64
)

// outcome is the result of evaluating one metric.
type outcome struct {
	// value is the verdict for the whole release, and step the verdict for the current step.
	value, step v1alpha1.VerdictValue
	reason      string
	message     string
	// err is set if the verdict is NoData because a part of the evidence is missing.
	err error
	// canary and stable are the observed values, formatted for display.
	canary, stable string
	figures        figures
	// newest is the time of the newest sample, and missingSince the start of a data gap. Zero means unknown.
	newest, missingSince time.Time
	// next is when to evaluate again. passAt is when the step is expected to pass, and soonest is when a
	// fault-free canary would pass at the current traffic. Both are zero if unknown.
	next, passAt, soonest time.Time
	// delay is the delay of the source.
	delay time.Duration
	// work holds the event counts of both versions in this step.
	work evidence.Work
	// needsSecondPod is true if the metric fails or stalls because the only canary pod is slightly worse.
	needsSecondPod bool
	// looksWorse is true if the canary is worse than tolerated, without proof. isDoubtful is true if a person must decide.
	looksWorse, isDoubtful bool
	// identities say what is doubtful or looks worse. needsNoPass is true if a person has accepted the latter.
	identities  []v1alpha1.Finding
	needsNoPass bool
	// isSuspected is true if a check wants more data about a sign of harm. It changes only the reason of the verdict.
	isSuspected bool
	// isSkew is true if the doubt is about version skew.
	isSkew bool
	// failing is set only by a Ratio.
	failing failing
	// served says how far the canary's pods have warmed up. Only a Latency sets it.
	served served
	// excess is the size of the current regression of a canary that has all traffic, or zero.
	excess      float64
	mayBeChance bool
	// isBrief is true if that regression is a failure that has only just begun.
	isBrief bool
	// decliningSlice names the slice that has the regression, if only one has.
	decliningSlice string
	// notices are the differences that neither fail nor delay the release.
	notices []v1alpha1.Notice
	// counters is what later releases should know about the canary's counters.
	counters *v1alpha1.CanaryCounters
	// slices lists the worst slices, and wait asks for more time to test them.
	slices []listedSlice
	wait   evidence.Wait
	// handled is the work of a canary without a route.
	handled evidence.Handled
	// samples is how well the metric sees the canary, and counted what a metric that counts events has read.
	samples evidence.Samples
	counted counted
	// isScraped is true if the metric lacks samples of the canary, although that is scraped again and again.
	isScraped bool
	// unfair marks the windows in which cold or overloaded pods rule out a comparison.
	unfair []bool
}

// isFinal reports whether o is a failure that needs no confirmation.
func (o outcome) isFinal() bool { return o.value == v1alpha1.VerdictFail && !o.needsSecondPod }

// blocks reports whether o keeps any step from ending.
func (o outcome) blocks() bool {
	return rank[o.step] >= rank[v1alpha1.VerdictNoData] || o.reason == ReasonNoWork || o.excess > 0
}

// isCalm reports whether o has its data, and no sign of harm.
func (o outcome) isCalm() bool {
	return !o.blocks() && !o.looksWorse && !o.isSuspected && !o.isDoubtful
}

// undecided returns o for a canary that looks worse. It has no estimate, so it does not count as low traffic.
func (o outcome) undecided(message string) outcome {
	o.value, o.step, o.reason, o.message = v1alpha1.VerdictNoFailure, v1alpha1.VerdictNoFailure, ReasonNotProven, message
	o.passAt, o.soonest = time.Time{}, time.Time{}
	return o
}

// noticing returns o with another notice.
func (o outcome) noticing(subject, message string) outcome {
	o.notices = append(o.notices, v1alpha1.Notice{Subject: subject, Message: message})
	return o
}

// evaluation judges one metric. Its methods are functions of its fields: they neither query nor block.
type evaluation struct {
	request  feed.Request
	evidence *feed.Evidence
	// name identifies the metric among those of all templates.
	name string
	// isGuardrail is true if no step waits for the metric to pass.
	isGuardrail bool
	// alpha is the metric's share of the false rollback rate.
	alpha float64
	// comparison is set once a Ratio, Latency or Count has been parsed.
	comparison comparison
	// hasColdPods is true if the counts include cold pods that cannot be left out.
	hasColdPods bool
}

// with returns a copy of e with the evidence for another request or comparison.
func (e *evaluation) with(request feed.Request, c comparison) *evaluation {
	other := *e
	other.request, other.comparison, other.evidence = request, c, e.evidence.For(request, c.Measure)
	return &other
}

// variant is like with, but the result is kept under k.
func (e *evaluation) variant(k key, request feed.Request, c comparison) *evaluation {
	other, _ := feed.Derive(e.evidence, k, func() (*evaluation, error) { return e.with(request, c), nil })
	return other
}

// judgeRefined judges the evaluation that refine returns. If refine lacks evidence, e takes its place, but can only fail.
func (e *evaluation) judgeRefined(k key, refine func() (*evaluation, error), judge func(*evaluation) outcome) outcome {
	refined, err := feed.Derive(e.evidence, k, refine)
	if err == nil {
		return judge(refined)
	}
	if o := judge(e); o.value == v1alpha1.VerdictFail {
		return o
	}
	return e.errorOutcome(err)
}

// metric returns the outcome of a metric of any type.
func (e *evaluation) metric(template metrics.Template, metric v1alpha1.Metric) outcome {
	switch {
	case metric.Neighbors != nil:
		return e.neighbors(template, *metric.Neighbors)
	case metric.Type == v1alpha1.MetricCounters:
		return e.allCounters(template, metric)
	case metrics.FindsLeak(metric) && !e.request.IsPromoted:
		return e.awaitGrowth()
	case e.evidence.SourceError() != nil:
		return e.errorOutcome(e.evidence.SourceError())
	}
	return e.judgeRefined(stablePodsKey, e.withStablePods, func(e *evaluation) outcome { return e.evaluateByType(template, metric) })
}

// withStablePods returns e with the pods of a stable version that is gone.
func (e *evaluation) withStablePods() (_ *evaluation, err error) {
	request := e.request
	request.StablePods, err = e.evidence.StablePods()
	return e.with(request, e.comparison), err
}

func (e *evaluation) evaluateByType(template metrics.Template, metric v1alpha1.Metric) outcome {
	switch {
	case e.request.IsRolling() && metrics.UsesRequestSignal(metric):
		return e.rollingSignal(metric)
	case metric.Type == v1alpha1.MetricRatio && metric.Ratio != nil, metric.Type == v1alpha1.MetricLatency && metric.Latency != nil,
		metric.Type == v1alpha1.MetricCount && metric.Count != nil:
		return e.events(metric)
	case metrics.FindsLeak(metric):
		return e.orNoData(e.findLeak(*metric.Gauge))
	case metric.Type == v1alpha1.MetricGauge && metric.Gauge != nil:
		return e.orNoData(e.gauge(*metric.Gauge))
	case metric.Type == v1alpha1.MetricCondition && metric.Condition != nil:
		return e.orNoData(e.condition(template, *metric.Condition))
	}
	return e.errorOutcome(&metrics.Error{Failure: metrics.BadQuery, Message: fmt.Sprintf("type %s does not say what to measure", metric.Type)})
}

// orNoData returns o, or the outcome of err if there is one.
func (e *evaluation) orNoData(o outcome, err error) outcome {
	if err != nil {
		return e.errorOutcome(err)
	}
	return o
}

// errorOutcome converts an error to a NoData outcome.
func (e *evaluation) errorOutcome(err error) outcome {
	reason := metrics.SourceUnavailable
	if failure, ok := errors.AsType[*metrics.Error](err); ok {
		reason = failure.Failure
	}
	o := e.noData(reason, err.Error(), time.Time{})
	if o.err = err; errors.Is(err, feed.ErrNoRoom) {
		o.next = e.request.Now.Add(maxPollInterval)
	}
	return o
}

func (e *evaluation) noData(reason metrics.Failure, message string, since time.Time) outcome {
	return outcome{
		value: v1alpha1.VerdictNoData, step: v1alpha1.VerdictNoData,
		reason: string(reason), message: message, missingSince: since, next: e.request.Now.Add(retryInterval),
	}
}

func (e *evaluation) inconclusive(reason, message string) outcome {
	return outcome{
		value: v1alpha1.VerdictInconclusive, step: v1alpha1.VerdictInconclusive,
		reason: reason, message: message, next: e.request.Now.Add(initialInterval),
	}
}

// inGracePeriod reports whether the first samples of an exposure that began at since may still be on their way.
func (e *evaluation) inGracePeriod(since time.Time) bool {
	return e.request.Now.Sub(since) < tally.Grace
}

// stepStart returns the start of the current step, or of the release if no step has started.
func (e *evaluation) stepStart() time.Time {
	return tally.Later(e.request.Start, e.request.StepStart)
}

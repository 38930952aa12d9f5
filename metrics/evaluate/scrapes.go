package evaluate

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/diagnose"
	"github.com/weir-dev/weir/metrics/tally"
)

// withSamples returns o with whether the metric can see the canary. If only the stable pods are scraped, any outcome
// without a sign of harm becomes NoData: a query with a default value, for example, would pass a canary that it lacks.
func (e *evaluation) withSamples(metric v1alpha1.Metric, o outcome) outcome {
	r := &e.request
	if isAfterRelease(&r.Request) || !e.dependsOn(metric) || e.canaryReplicas() == 0 {
		return o
	}

	if e.lacksSamples(metric, o) {
		o.samples = evidence.SamplesMissing
	}

	showsHarm := o.value == v1alpha1.VerdictFail || o.isDoubtful
	if showsHarm || o.err != nil || !readsPods(metric) {
		return o
	}

	if len(r.CanaryPods) == 0 {
		o.samples = evidence.SamplesMissing // The pod watch lags.
		return o
	}

	if o.counted.hasCanary || o.counters != nil {
		o.samples = max(o.samples, evidence.SamplesPresent)
		return o
	}

	// Counters keep a step with traffic from ending until they have been compared, or are known to be missing.
	isWarmingUp := o.reason == ReasonNotSeenYet || o.reason == evidence.ReasonMeasuring
	if metric.Type == v1alpha1.MetricCounters && isWarmingUp && !r.IsUnexposed {
		return o
	}

	return e.orNoData(e.compareScrapes(o))
}

// dependsOn reports whether no step may end without the data of a metric. Counters are optional beside other metrics,
// because many pods have none.
func (e *evaluation) dependsOn(metric v1alpha1.Metric) bool {
	if metric.Type == v1alpha1.MetricCounters {
		return metric.Role != v1alpha1.RoleAdvisory && !hasMetric(e.request.Templates, metrics.NeedsPass)
	}

	return metrics.NeedsData(metric)
}

// hasMetric reports whether any metric of the templates matches.
func hasMetric(templates []metrics.Template, matches func(v1alpha1.Metric) bool) bool {
	return slices.ContainsFunc(templates, func(t metrics.Template) bool { return slices.ContainsFunc(t.Spec.Metrics, matches) })
}

// lacksSamples reports whether o lacks samples that the canary should have at its exposure.
func (e *evaluation) lacksSamples(metric v1alpha1.Metric, o outcome) bool {
	isMissing := o.value == v1alpha1.VerdictNoData

	switch {
	case metric.Type == v1alpha1.MetricCounters:
		return isMissing // Their comparison needs minutes, and has a wait of its own.
	case metric.Condition == nil:
		return isMissing || o.reason == ReasonNotSeenYet
	case e.request.IsUnexposed:
		// Many queries, such as a ratio of requests, have a value only while there is traffic.
		isEmpty := o.reason == string(metrics.NoSeries) || o.reason == string(metrics.NotANumber)
		return isMissing && !isEmpty
	default:
		awaitsFirstValue := o.newest.IsZero() && o.reason != ReasonNoControl
		return isMissing || awaitsFirstValue
	}
}

// readsPods reports whether a metric selects series of the canary's pods in Prometheus.
func readsPods(metric v1alpha1.Metric) bool {
	if metric.Condition == nil {
		return !metrics.UsesRequestSignal(metric)
	}

	isPrometheus := metrics.SourceType(metric) == v1alpha1.SourcePrometheus

	return isPrometheus && slices.Contains(placeholdersOf(*metric.Condition), "canaryPods")
}

// compareScrapes implements withSamples for a metric that has not shown recent samples of the canary.
func (e *evaluation) compareScrapes(o outcome) (outcome, error) {
	canary, err := e.evidence.RecentTargets(tally.Canary)
	if err != nil {
		return o, err
	}
	if canary.Successes > 0 && !canary.HasFailingJob() {
		o.isScraped = canary.Successes > 1
		o.samples = max(o.samples, evidence.SamplesPresent)
		return o, nil
	}

	stable, err := e.evidence.RecentTargets(tally.Stable)
	if err != nil {
		return o, err
	}

	switch {
	case canary.Successes > 0 && !canary.FailsUnlike(stable):
		// A job that fails for both versions, as for a port without metrics, hides nothing.
		o.samples = max(o.samples, evidence.SamplesPresent)
	case e.isFoundOnlyWithTraffic(o, canary, stable):
		o.samples = evidence.SamplesUnknown
	case stable.Successes == 0 && !canary.FailsUnlike(stable):
		// The source scrapes neither version, so only the metric itself can tell whether it has data. A failing job
		// still counts, because the stable pods are no targets any more once a plain Service has switched.
	case stable.Successes == 1, e.inGracePeriod(e.lastGrowth()):
		// After an outage of the source, it may just not have been the canary's turn yet.
		o.samples = evidence.SamplesMissing
	default:
		return e.unscraped(o, canary), nil
	}

	return o, nil
}

// isFoundOnlyWithTraffic reports whether the source cannot know a canary without traffic, so that waiting for its
// samples would never end.
func (e *evaluation) isFoundOnlyWithTraffic(o outcome, canary, stable diagnose.Targets) bool {
	isTarget := canary.Successes > 0 || canary.HasFailingJob()
	if isTarget || !e.request.IsUnexposed {
		return false
	}

	if stable.Successes == 0 {
		return o.counted.hasStable // Callers or a gateway count the pods' requests.
	}

	// Without a route, no Service selects the canary yet.
	return stable.IsByService && !e.routed()
}

// unscraped returns the outcome for a canary whose pods are not scraped, unlike the stable ones.
func (e *evaluation) unscraped(o outcome, canary diagnose.Targets) outcome {
	// Only the evaluation that has counted the requests knows their series.
	message := cmp.Or(o.counted.requests, e).whyUnseen(canary)

	missing := e.noData(metrics.NoSeries, message, time.Time{})
	missing.notices = o.notices
	missing.wait = o.wait
	missing.newest = o.newest
	missing.missingSince = o.missingSince
	missing.samples = evidence.SamplesUnseen

	return missing
}

// whyUnseen explains why the source has no samples of a canary with the given targets, or returns "". Pods that push
// their series are no targets, so a missing label is the better explanation.
func (e *evaluation) whyUnseen(canary diagnose.Targets) string {
	return cmp.Or(e.evidence.WhyUnlabeled(), canary.Explain())
}

// lacksAllRequests reports whether the canary is scraped, but every Ratio names series that neither version has had
// for minutes. That happens after a version that has renamed them was promoted.
func (a *analysis) lacksAllRequests() bool {
	lacksAll := false
	for _, m := range a.metrics {
		if !metrics.ShowsFailures(m.Metric) {
			continue
		}

		if m.Ratio == nil || !m.evaluation.lacksSeries(m.outcome) {
			return false
		}

		lacksAll = true
	}

	return lacksAll
}

// lacksSeries reports whether o has found no series of either version, although the canary has been scraped for minutes.
func (e *evaluation) lacksSeries(o outcome) bool {
	if o.counted.hasCanary || o.counted.hasStable {
		return false
	}

	return o.isScraped && o.reason == string(metrics.NoSeries) && !e.inGracePeriod(e.lastGrowth())
}

// seesFailures reports whether a metric would show that the canary's requests fail. A Ratio of the pods' own counters
// would not, once a person has accepted that they count nothing.
func (a *analysis) seesFailures(m v1alpha1.Metric) bool {
	isSilent := m.Ratio != nil && readsPods(m) && a.request.Accepted.CoversIdle()

	return metrics.ShowsFailures(m) && !isSilent
}

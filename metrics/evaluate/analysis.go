package evaluate

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
)

// analysis holds the metrics of all templates during one evaluation of a release.
type analysis struct {
	request metrics.Request
	// metrics has the order of the templates, and byUrgency the order in which they are read.
	metrics, byUrgency []*analyzedMetric
	// lackedUsers is the latest result of missingUsers.
	lackedUsers int
	// isStableUnfit and mayHarmStable are the latest results of findStableUnfit and findHarmToStable.
	isStableUnfit, mayHarmStable bool
}

// analyzedMetric is a metric with its evidence and its latest outcome.
type analyzedMetric struct {
	v1alpha1.Metric
	template metrics.Template
	// evidence has not been opened.
	evidence *feed.Evidence
	// evaluation gets its request and evidence from open.
	evaluation evaluation
	outcome    outcome
}

func newAnalysis(reader *feed.Reader, request metrics.Request) *analysis {
	a := &analysis{request: request}
	alpha := cmp.Or(request.FalseRollbackRate, defaultAlpha) / float64(max(1, countTests(&request)))
	for _, template := range request.Templates {
		for _, metric := range template.Spec.Metrics {
			request := request
			if (metric.Gauge != nil || metric.Condition != nil) && request.ResumedAt.After(request.Start) {
				request.Start = request.ResumedAt.Truncate(time.Millisecond)
			}
			e := evaluation{name: template.Ref + "/" + metric.Name, isGuardrail: metric.Role == v1alpha1.RoleGuardrail, alpha: alpha}
			a.metrics = append(a.metrics, &analyzedMetric{Metric: metric, template: template, evidence: reader.Evidence(request), evaluation: e})
		}
	}
	a.byUrgency = slices.Clone(a.metrics)
	slices.SortStableFunc(a.byUrgency, func(x, y *analyzedMetric) int { return cmp.Compare(orderOf(x.Metric), orderOf(y.Metric)) })
	return a
}

// orderOf returns when a metric is read. Those that matter less or may be slow come later.
func orderOf(metric v1alpha1.Metric) int {
	switch {
	case !metrics.NeedsData(metric):
		return 2
	case metrics.SourceType(metric) != v1alpha1.SourcePrometheus:
		return 1
	}
	return 0
}

// judge updates the outcomes from the evidence so far, and reports whether the release has failed.
func (a *analysis) judge() (hasFailed bool) {
	for _, m := range a.byUrgency {
		m.outcome, _ = feed.Derive(m.evidence, outcomeKey, func() (outcome, error) { return m.judge(), nil })
	}

	var isPending bool
	a.isStableUnfit, isPending = a.findStableUnfit()
	a.mayHarmStable = a.findHarmToStable()

	for _, m := range a.metrics {
		mayBeSetAside := isPending && comparesOtherThanFailures(m.Metric)
		if m.outcome.isFinal() && a.inEffect(m.Metric).Role != v1alpha1.RoleAdvisory && !mayBeSetAside {
			hasFailed = true
		}
	}

	if !hasFailed {
		a.lackedUsers = a.missingUsers()
	}

	return hasFailed
}

// progress summarizes the outcomes of the metrics that a step waits for.
func (a *analysis) progress() feed.Progress {
	p := feed.Progress{IsCalm: true, MayPass: true, HasPassed: true}
	for _, m := range a.metrics {
		if o := &m.outcome; metrics.NeedsData(a.inEffect(m.Metric)) {
			hasPassed := o.step == v1alpha1.VerdictPass || !metrics.NeedsPass(m.Metric)
			p.IsCalm = p.IsCalm && o.isCalm()
			p.MayPass, p.HasPassed = p.MayPass && (hasPassed || m.Latency != nil), p.HasPassed && hasPassed
		}
	}
	return p
}

// verdict merges the outcomes.
func (a *analysis) verdict() metrics.Verdict {
	c := newCombination(a.requestInEffect())
	for _, m := range a.metrics {
		o := m.outcome
		if why := a.whySetAside(m.Metric); why != "" {
			o = o.setAside(why)
		}
		c.add(m.template, a.inEffect(m.Metric), o)
	}
	v := c.verdict()
	if a.mayHarmStable {
		v.StableFails = ""
	}
	if a.lacksAllRequests() {
		v.Samples = evidence.SamplesUnseen
	}
	v.MissingUsers = a.lackedUsers
	v.IsBlind = !hasMetric(a.request.Templates, a.seesFailures)
	for _, m := range a.byUrgency { // Metrics may count the same events.
		v.Handled = cmp.Or(v.Handled, m.outcome.handled)
	}
	return v
}

// open returns the evaluation of m, as of the delay of its source. It is usable even with an error.
func (m *analyzedMetric) open() (*evaluation, error) {
	opened, err := m.evidence.Open(m.template)
	opened = cmp.Or(opened, m.evidence)
	m.evaluation.request, m.evaluation.evidence = opened.Request(), opened
	return &m.evaluation, err
}

// judge returns the outcome of m.
func (m *analyzedMetric) judge() outcome {
	e, err := m.open()
	switch {
	case err != nil:
		return e.errorOutcome(err)
	case e.request.Delay > 0:
		return e.delayedMetric(m.template, m.Metric, m.evidence.Request().StepStart)
	}
	return e.judgeMetric(m.template, m.Metric)
}

// judgeMetric returns the outcome of a metric, with what applies to all types.
func (e *evaluation) judgeMetric(template metrics.Template, metric v1alpha1.Metric) outcome {
	o := e.metric(template, metric)
	o = e.withSamples(metric, o)
	o = e.excuseRenamed(o)
	if e.request.IsRevert && metric.Ratio != nil {
		return e.passByTime(o)
	}

	return e.excuseWorse(o)
}

// countTests returns the number of required metrics that use a statistical test. Conditions are excluded,
// because their false positive rate is unknown, and Counters because they never fail.
func countTests(r *metrics.Request) int {
	number := 0
	for _, t := range r.Templates {
		for _, m := range t.Spec.Metrics {
			isUnused := m.Neighbors != nil && (lacksProxy(r, m.Neighbors) || isAfterRelease(r))
			if m.Type != v1alpha1.MetricCondition && m.Type != v1alpha1.MetricCounters && m.Role != v1alpha1.RoleAdvisory && !isUnused && !metrics.FindsLeak(m) {
				number++
			}
		}
	}
	return number
}

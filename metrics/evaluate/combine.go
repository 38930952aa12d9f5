package evaluate

import (
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// rank orders verdicts: the worst has the highest.
var rank = map[v1alpha1.VerdictValue]int{
	v1alpha1.VerdictPass:         1,
	v1alpha1.VerdictNoFailure:    2,
	v1alpha1.VerdictInconclusive: 3,
	v1alpha1.VerdictNoData:       4,
	v1alpha1.VerdictFail:         5,
}

// worse gives the worse of two verdicts; an empty one is no verdict.
func worse(a, b v1alpha1.VerdictValue) v1alpha1.VerdictValue {
	if rank[a] >= rank[b] {
		return a
	}
	return b
}

// Reasons of verdicts other than NoData, whose reasons are those of
// metrics.Failure.
const (
	// ReasonLimitExceeded: a Ratio is above its limit, with the evidence needed.
	ReasonLimitExceeded = "LimitExceeded"
	// ReasonWorseThanStable: the canary is worse than the stable version by more than is
	// tolerated, with the evidence needed.
	ReasonWorseThanStable = "WorseThanStable"
	// ReasonWorseThanBefore: the stable version has no traffic, and the canary is worse than
	// that version was by more than is tolerated, with the evidence needed.
	ReasonWorseThanBefore = v1alpha1.ReasonWorseThanBefore
	// ReasonStableFailsToo: the canary breaks a limit, and so does the stable version.
	ReasonStableFailsToo = "StableFailsToo"
	// ReasonNoControl: there is no stable version to compare with.
	ReasonNoControl = "NoControl"
	// ReasonConditionFailed: a Condition was bad too often.
	ReasonConditionFailed = "ConditionFailed"
	// ReasonMetricsPassed: every required metric passed.
	ReasonMetricsPassed = "MetricsPassed"
	// ReasonNotProven: no evidence of a failure, and not enough for a pass.
	ReasonNotProven = "NotProven"
	// ReasonNoRequests: the canary has had no request.
	ReasonNoRequests = "NoRequests"
	// ReasonNoWork: the canary has had nothing to do in this step, though no route keeps requests
	// from it, and most pods of the stable version had.
	ReasonNoWork = evidence.ReasonNoWork
	// ReasonFewRequests: the canary has had too few requests to say anything.
	ReasonFewRequests = "FewRequests"
	// ReasonFewLooks: a query was asked too few times to say anything.
	ReasonFewLooks = "FewLooks"
	// ReasonNotSeenYet: the source has not seen the canary's pods yet.
	ReasonNotSeenYet = "NotSeenYet"
	// ReasonStepNotVerified: the exposure of the step is not verified yet.
	ReasonStepNotVerified = "StepNotVerified"
	// ReasonNoMetrics: there is no metric to look at.
	ReasonNoMetrics = "NoMetrics"
)

// combination gathers the outcomes of a look.
type combination struct {
	request metrics.Request
	// names counts metrics by name: those of two templates may share one.
	names   map[string]int
	value   v1alpha1.VerdictValue
	step    v1alpha1.VerdictValue
	metrics []v1alpha1.MetricStatus
	// telling are the messages of the metrics with the worst step verdict.
	telling []string
	reason  string

	newest, missingSince, next, passAt, soonest time.Time
	// unsure says that a required metric does not say when it will pass, and unknown that one
	// does not say when it could.
	unsure, unknown bool
	// work is that of the first metric that says so.
	work evidence.Work
	// proven says that a required metric fails, and not for one pod alone.
	proven bool
	// lone says that a required metric needs a second pod.
	lone     bool
	declines []evidence.Decline
	// hasControl says that a required metric has yet to pass, and has something to be compared with.
	hasControl bool
}

func newCombination(request metrics.Request) *combination {
	c := &combination{request: request, names: map[string]int{}}
	for _, t := range request.Templates {
		for _, m := range t.Spec.Metrics {
			c.names[m.Name]++
		}
	}
	return c
}

// name of a metric by which it is told from all others.
func (c *combination) name(template metrics.Template, metric v1alpha1.Metric) string {
	if c.names[metric.Name] > 1 {
		return template.Ref + "/" + metric.Name
	}
	return metric.Name
}

// add takes the outcome of one metric.
func (c *combination) add(template metrics.Template, metric v1alpha1.Metric, o outcome) {
	name := c.name(template, metric)
	if c.request.StepStart.IsZero() && rank[o.step] < rank[v1alpha1.VerdictNoData] {
		o.step = v1alpha1.VerdictInconclusive
	}
	display := o.step
	if c.request.StepStart.IsZero() {
		display = o.value
	}
	c.metrics = append(c.metrics, v1alpha1.MetricStatus{
		Name: name, Verdict: display, Canary: o.canary, Stable: o.stable,
		Message: bounded(o.message, maxMetricMessage),
	})
	c.next = tally.Earlier(c.next, o.next)
	c.newest = tally.Later(c.newest, o.newest)
	if c.work.Total == 0 {
		c.work = o.work
	}
	if metric.Role != v1alpha1.RoleAdvisory {
		c.require(name, o)
	}
}

// require takes the outcome of a metric that counts.
func (c *combination) require(name string, o outcome) {
	if o.value == v1alpha1.VerdictNoData {
		since := o.missingSince
		if since.IsZero() {
			since = c.request.Now
		}
		c.missingSince = tally.Earlier(c.missingSince, since)
	}
	if o.excess > 0 {
		c.declines = append(c.declines, evidence.Decline{Metric: name, Message: o.message, Excess: o.excess, IsProven: !o.mayBeChance, IsFailure: o.value == v1alpha1.VerdictFail})
	}
	c.lone = c.lone || o.lone
	c.proven = c.proven || o.value == v1alpha1.VerdictFail && !o.lone
	if o.step != v1alpha1.VerdictPass {
		c.hasControl = c.hasControl || o.reason != ReasonNoControl
		c.unsure = c.unsure || o.passAt.IsZero()
		c.passAt = tally.Later(c.passAt, o.passAt)
		c.unknown = c.unknown || o.soonest.IsZero()
		c.soonest = tally.Earlier(c.soonest, o.soonest)
	}
	if c.step == "" || rank[o.step] > rank[c.step] {
		c.telling, c.reason = nil, o.reason
	}
	c.value, c.step = worse(c.value, o.value), worse(c.step, o.step)
	if o.step == c.step {
		c.telling = append(c.telling, name+": "+o.message)
	}
}

// verdict is that of all metrics.
func (c *combination) verdict() metrics.Verdict {
	v := metrics.Verdict{
		Release: c.request.Release, Revision: c.request.CanaryRevision,
		Value: c.value, Step: c.step, Reason: c.reason, Metrics: c.metrics,
		WindowStart: c.request.Start, WindowEnd: c.newest,
		MissingSince: c.missingSince, NextLook: c.next, Work: c.work,
		Lone: c.lone && !c.proven, Declines: c.declines, NoControl: c.step == v1alpha1.VerdictInconclusive && !c.hasControl,
	}
	if !c.unsure && !c.request.StepStart.IsZero() {
		v.PassAt = c.passAt
	}
	if !c.unknown && !c.request.StepStart.IsZero() {
		v.SoonestPass = c.soonest
	}
	texts := c.telling
	if len(texts) > shown {
		texts = texts[:shown]
	}
	v.Message = bounded(strings.Join(texts, "; "), maxMessage)
	switch {
	case len(c.metrics) == 0:
		// A list that is empty by mistake must not pass.
		v.Value, v.Step = v1alpha1.VerdictNoData, v1alpha1.VerdictNoData
		v.Reason, v.Message = ReasonNoMetrics, "the analysis has no metric"
		v.MissingSince = c.request.Now
	case c.value == "":
		v.Value, v.Step = v1alpha1.VerdictPass, v1alpha1.VerdictPass
		v.Reason, v.Message = ReasonMetricsPassed, "no metric is required: all are advisory"
	case c.step == v1alpha1.VerdictPass:
		v.Reason = ReasonMetricsPassed
	case c.request.StepStart.IsZero() && c.step == v1alpha1.VerdictInconclusive:
		v.Reason = ReasonStepNotVerified
	}
	return v
}

package evaluate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// rank orders verdicts from best to worst.
var rank = map[v1alpha1.VerdictValue]int{
	v1alpha1.VerdictPass:         1,
	v1alpha1.VerdictNoFailure:    2,
	v1alpha1.VerdictInconclusive: 3,
	v1alpha1.VerdictNoData:       4,
	v1alpha1.VerdictFail:         5,
}

// reasonRank orders the reasons that hold a gate. Among equal verdicts, the highest one is reported.
var reasonRank = map[string]int{ReasonNoWork: 1, evidence.ReasonMeasuring: 2}

// routineReasons give way to evidence.ReasonLooksWorse. No gate depends on them.
var routineReasons = []string{
	ReasonMetricsPassed, ReasonNotProven, ReasonNoRequests, ReasonFewRequests, ReasonFewEvaluations, ReasonNotSeenYet, ReasonStepNotVerified, ReasonCoarseBuckets, ReasonNoControl,
}

// Reasons for verdicts. The reasons for NoData are the values of metrics.Failure.
const (
	// ReasonLimitExceeded means that a Ratio is significantly above its limit.
	ReasonLimitExceeded = "LimitExceeded"
	// ReasonWorseThanStable means that the canary is significantly worse than the stable version, beyond
	// the tolerance.
	ReasonWorseThanStable = "WorseThanStable"
	// ReasonWorseThanBefore is like ReasonWorseThanStable, but the stable version has no traffic, so the
	// canary was compared with its history.
	ReasonWorseThanBefore = v1alpha1.ReasonWorseThanBefore
	// ReasonStableFailsToo means that both versions exceed a limit.
	ReasonStableFailsToo = evidence.ReasonStableFailsToo
	// ReasonNoControl means that there is no stable version to compare with.
	ReasonNoControl = "NoControl"
	// ReasonConditionFailed means that a Condition had too many bad values.
	ReasonConditionFailed = "ConditionFailed"
	// ReasonMetricsPassed means that every required metric passed.
	ReasonMetricsPassed = "MetricsPassed"
	// ReasonNotProven means that there is too little evidence for either a failure or a pass.
	ReasonNotProven = "NotProven"
	// ReasonNoRequests means that the canary has received no requests.
	ReasonNoRequests = "NoRequests"
	// ReasonNoWork means that the canary was idle in this step while most stable pods were busy,
	// or that the step is too new to rule that out.
	ReasonNoWork = evidence.ReasonNoWork
	// ReasonCoarseBuckets means that a histogram would hide a slowdown, so that it cannot give a pass.
	ReasonCoarseBuckets = "CoarseBuckets"
	// ReasonFewRequests means that the canary has received too few requests for a verdict.
	ReasonFewRequests = "FewRequests"
	// ReasonFewEvaluations means that a query has been evaluated too few times for a verdict.
	ReasonFewEvaluations = "FewLooks"
	// ReasonNotSeenYet means that the source has not scraped the canary's pods yet.
	ReasonNotSeenYet = "NotSeenYet"
	// ReasonStepNotVerified means that the step's exposure has not been verified yet.
	ReasonStepNotVerified = "StepNotVerified"
	// ReasonNoMetrics means that the analysis has no metrics.
	ReasonNoMetrics = "NoMetrics"
)

// combination merges the outcomes of all metrics into one verdict.
type combination struct {
	// Verdict has the fields that are merged metric by metric. The method verdict completes it.
	metrics.Verdict
	request metrics.Request
	// names counts metrics by name, because two templates may use the same name.
	names map[string]int
	// messages holds the messages of the metrics with the worst step verdict.
	messages []string

	passAt, soonest time.Time
	// passAtUnknown and soonestUnknown are true if a required metric lacks the respective estimate.
	passAtUnknown, soonestUnknown bool
	// proven is true if a required metric fails and no second pod is needed to confirm the failure.
	proven bool
	// decisive is the index of the first required metric that fails. One that needs a second pod comes last.
	decisive int
	// needsSecondPod is true if a required metric needs a second canary pod to reach a final verdict.
	needsSecondPod bool
	// doubt and worse are the messages of the first required metrics that need a person, and that look worse.
	doubt, worse string
	// identities belong to doubt, or else to worse.
	identities []v1alpha1.Finding
	// isSuspected is true if a required metric has any sign of harm.
	isSuspected bool
	// isSkew is true if doubt is about version skew, which explains other doubts.
	isSkew bool
	// hasControl is true if a required metric has not passed yet and has data to compare with.
	hasControl bool
	slices     []listedSlice
	// hasNeighbors is true if a Neighbors metric is required.
	hasNeighbors bool
	// countersMessage is the message of the first required Counters metric.
	countersMessage string
	// needsPass is true if some metric has to pass, and hasGuardrail if a Guardrail has found nothing.
	needsPass, hasGuardrail bool
	// hasLeakCheck is true if a Gauge has a limit.
	hasLeakCheck bool
	// nextBackground and newestBackground apply only without other metrics, because each additional evaluation
	// would repeat their queries.
	nextBackground, newestBackground time.Time
}

func newCombination(request metrics.Request) *combination {
	c := &combination{request: request, names: map[string]int{}}
	for _, t := range request.Templates {
		for _, m := range t.Spec.Metrics {
			c.names[m.Name]++
			c.needsPass = c.needsPass || metrics.NeedsPass(m)
		}
	}
	return c
}

// name returns the metric's name, prefixed with its template if the name is not unique.
func (c *combination) name(template metrics.Template, metric v1alpha1.Metric) string {
	if c.names[metric.Name] > 1 {
		return template.Ref + "/" + metric.Name
	}
	return metric.Name
}

func (c *combination) add(template metrics.Template, metric v1alpha1.Metric, o outcome) {
	name := c.name(template, metric)
	if c.request.StepStart.IsZero() && rank[o.step] < rank[v1alpha1.VerdictNoData] {
		o.step = v1alpha1.VerdictInconclusive
	}
	display := o.step
	if c.request.StepStart.IsZero() {
		display = o.value
	}
	c.Metrics = append(c.Metrics, v1alpha1.MetricStatus{
		Name: name, Verdict: display, Canary: o.canary, Stable: o.stable,
		Message:     plaintext.Sanitize(o.message, maxMetricMessage),
		CanaryValue: plaintext.Sanitize(o.figures.canary, maxValue), StableValue: plaintext.Sanitize(o.figures.stable, maxValue),
		Note: plaintext.Sanitize(o.figures.note, maxMetricMessage), Threshold: o.figures.threshold, Slice: o.figures.slice,
		CanaryP95: o.figures.canaryP95, StableP95: o.figures.stableP95,
	})
	for _, s := range o.slices {
		s.status.Metric = name
		c.slices = append(c.slices, s)
	}
	if metric.Role != v1alpha1.RoleAdvisory && (!metrics.FindsLeak(metric) || c.request.IsPromoted) {
		c.Delay = max(c.Delay, o.delay)
	}
	c.Samples = max(c.Samples, o.samples)
	if metric.Type == v1alpha1.MetricCounters {
		c.addCounters(name, metric.Role != v1alpha1.RoleAdvisory, o)
		return
	}
	if metric.Neighbors != nil {
		c.addNeighbors(name, metric.Role != v1alpha1.RoleAdvisory, o)
		return
	}
	if metric.Role != v1alpha1.RoleAdvisory {
		c.addFailing(name, o.failing)
	}
	c.addNotices(name, o)
	c.NextLook = tally.Earlier(c.NextLook, o.next)
	c.WindowEnd = tally.Later(c.WindowEnd, o.newest)
	if c.Work.Total == 0 { // The first metric that reports work counts.
		c.Work = o.work
	}
	switch {
	case metrics.FindsLeak(metric):
		c.addLeak(name, o)
	case metric.Role == v1alpha1.RoleGuardrail && !c.awaitsGuardrail(o):
		c.hasGuardrail, c.Wait = true, longerWait(c.Wait, o.wait)
	case metric.Role != v1alpha1.RoleAdvisory:
		c.require(name, o)
	}
}

// addFailing merges which versions fail in a metric that is not advisory.
func (c *combination) addFailing(name string, f failing) {
	c.IsFailing = c.IsFailing || f.canary
	c.IsStableFailing = c.IsStableFailing || f.stable
	if f.onlyStable {
		c.StableFails = cmp.Or(c.StableFails, name)
	}
}

// looksHarmful reports whether any required metric has something against the canary.
func (c *combination) looksHarmful() bool {
	return c.Value == v1alpha1.VerdictFail || c.isSuspected || c.doubt != "" || c.Reason == ReasonNoWork
}

// awaitsGuardrail reports whether the outcome of a Guardrail counts as that of a required metric. A lack of requests
// does only if no other metric would notice it.
func (c *combination) awaitsGuardrail(o outcome) bool {
	isBlind := o.step == v1alpha1.VerdictInconclusive && o.reason != ReasonFewEvaluations
	return !o.isCalm() || o.value == v1alpha1.VerdictFail || o.reason == evidence.ReasonMeasuring || isBlind && !c.needsPass
}

// addNeighbors merges the outcome of a Neighbors metric, which affects the verdict only if it fails
// or has not read the calls.
func (c *combination) addNeighbors(name string, isRequired bool, o outcome) {
	c.hasNeighbors = c.hasNeighbors || isRequired
	c.addBackground(o)
	switch {
	case !isRequired:
	case o.value == v1alpha1.VerdictFail:
		c.require(name, o)
		o.notices = o.notices[1:]
	case o.value == v1alpha1.VerdictNoData, o.reason == evidence.ReasonMeasuring:
		c.require(name, o)
	}
	c.addNotices(name, o)
}

// addBackground merges the times of a metric that is read in the background.
func (c *combination) addBackground(o outcome) {
	c.nextBackground, c.newestBackground = tally.Earlier(c.nextBackground, o.next), tally.Later(c.newestBackground, o.newest)
}

func (c *combination) addNotices(name string, o outcome) {
	for _, n := range o.notices {
		n.Message = plaintext.Sanitize(name+": "+n.Message, maxMetricMessage)
		c.Notices = append(c.Notices, n)
	}
}

// require merges the outcome of the last metric, which is required.
func (c *combination) require(name string, o outcome) {
	if o.value == v1alpha1.VerdictNoData {
		c.MissingSince = tally.Earlier(c.MissingSince, cmp.Or(o.missingSince, c.request.Now))
	}
	if o.excess > 0 {
		c.Declines = append(c.Declines, evidence.Decline{Metric: name, Message: o.message, Excess: o.excess, IsProven: !o.mayBeChance, IsFailure: o.value == v1alpha1.VerdictFail, IsBrief: o.isBrief, Slice: o.decliningSlice})
	}
	if o.isDoubtful && (c.doubt == "" || o.isSkew && !c.isSkew) {
		c.doubt, c.isSkew, c.identities = name+": "+o.message, o.isSkew, o.identities
	} else if o.looksWorse && c.identities == nil {
		c.identities = o.identities
	}
	if o.needsNoPass && !c.request.StepStart.IsZero() {
		o.step = v1alpha1.VerdictPass
	}
	if c.Wait = longerWait(c.Wait, o.wait); o.looksWorse {
		c.worse = cmp.Or(c.worse, name+": "+o.message)
	}
	c.isSuspected = c.isSuspected || o.isSuspected || o.looksWorse || o.excess > 0
	c.needsSecondPod = c.needsSecondPod || o.needsSecondPod
	if o.value == v1alpha1.VerdictFail && (c.Value != v1alpha1.VerdictFail || o.isFinal() && !c.proven) {
		c.decisive = len(c.Metrics) - 1
	}
	c.proven = c.proven || o.isFinal()
	if o.step != v1alpha1.VerdictPass {
		c.awaitPass(o)
	}
	if c.Step == "" || rank[o.step] > rank[c.Step] || o.step == c.Step && reasonRank[o.reason] > reasonRank[c.Reason] {
		c.Step, c.Reason, c.messages = o.step, o.reason, nil
	}
	if rank[o.value] > rank[c.Value] {
		c.Value = o.value
	}
	if o.step == c.Step {
		c.messages = append(c.messages, name+": "+o.message)
	}
}

// awaitPass merges the estimates of a required metric that has not passed the step.
func (c *combination) awaitPass(o outcome) {
	c.hasControl = c.hasControl || o.reason != ReasonNoControl
	c.passAtUnknown = c.passAtUnknown || o.passAt.IsZero()
	c.passAt = tally.Later(c.passAt, o.passAt)
	c.soonestUnknown = c.soonestUnknown || o.soonest.IsZero()
	c.soonest = tally.Earlier(c.soonest, o.soonest)
}

func (c *combination) verdict() metrics.Verdict {
	v := c.Verdict
	v.Release, v.Revision, v.WindowStart = c.request.Release, c.request.CanaryRevision, c.request.Start
	v.Slices, v.Lone = worstSlices(c.slices), c.needsSecondPod && !c.proven
	v.NoControl = c.Step == v1alpha1.VerdictInconclusive && !c.hasControl
	if c.Value == v1alpha1.VerdictFail {
		v.Metrics[c.decisive].Decisive = true
	} else {
		v.Doubt, v.IsSkew, v.LooksWorse, v.Findings = plaintext.Sanitize(c.doubt, maxMetricMessage), c.isSkew, c.worse != "", c.identities
	}
	if c.looksHarmful() { // The release would give it all traffic.
		v.StableFails = ""
	}
	if c.NextLook.IsZero() {
		v.NextLook, v.WindowEnd = c.nextBackground, tally.Later(c.WindowEnd, c.newestBackground)
	}
	if !c.passAtUnknown && !c.request.StepStart.IsZero() {
		v.PassAt = c.passAt
	}
	if !c.soonestUnknown && !c.request.StepStart.IsZero() {
		v.SoonestPass = c.soonest
	}
	texts := c.messages
	if rank[c.Step] < rank[v1alpha1.VerdictNoData] && c.worse != "" { // It says more than that another metric lacks requests.
		texts = slices.Insert(slices.DeleteFunc(texts, func(text string) bool { return text == c.worse }), 0, c.worse)
	}
	texts = tally.Some(texts, maxListedMetrics)
	v.Message = cmp.Or(v.Doubt, plaintext.Sanitize(strings.Join(texts, "; "), maxMessage))
	switch {
	case len(c.Metrics) == 0:
		// An accidentally empty metric list must not pass.
		v.Value, v.Step = v1alpha1.VerdictNoData, v1alpha1.VerdictNoData
		v.Reason, v.Message = ReasonNoMetrics, "the analysis has no metric"
		v.MissingSince = c.request.Now
	case c.Value == "" && (c.hasNeighbors || c.countersMessage != "") && isAfterRelease(&c.request):
		v.Value, v.Step, v.NoControl = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, true
		v.Reason, v.Message = ReasonNoControl, cmp.Or(c.countersMessage, onlyDuringRelease)
	case c.Value == "":
		v.Value, v.Step = v1alpha1.VerdictPass, v1alpha1.VerdictPass
		v.Reason, v.Message = ReasonMetricsPassed, "no metric is required: all are advisory"
		if c.hasLeakCheck {
			v.NoControl, v.Message = true, "no metric is required before the promotion"
		}
		if c.request.IsRevert {
			v.Message = "a revert fails only by failed requests, and no required metric shows any"
		}
		if c.hasGuardrail {
			v.NoControl, v.Message = true, "no guardrail has failed, and no other metric is required"
		}
		if c.hasNeighbors {
			v.NoControl, v.Message = true, "no harm to neighbors was found, and no other metric is required"
		}
		if c.countersMessage != "" {
			v.NoControl, v.Message = true, plaintext.Sanitize("no required metric can show that the version is good; "+c.countersMessage, maxMessage)
		}
	case c.Step == v1alpha1.VerdictPass:
		v.Reason = ReasonMetricsPassed
	case c.request.StepStart.IsZero() && c.Step == v1alpha1.VerdictInconclusive:
		v.Reason = ReasonStepNotVerified
	}
	if c.isSuspected && v.Doubt == "" && slices.Contains(routineReasons, v.Reason) {
		v.Reason = evidence.ReasonLooksWorse
	}
	return v
}

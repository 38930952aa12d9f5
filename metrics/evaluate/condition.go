package evaluate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/format"
	"github.com/weir-dev/weir/metrics/internal/parse"
	"github.com/weir-dev/weir/metrics/promql"
)

// conditionTest is a parsed ConditionMetric.
type conditionTest struct {
	query            string
	limit            parse.Limit
	interval         time.Duration
	failAfter, outOf int
	// placeholders names those that the query uses.
	placeholders []string
	// window is the period before a point that must be in a step for the point to count for it.
	window time.Duration
}

// condition evaluates a Condition metric at the latest points of its fixed time grid.
func (e *evaluation) condition(template metrics.Template, metric v1alpha1.ConditionMetric) (outcome, error) {
	test, err := e.conditionTest(template, metric)
	if err != nil {
		return outcome{}, err
	}
	if (e.request.IsReplaced() || e.request.IsRolling()) && slices.Contains(test.placeholders, "stablePods") {
		return e.noControl("the query compares with the stable pods, and they are replaced"), nil
	}
	if parse.IsExternal(metric) {
		return e.external(template, metric, test)
	}
	last := e.lastPoint(test)
	next := e.request.Start.Add(time.Duration(max(last, 0)+1)*test.interval + parse.IngestionDelay)
	if last < 1 {
		o := e.inconclusive(ReasonFewEvaluations, "the first measurement is at "+next.UTC().Format(time.TimeOnly)+" UTC")
		o.next = next
		return e.untilGoodValue(o, test), nil
	}
	points, err := e.queryPoints(test, max(1, last-test.outOf+1), last, 1)
	if err != nil {
		return outcome{}, err
	}
	o := e.judgePoints(test, points)
	switch {
	case o.value != v1alpha1.VerdictNoData:
		o.next = next
	case o.reason == string(metrics.NoSeries):
		if why := e.evidence.WhyNoValue(test.query, metrics.QueryRange{Start: points[len(points)-1].Time, Step: test.interval, Count: 1}); why != "" {
			o.message = why
		}
	}
	return e.untilGoodValue(o, test), nil
}

// untilGoodValue keeps a step from ending after a Guardrail's bad value, or before its first.
func (e *evaluation) untilGoodValue(o outcome, test conditionTest) outcome {
	switch {
	case !e.isGuardrail || o.blocks():
	case o.isSuspected: // A good value or the failure comes before the wait ends.
		o.wait = evidence.Wait{Until: o.next.Add(time.Duration(test.failAfter) * test.interval), For: "a good value of " + e.name}
	case o.newest.IsZero():
		o.reason = evidence.ReasonMeasuring // Unlike a wait, this keeps the gate from passing, so missing data still holds the step.
	}
	return o
}

// conditionTest parses a Condition metric, and expands its placeholders if it has PromQL. Errors name the invalid field.
func (e *evaluation) conditionTest(template metrics.Template, m v1alpha1.ConditionMetric) (conditionTest, error) {
	values, err := parse.Arguments(template.Spec.Parameters, template.Args)
	if err != nil {
		return conditionTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	values["namespace"], values["workload"] = e.request.Namespace, e.request.Workload
	values["canaryPods"] = promql.AnyOf(e.request.CanaryPods)
	values["stablePods"] = promql.AnyOf(e.request.StablePods)
	c := conditionTest{
		interval: parse.Interval(m), placeholders: placeholdersOf(m),
		failAfter: cmp.Or(int(m.FailAfter), parse.DefaultFailAfter), outOf: cmp.Or(int(m.OutOf), parse.DefaultOutOf),
	}
	if !parse.IsExternal(m) {
		if c.query, err = promql.Expand(m.Query, values); err != nil {
			return conditionTest{}, badField("query", err)
		}
	}
	if c.limit, err = parse.FailWhen(m.FailWhen); err != nil {
		return conditionTest{}, badField("failWhen", err)
	}
	return c, nil
}

// lastPoint returns the number of the latest grid point. Point 1 is one interval after the start.
func (e *evaluation) lastPoint(test conditionTest) int {
	return int(e.request.Now.Add(-parse.IngestionDelay).Sub(e.request.Start) / test.interval)
}

// queryPoints returns the query's values from grid point first to last, with a stride of each.
func (e *evaluation) queryPoints(test conditionTest, first, last, each int) ([]metrics.Value, error) {
	if test.query == "" {
		return nil, &metrics.Error{Failure: metrics.BadQuery, Message: "past values are available only from Prometheus"}
	}
	return e.evidence.Values(test.query, metrics.QueryRange{
		Start: e.request.Start.Add(time.Duration(first) * test.interval), Step: time.Duration(each) * test.interval, Count: (last-first)/each + 1,
	})
}

// judgePoints returns the outcome for the given query results.
func (e *evaluation) judgePoints(test conditionTest, points []metrics.Value) outcome {
	valued, bad := test.countPoints(points, time.Time{})
	inStep, _ := test.countPoints(points, e.request.StepStart)
	o := outcome{
		value: test.verdict(valued, bad), step: test.verdict(inStep, bad), reason: ReasonNotProven,
		newest: points[len(points)-1].Time,
	}
	latest := points[len(points)-1]
	if latest.Missing != "" {
		if o.value != v1alpha1.VerdictFail {
			return e.missingValue(points)
		}
		o.canary = "no value"
	} else {
		o.canary, o.isSuspected = format.Number(latest.Value), test.limit.IsBad(latest.Value)
	}
	o.figures = conditionFigures(test.limit, points, o.value == v1alpha1.VerdictFail)
	o.message = fmt.Sprintf("%s, bad is %s, bad in %d of the last %d measurements", o.canary, test.limit, bad, valued)
	switch o.step {
	case v1alpha1.VerdictFail:
		// A service-wide query may stay bad after a rollback, and would then blame the stable version.
		if o.reason = ReasonConditionFailed; e.request.IsReplaced() || e.request.IsAlone() && slices.Contains(test.placeholders, "canaryPods") {
			o.excess = 1 // A Condition has no degrees of failure.
		}
		o.message += fmt.Sprintf(" (fails with %d of %d)", test.failAfter, test.outOf)
	case v1alpha1.VerdictPass:
		o.reason = ReasonMetricsPassed
	case v1alpha1.VerdictInconclusive:
		o.reason = ReasonFewEvaluations
		fallthrough
	default:
		o.message += fmt.Sprintf(", %d of %d measurements of this step", inStep, test.outOf)
	}
	return o
}

// isAfter reports whether a point covers only time after since.
func (c conditionTest) isAfter(v metrics.Value, since time.Time) bool {
	return v.Time.After(since) && !v.Time.Add(-c.window).Before(since)
}

// countPoints counts the points after since that have a value, and the bad ones among them.
func (c conditionTest) countPoints(points []metrics.Value, since time.Time) (valued, bad int) {
	for _, v := range points {
		if !c.isAfter(v, since) || v.Missing != "" {
			continue
		}
		valued++
		if c.limit.IsBad(v.Value) {
			bad++
		}
	}
	return valued, bad
}

// verdict returns the verdict for a number of points with a value. bad also includes bad points from earlier steps.
func (c conditionTest) verdict(valued, bad int) v1alpha1.VerdictValue {
	switch {
	case bad >= c.failAfter:
		return v1alpha1.VerdictFail
	case valued >= c.outOf:
		return v1alpha1.VerdictPass
	case valued >= c.failAfter:
		return v1alpha1.VerdictNoFailure
	default:
		return v1alpha1.VerdictInconclusive
	}
}

// missingValue returns the outcome for a query whose latest point has no value.
func (e *evaluation) missingValue(points []metrics.Value) outcome {
	first := len(points)
	for first > 0 && points[first-1].Missing != "" {
		first--
	}
	why := points[len(points)-1].Missing
	if first == 0 && why == metrics.NoSeries && e.inGracePeriod(e.request.Start) {
		return e.inconclusive(ReasonNotSeenYet, "the query has no value yet")
	}
	return e.noData(why, format.Missing(why), points[first].Time)
}

package evaluate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	defaultInterval  = 30 * time.Second
	minInterval      = time.Second
	defaultFailAfter = 3
	defaultOutOf     = 5
	// settle is how long after its time a look is made: the scrape of that moment
	// has to be stored first.
	settle = 2 * time.Second
)

// conditionTest is a ConditionMetric, parsed.
type conditionTest struct {
	query            string
	limit            limit
	interval         time.Duration
	failAfter, outOf int
	// isOfCanary says that the query selects the canary's pods.
	isOfCanary bool
}

// parseCondition parses a metric with values for its placeholders. The error
// names the field.
func parseCondition(m v1alpha1.ConditionMetric, values map[string]string) (conditionTest, error) {
	query, err := promql.Expand(m.Query, values)
	if err != nil {
		return conditionTest{}, fmt.Errorf("query: %w", err)
	}
	limit, err := parseLimit(m.FailWhen)
	if err != nil {
		return conditionTest{}, fmt.Errorf("failWhen: %w", err)
	}
	c := conditionTest{
		query: query, limit: limit, interval: max(m.Interval.Or(defaultInterval), minInterval),
		failAfter: int(m.FailAfter), outOf: int(m.OutOf), isOfCanary: slices.Contains(promql.Placeholders(m.Query), "canaryPods"),
	}
	if c.failAfter == 0 {
		c.failAfter = defaultFailAfter
	}
	if c.outOf == 0 {
		c.outOf = defaultOutOf
	}
	return c, nil
}

// lookCount is a number of looks.
type lookCount struct {
	// made, with a value, and bad ones among them.
	made, valued, bad int
}

// condition judges the values of a query at the last looks of the grid.
func (l *look) condition(ctx context.Context, source metrics.Source, template metrics.Template, metric v1alpha1.ConditionMetric) (outcome, error) {
	test, err := l.conditionTest(template, metric)
	if err != nil {
		return outcome{}, err
	}
	if l.isReplaced() && slices.Contains(promql.Placeholders(metric.Query), "stablePods") {
		return l.noControl("the query compares with the stable pods, and there are none"), nil
	}
	last := l.lastLook(test)
	next := l.request.Start.Add(time.Duration(max(last, 0)+1)*test.interval + settle)
	if last < 1 {
		o := l.inconclusive(ReasonFewLooks, "the first look is at "+next.UTC().Format(time.TimeOnly)+" UTC")
		o.next = next
		return o, nil
	}
	looks, err := l.looks(ctx, source, test, max(1, last-test.outOf+1), last, 1)
	if err != nil {
		return outcome{}, err
	}
	o := l.weigh(test, looks)
	switch {
	case o.value != v1alpha1.VerdictNoData:
		o.next = next
	case o.reason == string(metrics.NoSeries):
		if why := l.valueless(ctx, source, test, looks[len(looks)-1].Time); why != "" {
			o.message = why
		}
	}
	return o, nil
}

// conditionTest parses a metric of a template.
func (l *look) conditionTest(template metrics.Template, metric v1alpha1.ConditionMetric) (conditionTest, error) {
	values, err := l.values(template)
	if err != nil {
		return conditionTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	test, err := parseCondition(metric, values)
	if err != nil {
		return conditionTest{}, &metrics.Error{Failure: metrics.BadQuery, Message: err.Error()}
	}
	return test, nil
}

// lastLook is the number of the newest one. The first is 1, one interval after the start.
func (l *look) lastLook(test conditionTest) int {
	return int(l.request.Now.Add(-settle).Sub(l.request.Start) / test.interval)
}

// looks from one to another one, each so many after the one before.
func (l *look) looks(ctx context.Context, source metrics.Source, test conditionTest, first, last, each int) ([]metrics.Value, error) {
	count := (last-first)/each + 1
	looks, err := source.Values(ctx, l.request.Namespace, test.query, metrics.Looks{
		Start: l.request.Start.Add(time.Duration(first) * test.interval), Step: time.Duration(each) * test.interval, Count: count,
	})
	if err != nil {
		return nil, err //nolint:wrapcheck // The source says what was asked and what came.
	}
	if len(looks) != count {
		return nil, &metrics.Error{Failure: metrics.SourceUnavailable, Message: fmt.Sprintf("the source has %d values for %d looks", len(looks), count)}
	}
	return looks, nil
}

// weigh judges the values of the looks.
func (l *look) weigh(test conditionTest, looks []metrics.Value) outcome {
	whole, step := test.countLooks(looks, time.Time{}), test.countLooks(looks, l.request.StepStart)
	o := outcome{
		value: test.verdict(whole, whole.bad), step: test.verdict(step, whole.bad), reason: ReasonNotProven,
		newest: looks[len(looks)-1].Time,
	}
	latest := looks[len(looks)-1]
	if latest.Missing != "" {
		if o.value != v1alpha1.VerdictFail {
			return l.unvalued(looks)
		}
		o.canary = "no value"
	} else {
		o.canary = number(latest.Value)
	}
	o.message = fmt.Sprintf("%s, bad is %s, bad in %d of the last %d looks", o.canary, test.limit, whole.bad, whole.valued)
	switch o.step {
	case v1alpha1.VerdictFail:
		// A query of the whole service may stay bad after a rollback, and would then blame the stable version.
		if o.reason = ReasonConditionFailed; l.isReplaced() || l.isAlone() && test.isOfCanary {
			o.excess = 1 // A value is bad or it is not.
		}
		o.message += fmt.Sprintf(" (fails with %d of %d)", test.failAfter, test.outOf)
	case v1alpha1.VerdictPass:
		o.reason = ReasonMetricsPassed
	case v1alpha1.VerdictInconclusive:
		o.reason = ReasonFewLooks
		fallthrough
	default:
		o.message += fmt.Sprintf(", %d of %d looks of this step", step.valued, test.outOf)
	}
	return o
}

// countLooks counts the looks after a time.
func (c conditionTest) countLooks(looks []metrics.Value, since time.Time) lookCount {
	var t lookCount
	for _, v := range looks {
		if !v.Time.After(since) {
			continue
		}
		t.made++
		if v.Missing != "" {
			continue
		}
		t.valued++
		if c.limit.bad(v.Value) {
			t.bad++
		}
	}
	return t
}

// verdict of the looks that count, given how many bad ones there are since the
// release began.
func (c conditionTest) verdict(t lookCount, bad int) v1alpha1.VerdictValue {
	switch {
	case bad >= c.failAfter:
		return v1alpha1.VerdictFail
	case t.valued >= c.outOf:
		return v1alpha1.VerdictPass
	case t.valued >= c.failAfter:
		return v1alpha1.VerdictNoFailure
	default:
		return v1alpha1.VerdictInconclusive
	}
}

// unvalued is the outcome when the newest look has no value.
func (l *look) unvalued(looks []metrics.Value) outcome {
	first := len(looks)
	for first > 0 && looks[first-1].Missing != "" {
		first--
	}
	why := looks[len(looks)-1].Missing
	if first == 0 && why == metrics.NoSeries && l.early(l.request.Start) {
		return l.inconclusive(ReasonNotSeenYet, "the query has no value yet")
	}
	return l.noData(why, missingText(why), looks[first].Time)
}

// valueless says why a query has no value, where that can be told. It is only a message: what the
// source does not answer is left out.
func (l *look) valueless(ctx context.Context, source metrics.Source, test conditionTest, at time.Time) string {
	r := l.remembered(source, measure{}, tally.Party{Names: []string{test.query}, Chosen: true}) // As no version counts.
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if l.request.Now.Sub(r.doubted) < doubtPace {
		return r.why
	}
	r.doubted = l.request.Now
	// has tells whether a part of the query has a value, or has none for certain.
	has := func(query string) (value, none bool) {
		values, err := source.Values(ctx, l.request.Namespace, query, metrics.Looks{Start: at, Step: test.interval, Count: 1})
		if err != nil || len(values) != 1 {
			return false, false
		}
		none = values[0].Missing == metrics.NoSeries
		return !none, none
	}
	mistaken := func(s promql.Selector) string {
		why, _, err := l.sightOf(source, tally.Stable, tally.Canary).mistaken(ctx, s, nil)
		if err != nil {
			return ""
		}
		return why
	}
	r.why = whyValueless(test.query, has, mistaken)
	return r.why
}

// whyValueless is the likely cause: a selector that can find nothing, or failures that nobody has
// counted yet, or a selector that finds nothing.
func whyValueless(query string, has func(string) (value, none bool), mistaken func(promql.Selector) string) string {
	const text = "the query has no value"
	unseen := ""
	for _, s := range promql.Selectors(query) {
		if _, none := has("count(" + s.String() + ")"); !none {
			continue
		}
		if why := mistaken(s); why != "" {
			return text + ": " + why
		}
		unseen = cmp.Or(unseen, fmt.Sprintf("%s, since no series matches %s: are the name and the labels right?", text, s))
	}
	for _, d := range promql.Divisions(query) {
		_, none := has(d.Dividend)
		if divisor, _ := has(d.Divisor); none && divisor {
			return text + ": the dividend has no series yet, which is normal for a service that has never failed; write (DIVIDEND or vector(0)) / DIVISOR, or use type Ratio"
		}
	}
	return unseen
}

// values for the placeholders of a template.
func (l *look) values(template metrics.Template) (map[string]string, error) {
	values, err := arguments(template.Spec.Parameters, template.Args)
	if err != nil {
		return nil, err
	}
	values["namespace"], values["workload"] = l.request.Namespace, l.request.Workload
	values["canaryPods"] = promql.AnyOf(l.request.CanaryPods)
	values["stablePods"] = promql.AnyOf(l.request.StablePods)
	return values, nil
}

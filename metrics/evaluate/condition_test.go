package evaluate

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// always returns a constant query result.
func always(v float64) func(float64) metrics.Value {
	return func(float64) metrics.Value { return metrics.Value{Value: v} }
}

// lacks returns a query result that is always missing.
func lacks(why metrics.Failure) func(float64) metrics.Value {
	return func(float64) metrics.Value { return metrics.Value{Missing: why} }
}

// between uses inside for the seconds in [from, to), and outside otherwise.
func between(from, to float64, inside, outside func(float64) metrics.Value) func(float64) metrics.Value {
	return func(t float64) metrics.Value {
		if t >= from && t < to {
			return inside(t)
		}
		return outside(t)
	}
}

func TestCondition(t *testing.T) {
	good, bad := always(0.2), always(0.9)
	cases := map[string]struct {
		reason      string
		value       func(float64) metrics.Value
		stepStart   time.Time
		at          float64
		whole, step v1alpha1.VerdictValue
		wantReason  string
		message     string
		canary      string
		since       time.Time
	}{
		"NoMeasurement":       {reason: "the first measurement is one interval after the beginning", value: bad, stepStart: begin, at: 31, whole: inconclusive, step: inconclusive, wantReason: ReasonFewEvaluations, message: "the first measurement is at 12:00:32 UTC"},
		"FirstGood":           {reason: "one measurement is too few to reveal a failure", value: good, stepStart: begin, at: 32, whole: inconclusive, step: inconclusive, wantReason: ReasonFewEvaluations, message: "0.2, bad is > 0.5, bad in 0 of the last 1 measurements, 1 of 5 measurements of this step", canary: "0.2"},
		"FirstBad":            {reason: "one bad measurement fails nothing", value: bad, stepStart: begin, at: 32, whole: inconclusive, step: inconclusive, wantReason: evidence.ReasonLooksWorse},
		"ThreeGood":           {reason: "three measurements are enough to reveal a failure", value: good, stepStart: begin, at: 92, whole: noFailure, step: noFailure, wantReason: ReasonNotProven},
		"ThreeBad":            {reason: "three bad measurements fail the metric", value: bad, stepStart: begin, at: 92, whole: fail, step: fail, wantReason: ReasonConditionFailed, message: "0.9, bad is > 0.5, bad in 3 of the last 3 measurements (fails with 3 of 5)", canary: "0.9"},
		"FiveGood":            {reason: "five good measurements pass", value: good, stepStart: begin, at: 152, whole: pass, step: pass, wantReason: ReasonMetricsPassed},
		"TwoBadOfFive":        {reason: "two bad measurements out of five still pass", value: between(60, 120, bad, good), stepStart: begin, at: 152, whole: pass, step: pass, wantReason: ReasonMetricsPassed, message: "bad in 2 of the last 5 measurements"},
		"ThreeNonConsecutive": {reason: "bad measurements need not follow each other", value: func(s float64) metrics.Value { return metrics.Value{Value: float64(int(s/30)%2) * 0.9} }, stepStart: begin, at: 152, whole: fail, step: fail, wantReason: ReasonConditionFailed},
		"AtLimit":             {reason: "a value equal to the limit does not exceed it", value: always(0.5), stepStart: begin, at: 152, whole: pass, step: pass, wantReason: ReasonMetricsPassed},
		"Healed":              {reason: "old bad measurements no longer count", value: between(0, 130, bad, good), stepStart: begin, at: 272, whole: pass, step: pass, wantReason: ReasonMetricsPassed},
		"NewStep":             {reason: "a step needs measurements of its own", value: good, stepStart: after(200), at: 272, whole: pass, step: noFailure, wantReason: ReasonNotProven, message: "3 of 5 measurements of this step"},
		"NewStepBad":          {reason: "bad measurements before the step count for a failure", value: between(0, 200, good, between(0, 260, bad, bad)), stepStart: after(230), at: 272, whole: fail, step: fail, wantReason: ReasonConditionFailed},
		"LastOfStep":          {reason: "five measurements since the step began", value: good, stepStart: after(120), at: 272, whole: pass, step: pass, wantReason: ReasonMetricsPassed},
		"NotVerified":         {reason: "an exposure that is not verified", value: good, at: 272, whole: pass, step: inconclusive, wantReason: ReasonStepNotVerified},
		"NoSeriesYet":         {reason: "a rate of a new pod takes a while", value: lacks(metrics.NoSeries), stepStart: begin, at: 92, whole: inconclusive, step: inconclusive, wantReason: ReasonNotSeenYet, message: "no value yet"},
		"NoSeries":            {reason: "a series that is still absent after the grace period is missing data", value: lacks(metrics.NoSeries), stepStart: begin, at: 152, whole: noData, step: noData, wantReason: string(metrics.NoSeries), message: "the query has no value", since: after(30)},
		"WentAway":            {reason: "data is missing from the first measurement without a value", value: between(0, 130, good, lacks(metrics.NoSeries)), stepStart: begin, at: 212, whole: noData, step: noData, wantReason: string(metrics.NoSeries), since: after(150)},
		"Several":             {reason: "several series are reported, with the remedy, from the first measurement", value: lacks(metrics.SeveralSeries), stepStart: begin, at: 32, whole: noData, step: noData, wantReason: string(metrics.SeveralSeries), message: "put an aggregation such as sum() around it", since: after(30)},
		"NaN":                 {reason: "the value is NaN", value: lacks(metrics.NotANumber), stepStart: begin, at: 32, whole: noData, step: noData, wantReason: string(metrics.NotANumber), message: "divide by zero", since: after(30)},
		"Stale":               {reason: "the values come from stale scrapes", value: lacks(metrics.StaleData), stepStart: begin, at: 212, whole: noData, step: noData, wantReason: string(metrics.StaleData), message: "the newest scrape is too old", since: after(90)},
		"GapThenGood":         {reason: "a gap does not count as a good measurement", value: between(110, 130, lacks(metrics.NoSeries), good), stepStart: begin, at: 152, whole: noFailure, step: noFailure, wantReason: ReasonNotProven, message: "4 of 5 measurements"},
		"BadThenGap":          {reason: "bad measurements before a gap keep their weight", value: between(0, 95, bad, lacks(metrics.NoSeries)), stepStart: begin, at: 122, whole: fail, step: fail, wantReason: ReasonConditionFailed, canary: "no value"},
		"TwoBadThenGap":       {reason: "a gap does not count as a bad measurement", value: between(0, 65, bad, lacks(metrics.NoSeries)), stepStart: begin, at: 152, whole: noData, step: noData, wantReason: string(metrics.NoSeries), since: after(90)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, value: tc.value, pods: []pod{steady("canary-1", 0, 1, 0)}}
			r := f.request(tc.at, template(latency()))
			r.StepStart = tc.stepStart
			got, err := f.evaluator().Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.whole || got.Step != tc.step || got.Reason != tc.wantReason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("%s: got %s, step %s, %s %q, want %s, step %s, %s %q", tc.reason, got.Value, got.Step, got.Reason, got.Message, tc.whole, tc.step, tc.wantReason, tc.message)
			}
			if tc.canary != "" && got.Metrics[0].Canary != tc.canary {
				t.Errorf("%s: got %q, want %q", tc.reason, got.Metrics[0].Canary, tc.canary)
			}
			if !got.MissingSince.Equal(tc.since) {
				t.Errorf("%s: data missing since %s, want %s", tc.reason, got.MissingSince, tc.since)
			}
			if f.queries[len(f.queries)-1] == "up" { // The last one checks that the canary is scraped.
				f.queries = f.queries[:len(f.queries)-1]
			}
			if len(f.queries) > 1 && tc.wantReason != string(metrics.NoSeries) || len(f.queries) > 0 && f.queries[0] != `p99{pod=~"canary-1"}` {
				t.Errorf("%s: asked %q", tc.reason, f.queries)
			}
		})
	}
}

// TestConditionGrid checks that the query points do not depend on the evaluation time, and that the next
// evaluation follows the next point.
func TestConditionGrid(t *testing.T) {
	for at := 152.0; at < 182; at++ {
		// The value encodes the time of the point.
		f := fixture{scrape: 15, value: func(s float64) metrics.Value { return metrics.Value{Value: s / 1000} }}
		got, err := f.evaluator().Evaluate(t.Context(), f.request(at, template(latency())))
		if err != nil {
			t.Fatal(err)
		}
		if got.Metrics[0].Canary != "0.15" {
			t.Errorf("at %v: the last measurement is the one at 150 s: got %s", at, got.Metrics[0].Canary)
		}
		if diff := cmp.Diff([]time.Time{after(182), after(150)}, []time.Time{got.NextLook, got.WindowEnd}); diff != "" {
			t.Errorf("at %v: next evaluation and end of the data: -want, +got:\n%s", at, diff)
		}
	}
}

// TestConditionSettings checks every operator, with a custom interval, failAfter and outOf.
func TestConditionSettings(t *testing.T) {
	cases := map[string]struct {
		reason   string
		operator v1alpha1.Operator
		limit    string
		value    float64
		want     v1alpha1.VerdictValue
	}{
		"Less":           {reason: "below", operator: v1alpha1.LessThan, limit: "0.99", value: 0.98, want: fail},
		"LessNot":        {reason: "a value equal to the limit is not less than it", operator: v1alpha1.LessThan, limit: "0.99", value: 0.99, want: pass},
		"LessOrEqual":    {reason: "a value equal to the limit satisfies the operator", operator: v1alpha1.LessThanOrEqual, limit: "0.99", value: 0.99, want: fail},
		"Greater":        {reason: "above", operator: v1alpha1.GreaterThan, limit: "-1", value: 0, want: fail},
		"GreaterOrEqual": {reason: "a value equal to the limit satisfies the operator", operator: v1alpha1.GreaterThanOrEqual, limit: "1.50", value: 1.5, want: fail},
		"GreaterNot":     {reason: "a value below the limit is not greater than it", operator: v1alpha1.GreaterThanOrEqual, limit: "1.50", value: 1.49, want: pass},
		"Nonsense":       {reason: "the operator is unknown to this version of Weir", operator: "Equal", limit: "1", value: 1, want: noData},
		"NoNumber":       {reason: "the limit is not a number", operator: v1alpha1.LessThan, limit: "one", value: 1, want: noData},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			m := latency()
			m.Condition.FailWhen = v1alpha1.Limit{Operator: tc.operator, Value: tc.limit}
			m.Condition.Interval, m.Condition.FailAfter, m.Condition.OutOf = "10s", 1, 2
			f := fixture{scrape: 15, value: always(tc.value)}
			got, err := f.evaluator().Evaluate(t.Context(), f.request(22, template(m)))
			if err != nil {
				t.Fatal(err)
			}
			if got.Value != tc.want {
				t.Errorf("%s: %v with %s %s: got %s (%s), want %s", tc.reason, tc.value, tc.operator, tc.limit, got.Value, got.Message, tc.want)
			}
		})
	}
}

func TestArguments(t *testing.T) {
	route := "checkout"
	m := latency()
	m.Condition.Query = `p99{route="{{args.route}}",ns="{{namespace}}",wl="{{workload}}",a=~"{{stablePods}}",zone="{{args.zone}}"}`
	tmpl := template(m)
	tmpl.Spec.Parameters = []v1alpha1.Parameter{{Name: "route", Default: &route}, {Name: "zone"}}
	cases := map[string]struct {
		reason string
		args   map[string]string
		query  string
		err    string
	}{
		"Default": {reason: "a default is used when nothing is given", args: map[string]string{"zone": "a"}, query: `p99{route="checkout",ns="shop",wl="web",a=~"stable-1|stable-2",zone="a"}`},
		"Given":   {reason: "an argument overrides the default and cannot alter the query", args: map[string]string{"zone": "a", "route": `"} or up{a="`}, query: `p99{route="\"} or up{a=\"",ns="shop",wl="web",a=~"stable-1|stable-2",zone="a"}`},
		"Missing": {reason: "a parameter without a default needs an argument", err: "parameter zone needs a value"},
		"Unknown": {reason: "a misspelled name is reported", args: map[string]string{"zone": "a", "rote": "x"}, err: "args has rote, which is no parameter"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 15, value: always(0), pods: []pod{steady("canary-1", 0, 1, 0), steady("stable-1", 0, 1, 0), steady("stable-2", 0, 1, 0)}}
			tmpl.Args = tc.args
			got, err := f.evaluator().Evaluate(t.Context(), f.request(152, tmpl))
			if err != nil {
				t.Fatal(err)
			}
			if tc.err != "" {
				if got.Value != noData || got.Reason != string(metrics.BadQuery) || !strings.Contains(got.Message, tc.err) {
					t.Errorf("%s: got %s, %s %q", tc.reason, got.Value, got.Reason, got.Message)
				}
				return
			}
			if diff := cmp.Diff([]string{tc.query}, f.queries); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// valued is a source that returns a value unless the query contains the failures string.
type valued struct {
	*fixture
	failures string
}

func (v valued) Values(_ context.Context, _, query string, points metrics.QueryRange) ([]metrics.Value, error) {
	values := make([]metrics.Value, points.Count)
	for i := range values {
		values[i] = metrics.Value{Time: points.Start.Add(time.Duration(i) * points.Step), Value: 1}
		if strings.Contains(query, v.failures) {
			values[i].Missing = metrics.NoSeries
		}
	}
	return values, nil
}

// TestNoValueMessage checks that the message for an empty query result gives the cause and a fix.
func TestNoValueMessage(t *testing.T) {
	const total = `sum(rate(requests_total{pod=~"{{canaryPods}}"}[1m]))`
	for name, tc := range map[string]struct{ reason, query, failures, message string }{
		"NoFailure": {"a counter of failures comes with the first one", `100 * sum(rate(requests_total{pod=~"{{canaryPods}}",code=~"50[234]"}[1m])) / ` + total, "50[234]", "the dividend has no series yet, which is normal for a service that has never failed; write (DIVIDEND or vector(0)) / DIVISOR, or use type Ratio"},
		"Within":    {"wherever the quotient is", `1 - (sum(rate(requests_total{code=~"5.."}[1m])) / ` + total + `)`, "5..", "write (DIVIDEND or vector(0))"},
		"Equal":     {"a pattern behind an equals sign selects none", `sum(rate(requests_total{code="5.."}[1m])) / ` + total, "5..", `no series of requests_total can match code="5..": write code=~"5.."`},
		"Name":      {"nor does a name that does not exist", `max(lag{queue="a"})`, "lag", `no series matches lag{queue="a"}: are the name and the labels right?`},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fixture{scrape: 15, pods: withPods(fleet(9, -4000, 10, 0), steady("canary-1", 0, 10, 0))}
			m := latency()
			m.Condition.Query = tc.query
			e := New(func(context.Context, string) (metrics.Source, error) { return valued{f, tc.failures}, nil })
			for range 2 {
				got, err := e.Evaluate(t.Context(), f.request(600, template(m)))
				if err != nil || got.Value != noData || !strings.Contains(got.Message, tc.message) {
					t.Errorf("%s: got %s %q, %v, want %q", tc.reason, got.Value, got.Message, err, tc.message)
				}
			}
		})
	}
}

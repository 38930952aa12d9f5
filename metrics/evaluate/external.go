package evaluate

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/httpjson"
	"github.com/weir-dev/weir/metrics/internal/placeholder"
	"github.com/weir-dev/weir/metrics/promql"
)

// placeholdersOf returns the names of the placeholders that a Condition uses.
func placeholdersOf(m v1alpha1.ConditionMetric) []string {
	switch {
	case m.HTTP != nil:
		return httpjson.Placeholders(*m.HTTP)
	case m.Datadog != nil:
		names := placeholder.Names(m.Datadog.Query)
		for i, name := range names {
			if pods, _, ok := placeholder.Label(name); ok { // A label stands for the pods that it selects.
				names[i] = pods
			}
		}
		return names
	}
	return promql.Placeholders(m.Query)
}

// external evaluates a Condition that its source measures.
func (e *evaluation) external(template metrics.Template, metric v1alpha1.ConditionMetric, test conditionTest) (outcome, error) {
	m, err := e.evidence.Measurements(template, metric)
	if err != nil {
		return outcome{}, err
	}
	test.window = m.Window
	o := e.judgeMeasurements(test, m)
	o.next = cmp.Or(m.Next, o.next)
	return o, nil
}

// judgeMeasurements returns Pass, Fail, NoData, or Inconclusive while the step's measurements are not all due.
func (e *evaluation) judgeMeasurements(test conditionTest, m metrics.Measurements) outcome {
	o := e.inconclusive(evidence.ReasonMeasuring, cmp.Or(m.Message, "the first measurement is at "+m.Next.UTC().Format(time.TimeOnly)+" UTC"))
	if len(m.Values) > 0 {
		o = e.judgePoints(test, m.Values)
	}
	// Values may be missing from before the step, when the pods were starting.
	var missing metrics.Failure
	for _, v := range m.Values {
		if test.isAfter(v, e.request.StepStart) {
			missing = cmp.Or(v.Missing, missing)
		}
	}
	switch {
	case o.value == v1alpha1.VerdictFail:
	case m.Incomplete != "":
		return e.noData(metrics.StaleData, m.Incomplete, time.Time{})
	case missing != "" && o.value == v1alpha1.VerdictNoData:
		return e.noData(missing, m.Message, time.Time{})
	case missing != "" && !e.request.StepStart.IsZero():
		return e.noData(missing, fmt.Sprintf("needs %d values in a row: %s", test.outOf, m.Message), time.Time{})
	case o.value == v1alpha1.VerdictNoData:
		return e.inconclusive(evidence.ReasonMeasuring, "waits for the first measurement of this step")
	case o.step != v1alpha1.VerdictPass:
		o.step, o.reason = v1alpha1.VerdictInconclusive, evidence.ReasonMeasuring
	}
	return o
}

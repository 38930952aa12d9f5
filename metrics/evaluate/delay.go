package evaluate

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// delayedMetric is like metric, for a request that is set back by the delay of the source. step is the start of the
// current step.
func (e *evaluation) delayedMetric(template metrics.Template, metric v1alpha1.Metric, step time.Time) outcome {
	o := e.inconclusive(evidence.ReasonMeasuring, awaitsSamples(e.request.Delay))
	if e.dependsOn(metric) {
		o.samples = evidence.SamplesMissing
	}
	if !e.request.Now.Before(e.request.Start) {
		o = e.judgeMetric(template, metric)
	}
	if !e.request.StepStart.Equal(step) { // Samples from before the step can fail the release, but not pass the step.
		o.isDoubtful, o.needsNoPass = false, false // The last step has ended, or a person has decided.
		o.work, o.wait, o.passAt, o.soonest = evidence.Work{}, evidence.Wait{}, time.Time{}, time.Time{}
		if !step.IsZero() && rank[o.step] < rank[v1alpha1.VerdictNoData] {
			o.step, o.reason, o.message = v1alpha1.VerdictInconclusive, evidence.ReasonMeasuring, awaitsSamples(e.request.Delay)
		}
	}
	for _, t := range []*time.Time{&o.next, &o.passAt, &o.soonest, &o.missingSince, &o.wait.Until} {
		if !t.IsZero() {
			*t = t.Add(e.request.Delay)
		}
	}
	o.delay = e.request.Delay
	return o
}

func awaitsSamples(delay time.Duration) string {
	return fmt.Sprintf("waits for the samples of this step, which the source has after its delay of %s", delay)
}

package analysis

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// Updated pods of a StatefulSet serve before their step is verified, and a pause, a Freeze or a pod that does not
// start can make that last. An interim comparison judges them meanwhile. It can fail the release, but passes no gate,
// because it does not start when the step does.

// restartTime is how long a pod's restart may disturb the others, for example by the election of a leader.
const restartTime = time.Minute

// interimSubject is like [StepSubject] for a step that is not verified. It compares the updated pods that are
// available, since the last of them came up. ok is false if there are none, or if a restart has only just begun.
func interimSubject(rollout *v1alpha1.Rollout, templates []metrics.Template, o Observation) (subject metrics.Request, ok bool) {
	status := &rollout.Status

	// Each pod can begin a comparison. Together, they get the false rollback rate of one step.
	step := Step{Count: countSteps(rollout) * len(o.StatefulPods)}
	lacksPod := false
	for i := range o.StatefulPods {
		switch p := &o.StatefulPods[i]; {
		case !p.Available:
			lacksPod = true
			step.Start = tally.Later(step.Start, tally.Later(p.Created, p.Deleted).Add(restartTime))
		case p.Revision == status.Canary.Revision:
			step.Updated = append(step.Updated, p.Name)
			step.Start = tally.Later(step.Start, p.AvailableAt)
		case p.Revision == status.Stable.Revision:
			step.Stable = append(step.Stable, p.Name)
		}
	}
	if len(step.Updated) == 0 || status.Release.StartTime == nil {
		return subject, false
	}

	// An earlier release of the same version may have left the pods.
	step.Start = tally.Later(step.Start, status.Release.StartTime.Time)
	step.UpdatedAfter = updatedAfter(rollout)
	if lacksPod {
		templates = withoutTypes(templates, misledByMissingPod(len(step.Stable) > 0))
	}
	if step.Start.After(o.Now) || len(templates) == 0 {
		return subject, false
	}

	subject = Subject(rollout, templates)
	step.Apply(&subject)
	return subject, true
}

// misledByMissingPod returns the types of metrics that would blame the new version for what a missing pod causes.
func misledByMissingPod(hasStablePods bool) []v1alpha1.MetricType {
	types := []v1alpha1.MetricType{v1alpha1.MetricCondition, v1alpha1.MetricNeighbors}
	if hasStablePods {
		return types
	}

	// The pods are compared with their own past, in which they had less load.
	return append(types, v1alpha1.MetricLatency, v1alpha1.MetricCount, v1alpha1.MetricGauge)
}

// withoutTypes returns a copy of the templates without the metrics of the given types. It leaves out empty templates.
func withoutTypes(templates []metrics.Template, types []v1alpha1.MetricType) []metrics.Template {
	var kept []metrics.Template
	for _, t := range templates {
		t.Spec.Metrics = slices.DeleteFunc(slices.Clone(t.Spec.Metrics), func(m v1alpha1.Metric) bool { return slices.Contains(types, m.Type) })
		if len(t.Spec.Metrics) > 0 {
			kept = append(kept, t)
		}
	}
	return kept
}

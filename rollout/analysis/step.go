package analysis

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/decide"
)

const (
	// defaultFalseRollbackRate applies if spec.analysis sets none.
	defaultFalseRollbackRate = 0.01
	// pastTime is the length of the past with which a version is compared.
	pastTime = time.Hour
	// keptTime is how long onFailure Hold or a newer push is assumed to keep updated pods. The history does not record it.
	keptTime = 24 * time.Hour
)

// Step is a step of a release whose pods keep their names and series across versions. Each such step is
// its own comparison.
type Step struct {
	// Start is when the step's pods were available. UpdatedAfter is the last time at which all pods ran
	// the stable version, and defaults to Start.
	Start, UpdatedAfter time.Time
	// Count is the number of steps that share the release's false rollback rate.
	Count int
	// Stable and Updated name the pods. Without stable pods, the updated ones are compared with their own past.
	Stable, Updated []string
}

// Apply restricts a request to the step. Call it after [Configure].
func (s Step) Apply(r *metrics.Request) {
	r.Start, r.StepStart, r.UpdatedAfter = s.Start, s.Start, cmp.Or(s.UpdatedAfter, s.Start)
	r.StablePods, r.CanaryPods = s.Stable, s.Updated
	if len(s.Stable) == 0 {
		r.StablePods, r.StableUntil = s.Updated, r.UpdatedAfter
	}
	DivideRate(r, s.Count)
}

// DivideRate divides a release's false rollback rate among steps that are separate comparisons.
func DivideRate(r *metrics.Request, steps int) {
	r.FalseRollbackRate = cmp.Or(r.FalseRollbackRate, defaultFalseRollbackRate) / float64(max(1, steps))
}

// StepSubject is like [Subject] for the current step of a StatefulSet. ok is false until its pods are available.
func StepSubject(rollout *v1alpha1.Rollout, templates []metrics.Template, stable, updated []string) (subject metrics.Request, ok bool) {
	status := &rollout.Status
	if status.Release.VerifiedAt == nil || status.Release.StartTime == nil || len(updated) == 0 {
		return subject, false
	}
	subject = Subject(rollout, templates)
	Step{
		Start: status.Release.VerifiedAt.Time, UpdatedAfter: updatedAfter(rollout), Stable: stable, Updated: updated,
		Count: countSteps(rollout),
	}.Apply(&subject)
	return subject, true
}

func countSteps(rollout *v1alpha1.Rollout) int {
	return len(decide.Exposures(&rollout.Spec, rollout.Status.Record.Replicas, v1alpha1.ProviderKubernetes))
}

// updatedAfter returns the end of the stable version's past. That is the start of the release, or of earlier
// releases that were not promoted and have left samples under the same pod names.
func updatedAfter(rollout *v1alpha1.Rollout) time.Time {
	release := &rollout.Status.Release
	end := release.StartTime.Time
	for i := range rollout.Status.History {
		h, reach := &rollout.Status.History[i], pastTime
		if rollout.Spec.OnFailure == v1alpha1.FailureHold || h.Cause == v1alpha1.CauseSuperseded {
			reach += keptTime
		}
		switch {
		case h.Number >= release.Number:
		case h.Result == v1alpha1.ResultPromoted:
			return end
		case !h.Refused && h.StartTime != nil && h.EndTime != nil && end.Sub(h.EndTime.Time) < reach:
			end = h.StartTime.Time
		}
	}
	return end
}

// withAdvisory returns a copy of the templates in which metrics of the given types cannot fail.
func withAdvisory(templates []metrics.Template, types ...v1alpha1.MetricType) []metrics.Template {
	templates = slices.Clone(templates)
	for i := range templates {
		list := slices.Clone(templates[i].Spec.Metrics)
		for j := range list {
			if slices.Contains(types, list[j].Type) {
				list[j].Role = v1alpha1.RoleAdvisory
			}
		}
		templates[i].Spec.Metrics = list
	}
	return templates
}

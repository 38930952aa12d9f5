package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	cassandra "github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// StepState says how far a release has come with a step.
type StepState string

// Values of StepState. The step that a release is at is current, waiting for a person, or failed.
const (
	StepDone    StepState = "done"
	StepCurrent StepState = "current"
	StepWaiting StepState = "waiting"
	StepFailed  StepState = "failed"
	StepPending StepState = "pending"
)

// Step is a step of a Rollout, or a datacenter of a CassandraRollout.
type Step struct {
	// Label is the exposure or the datacenter. Name is the step's name or the count of updated nodes.
	Label, Name string
	State       StepState
}

// IsCurrent reports whether the release is at the step, or has stopped there.
func (s Step) IsCurrent() bool { return s.State != StepDone && s.State != StepPending }

// steps returns the steps of the current or failed release, or nil if they are unknown.
func (v *View) steps() []Step {
	current := StepCurrent
	switch end := v.Ending(); {
	case end != nil && end.Refused:
		return nil
	case v.hasFailed():
		current = StepFailed
	case v.Badge.Tone == ToneWait:
		current = StepWaiting
	}
	if v.ring != nil {
		return ringSteps(v.ring, current)
	}
	return rolloutSteps(v.Subject, v.rollout, current)
}

// replicas returns the size that the release began with, or else the current one.
func replicas(r *v1alpha1.Rollout) int32 {
	return cmp.Or(r.Status.Record.Replicas, r.Status.Stable.Replicas)
}

// exposures returns the exposure of each step, or nil if the steps may be those of an unreadable class.
func exposures(s *Subject, r *v1alpha1.Rollout) []decide.Exposure {
	if r.Status.Class.Name != "" && s.Class == nil && len(r.Spec.Steps) == 0 {
		return nil
	}
	spec := r.Spec
	spec.Capacity = &v1alpha1.Capacity{Type: r.Status.Record.Capacity} // A release keeps the type that it began with.
	return decide.Exposures(&spec, replicas(r), spec.Provider())
}

func rolloutSteps(s *Subject, r *v1alpha1.Rollout, current StepState) []Step {
	all := exposures(s, r)
	if all == nil {
		return nil
	}
	steps := make([]Step, len(all))
	for i, e := range all {
		steps[i] = Step{Label: v1alpha1.FormatWeight(e.Weight), Name: words.Line(e.Name)}
		if InPlace(r) {
			steps[i].Label = fmt.Sprintf("%d of %s", e.Pods, words.Count(replicas(r), "pod"))
		}
	}
	if r.Status.Record.Capacity == v1alpha1.CapacityReplace {
		steps = append(steps, Step{Label: "rolling update"})
	}
	at := min(int(s.Release.StepIndex), len(all)-1) // A user may have removed steps.
	if s.Release.Stage == v1alpha1.StageAdopting {
		at = len(steps)
	} else if s.Release.Stage == v1alpha1.StagePromoting || r.Status.Record.RollingUpdate {
		at = len(all)
	}
	for i := range steps {
		switch {
		case i < at:
			steps[i].State = StepDone
		case i == at:
			steps[i].State = current
		default:
			steps[i].State = StepPending
		}
	}
	return steps
}

func ringSteps(r *v1alpha1.CassandraRollout, current StepState) []Step {
	steps, at := make([]Step, len(r.Spec.Datacenters)), currentDatacenter(r)
	failed := failedDatacenters(r)
	if len(failed) > 0 {
		current = StepPending
	}
	for i := range steps {
		name := r.Spec.Datacenters[i].Name
		updated, all := countNodes(r, name)
		step := Step{Label: words.Line(name), Name: fmt.Sprintf("%d/%d", updated, all), State: StepPending}
		switch {
		case slices.Contains(failed, name):
			step.State = StepFailed
		case i == at && len(failed) > 0 && updated == all:
			step.State = StepDone
		case i == at:
			step.Name, step.State = words.Line(r.Status.Updated), current
		case all == 0:
			step.Name = "unknown"
		case updated == all && i < at:
			step.State = StepDone
		case updated == all: // Its new template may be yet to come.
			step.Name = "no change"
		}
		steps[i] = step
	}
	return steps
}

// failedDatacenters returns where a release has failed, if that need not be the current datacenter: it has left out
// StatefulSets, or nodes have crashed.
func failedDatacenters(r *v1alpha1.CassandraRollout) (names []string) {
	s := SubjectOf(r)
	isPartial := s.Ending() != nil && s.Ending().Result == v1alpha1.ResultAborted
	hasCrashed := s.hasFailed() && s.Release.PodFailures.Count >= cassandra.MaxCrashes
	for i := range r.Status.Datacenters {
		dc := &r.Status.Datacenters[i]
		isLeftOut := isPartial && slices.ContainsFunc(dc.StatefulSets, func(set v1alpha1.StatefulSetStatus) bool { return set.HasFailed() })
		if last := dc.Update.LastCrashTime; isLeftOut || hasCrashed && last != nil && !last.Before(s.Release.StartTime) {
			names = append(names, dc.Name)
		}
	}
	return names
}

// currentDatacenter returns the index of the datacenter that is being updated, or -1.
func currentDatacenter(r *v1alpha1.CassandraRollout) int {
	return slices.IndexFunc(r.Spec.Datacenters, func(dc v1alpha1.CassandraDatacenter) bool { return dc.Name == r.Status.Datacenter })
}

func countNodes(r *v1alpha1.CassandraRollout, datacenter string) (updated, all int) {
	for i := range r.Status.Nodes {
		if n := &r.Status.Nodes[i]; n.Datacenter == datacenter {
			if all++; n.Updated {
				updated++
			}
		}
	}
	return updated, all
}

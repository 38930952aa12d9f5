package framework

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// UntilEnded is a soak time that outlasts any test. The test ends such a step with EndStep.
const UntilEnded v1alpha1.Duration = "1h"

// HeldSteps returns steps at these weights. Each lasts until EndStep, so a slow test cannot miss it.
func HeldSteps(weights ...int) []v1alpha1.Step {
	steps := make([]v1alpha1.Step, 0, len(weights))
	for _, weight := range weights {
		steps = append(steps, Hold(weight, UntilEnded))
	}
	return steps
}

// ReleaseAtStep is like AtStep, for the release with this number.
func ReleaseAtStep(number int64, index int32) Condition {
	return func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == number && AtStep(index)(r) }
}

// EndStep shortens the soak time of a step to a second, for this and later releases.
func (f *Fixture) EndStep(index int) {
	f.T.Helper()
	f.SetHold(index, "1s")
}

// HoldStep makes a step last until EndStep again.
func (f *Fixture) HoldStep(index int) {
	f.T.Helper()
	f.SetHold(index, UntilEnded)
}

// SetHold sets the soak time of a step, which counts from the start of the step.
func (f *Fixture) SetHold(index int, hold v1alpha1.Duration) {
	f.T.Helper()
	f.Must(f.EditRollout(f.T.Context(), func(r *v1alpha1.Rollout) { r.Spec.Steps[index].Gates.Hold = hold }))
}

// During waits for a step and then acts like Sample. The release must stay at that step throughout.
func (f *Fixture) During(index int32, length time.Duration) (from, to time.Time) {
	f.T.Helper()
	f.Await("the step", AtStep(index))
	from = time.Now().Add(Settle)
	f.Consistently("the step", Settle+length, AtStep(index))
	to = from.Add(length)
	f.awaitLoads(to)
	return from, to
}

// Abort aborts the release and waits for the end of the rollback.
func (f *Fixture) Abort() *v1alpha1.Rollout {
	f.T.Helper()
	f.Weir(0, Admin, "abort", Name)
	return f.Await("the rollback", InState(v1alpha1.ReasonRolledBack))
}

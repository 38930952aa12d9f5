package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (env *environment) checkPodsOfStep(r *reconciler, revision string, pods int32) {
	var available int32
	for _, p := range r.pods[:r.read.replicas] {
		available += count(p.Available && p.Revision == revision)
	}
	if available < pods {
		env.Violate("G1", "the step goes on with %d of %d available pods of %s", available, pods, revision)
	}
}

// checkGates checks that the release may leave the step of the old status.
func (env *environment) checkGates(r *reconciler, old *v1alpha1.RolloutStatus) {
	was, is, steps := &old.Release, &r.rollout.Status.Release, r.rollout.Spec.Steps
	if was.Stage == v1alpha1.StagePromoting || env.isRequested(v1alpha1.ActionPromote, was.Number) {
		return
	}
	if is.Stage != v1alpha1.StageProgressing {
		env.checkPromotion(r, was.Number)
	}
	left := steps[min(int(was.StepIndex), len(steps)):]
	if is.Stage == v1alpha1.StageProgressing {
		left = left[:min(int(is.StepIndex-was.StepIndex), len(left))]
	}
	if slices.ContainsFunc(left, func(s v1alpha1.Step) bool { return len(s.Gates.Approvals) > 0 }) && !env.isRequested(v1alpha1.ActionApprove, was.Number) {
		env.Violate("G1", "step %d ends without its approval", was.StepIndex)
	}
	soaked := time.Duration(was.ExposedSeconds) * time.Second // from before a scale to zero
	if was.VerifiedAt != nil {
		soaked = r.Clock().Sub(was.VerifiedAt.Time)
	}
	switch {
	case is.GoesBack: // checkGoesBack has checked that it is a revert.
		leavesLastStep := len(left) == 1 && is.Stage != v1alpha1.StageProgressing && old.Record.DesiredWeight == v1alpha1.FullWeight
		if leavesLastStep && soaked < soakTime {
			env.Violate("G1", "a revert ends before its last soak time")
		}
	case len(left) > 1, (len(left) == 1 || len(steps) == 0 && !env.cfg.Analysis) && soaked < soakTime:
		env.Violate("G1", "step %d ends before its soak time", was.StepIndex)
	case env.cfg.Analysis && env.cfg.Quality[templateOf(old.Canary.Revision).core()] == failing:
		env.Violate("G1", "step %d ends although the metrics are bad", was.StepIndex)
	}
}

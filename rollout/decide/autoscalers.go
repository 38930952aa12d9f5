package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// An autoscaler that measures only the stable Service takes the canary's requests for a drop in load. It shrinks the
// workload, and so the canary that carries them. Keeping the canary's pods would not do: the stable version would have
// none for a rollback, and the promotion would end at the smaller size. So the steps give the canary no weight.

func isOfAutoscaler(p Problem) bool { return p.IsOfAutoscaler }

// autoscalerProblem returns the problem of such an autoscaler, or nil.
func (o *observation) autoscalerProblem() *Problem {
	if i := slices.IndexFunc(o.in.Problems, isOfAutoscaler); i >= 0 {
		return &o.in.Problems[i]
	}

	return nil
}

// mayWaitForAutoscaler reports whether a release is in steps that can wait. In an incident, waiting would prolong the
// harm, so the canary keeps its pods instead.
func (o *observation) mayWaitForAutoscaler() bool {
	isIncident := o.shortcut() != shortcutNone || o.stableFailure() != ""
	isUrgent := isIncident || o.approvals.Command(v1alpha1.ActionPromote) != nil
	return o.stage == v1alpha1.StageProgressing && !isUrgent && o.fallback() == fallbackNone
}

// dropAutoscalerProblems removes the problems of autoscalers from the input, unless they are to stop the steps.
func (d *decider) dropAutoscalerProblems() {
	if d.autoscalerProblem() != nil && !d.mayWaitForAutoscaler() {
		d.isUnmeasured = true
		d.in.Problems = slices.DeleteFunc(slices.Clone(d.in.Problems), isOfAutoscaler)
	}
}

// keepsUnmeasuredPods reports whether the canary must not shrink with the workload, because the autoscaler misses its traffic.
func (d *decider) keepsUnmeasuredPods() bool {
	return d.isUnmeasured && d.in.Route.exposes() && !d.isSharingReplicas()
}

package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// This file has what the stages know about capacity.type Replace.

// isSharingReplicas reports whether a step divides the workload's replicas between the two versions.
func (o *observation) isSharingReplicas() bool {
	return o.rolls && o.inPlace && o.stage == v1alpha1.StageProgressing
}

// isRolling reports whether the promotion is the workload's rolling update.
func (o *observation) isRolling() bool { return o.rolls && o.stage == v1alpha1.StagePromoting }

// rollsWithoutRoutes reports whether a rolling update has begun, and the only problem is that the spec names
// missing routes. It has restored them before, and a pause would remove its surge pods.
func (o *observation) rollsWithoutRoutes() bool {
	isOther := func(p Problem) bool { return p.Field != routesField || p.Reason != v1alpha1.ReasonInvalidSpec }
	return o.isRolling() && o.st.Record.RollingUpdate && !slices.ContainsFunc(o.in.Problems, isOther)
}

// hasReplacedPods reports whether the canary may have taken the places of stable pods.
func (o *observation) hasReplacedPods() bool {
	return o.rolls && (o.inPlace || o.st.Record.RollingUpdate)
}

// hasTooFewReplicas reports whether the workload is too small to run a canary.
func (o *observation) hasTooFewReplicas() bool {
	n := o.in.Target.Replicas
	return n == 0 || n == 1 && o.isSharingReplicas() || o.keepsOnlyPod
}

// scaleUpText returns the wait message for a workload with too few replicas.
func (o *observation) scaleUpText() string {
	if o.isSharingReplicas() {
		return "the workload to have at least 2 replicas, because capacity.type Replace keeps a stable pod"
	}
	if o.keepsOnlyPod {
		return "the workload to have at least 2 replicas, because this step keeps a stable pod"
	}
	return "the workload to be scaled up from zero"
}

// onlyPodNote returns what the Ready condition adds if a workload has no pod to spare, or "".
func (d *description) onlyPodNote() string {
	if d.waiting.Reason != WaitScaledToZero || d.in.Target.Replicas != 1 {
		return ""
	}
	return "To replace the only pod without steps or their approvals, run " + words.Command("promote", d.reference())
}

// roomExpected returns when replaced pods should have left room for the canary's, or zero if it does not
// wait for that.
func (o *observation) roomExpected() time.Time {
	if !o.hasReplacedPods() || !o.canary.LacksRoom {
		return time.Time{}
	}
	return o.canary.Stalled.Add(o.in.Target.GracePeriod + shortWait)
}

// awaitRoomForStable reports whether stable lacks only the room that the pods of a rolled-back canary are
// about to leave. They may still be terminating when the rollback has ended.
func (d *decider) awaitRoomForStable() bool {
	switch h := d.st.History; {
	case !d.stable.LacksRoom || !d.hasReplacedPods():
		return false
	case d.stage == v1alpha1.StageRollingBack:
		return d.waiting.Reason != WaitStable && d.next.Revision == "" // In both cases, the canary keeps its pods.
	case len(h) == 0 || h[0].EndTime == nil || h[0].Result == v1alpha1.ResultPromoted:
		return false
	default:
		return !d.awaitTime(h[0].EndTime.Add(d.in.Target.GracePeriod + shortWait))
	}
}

// AllowsReplace reports whether the other settings in the spec of a Deployment's Rollout permit capacity.type Replace.
func AllowsReplace(spec *v1alpha1.RolloutSpec) bool {
	return spec.Provider() != v1alpha1.ProviderService && spec.OnNewVersion != v1alpha1.NewVersionQueue
}

// describeRoom adds how much room a release needs, and how to get it.
func (d *description) describeRoom(r *report) {
	const twice = "A release needs room for twice the pods: raise the quota, add nodes or lower the replicas"
	switch {
	case !d.rolls && !AllowsReplace(&d.in.Rollout.Spec):
		r.advise(twice)
		d.adviseSkipping(r, "")
	case !d.rolls && d.in.Rollout.Spec.CapacityType() == v1alpha1.CapacityReplace:
		r.advise("This release began before spec.capacity.type was Replace, so it needs room for twice the pods: abort it, and retry it when the rollback has ended")
	case !d.rolls:
		r.advise(twice + ". To need less, set spec.capacity.type to Replace, then abort and retry the release")
		d.adviseSkipping(r, "")
	case d.inPlace || d.isRolling():
		r.advise("The replaced pods have not left enough room for the new ones: raise the quota or add nodes")
	default:
		r.advise("This step needs room for " + words.Count(d.desiredSize(), "more pod") + ": raise the quota, add nodes or lower its weight")
		r.offer(d.promoteText())
	}
}

// hasStalePodCounts reports whether a tenth of the pods have moved since the last status update, in a rolling
// update, its rollback, or a release that a newer push has stopped.
func (d *description) hasStalePodCounts() bool {
	moved, n := d.available-d.st.Canary.AvailableReplicas, d.in.Target.Replicas
	moving := d.isRolling() || d.stage == v1alpha1.StageRollingBack && d.waiting.Reason == WaitWorkload
	return (moving && d.hasReplacedPods() || d.waiting.Reason == WaitTemplate) && moved != 0 && 10*max(moved, -moved) >= n
}

package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Pins and waits protect requests from a canary, or on their way to it. Once the canary has gone with its
// workload they protect nothing, and a pin cuts off the pods that take its place, such as those of a renamed
// Deployment. This file applies in every stage.

// followMissingPods runs after the stages, and removes what they keep for pods that are gone.
func (d *decider) followMissingPods() {
	switch {
	case d.deleting:
		d.warnOfReinstall()
	case d.stage == v1alpha1.StageIdle:
		d.clearWithoutWorkload()
	}
	d.unpinStranded()
}

// isWorkloadLost reports whether the workload is gone, or is not the object that the status describes.
func (o *observation) isWorkloadLost() bool {
	now, recorded := o.in.Target.UID, o.st.Workload.UID
	return now == "" || recorded != "" && now != recorded
}

// runsCanary reports whether a canary of this or an earlier release has pods.
func (o *objects) runsCanary() bool {
	return slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g.ByWeir && g.hasPods() })
}

// hasNothingToProtect reports whether live reads show that the workload is lost, and its canary with it.
func (o *observation) hasNothingToProtect() bool {
	return o.in.Fresh && o.isWorkloadLost() && !o.runsCanary()
}

// isPinUseless reports whether a pin would keep no canary from the callers of a Service. At zero replicas, an
// incompatible Service still needs the ports of the version that a scale-up starts.
func (o *observation) isPinUseless(b *Backend) bool {
	if o.runsCanary() {
		return false
	}
	isAtZero := o.in.Target.Replicas == 0 && !slices.ContainsFunc(o.groups, (*podGroup).hasPods)
	return o.isWorkloadLost() || isAtZero && !b.Apart
}

// isStranded reports whether a Service is pinned to a revision that gets no pods.
func (o *observation) isStranded(b *Backend) bool {
	return !selectsAll(b.Revision) && !slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g.Hash == b.Revision && g.Size > 0 })
}

// hidesPods reports whether a pin keeps callers from the only available pods, which are the workload's own.
func (o *observation) hidesPods(b *Backend) bool {
	isServing := func(g *podGroup) bool { return g.Available > 0 && (g.Hash == b.Revision || g.ByWeir) }
	return o.busiest != nil && !selectsAll(b.Revision) && !slices.ContainsFunc(o.groups, isServing)
}

// needsUnpin reports whether a pin leads to no pod, and protects nobody. While stable has no pods, callers are not
// kept from the workload's other pods if the Rollout is being deleted, or if a user has resumed a rolled-back version.
func (o *observation) needsUnpin(b *Backend) bool {
	if o.hidesPods(b) {
		isResumed := o.stage == v1alpha1.StageAborted && o.bypass == o.busiest && o.stableAvailable == 0 && !o.runsCanary()
		return o.isPinUseless(b) || isResumed || o.deleting && o.fallback() != fallbackNone
	}
	return o.isStranded(b) && o.isPinUseless(b)
}

// unpinStranded gives the user's own selector back to each Service that needs it. It waits for nothing, because
// that only adds endpoints.
func (d *decider) unpinStranded() {
	for _, b := range d.userServices {
		isUnpinning := slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind == EffectUnpin && e.Name == b.Name })
		switch {
		case isUnpinning, b.PinnedByOther, !d.needsUnpin(b):
		case d.in.Fresh:
			d.propagation.Services = slices.DeleteFunc(d.propagation.Services, func(s v1alpha1.ObservedSelector) bool { return s.Name == b.Name })
			d.ensure(goal{services: []selector{{service: b, isStranded: true}}, why: "the pods that it was pinned to are gone"})
		default:
			d.prefersLive = true
		}
	}
}

// clearWithoutWorkload removes what a Rollout has left for a workload that is gone, and then the finalizer,
// so that another Rollout can have the Services and this one can be deleted at once.
func (d *decider) clearWithoutWorkload() {
	switch {
	case d.in.Target.UID != "", d.in.Unread.Message != "", d.stateful, d.runsCanary():
	case !d.in.Fresh:
		d.prefersLive = true
	default:
		if d.ensureClear() && d.finalizer {
			d.do(Effect{Kind: EffectRemoveFinalizer, Why: "the workload is gone"})
		}
	}
}

// warnOfReinstall tells the users of a workload that was created while its Rollout was being deleted. A tool
// that has applied both takes the Rollout for installed.
func (d *decider) warnOfReinstall() {
	r := d.in.Rollout
	if t := &d.in.Target; t.UID == "" || t.UID == d.st.Workload.UID || t.Created.Before(r.DeletionTimestamp.Time) {
		return
	}
	isLast := func(e Effect) bool { return e.Kind == EffectRemoveFinalizer && !d.in.Memory.isFailing(e) }
	if slices.ContainsFunc(d.effects, isLast) {
		d.edit()
		d.workloadEvent(EventWarning, "RolloutDeleted", "LetGo", fmt.Sprintf(
			"Rollout %s was still being deleted when this workload was created, so the next version will skip all gates: apply the Rollout again, and check it with %s",
			r.Name, words.Kubectl("get rollouts.weir.dev/"+r.Name, r.Namespace)))
	}
}

package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// While a newer template is queued, the partition holds it, and every new pod gets the current revision. To
// update a pod, Weir pins the canary as the current revision, deletes the pod, and restores the stable
// revision once the pod exists again. Another pod that is created meanwhile is rolled back.

// hasQueued reports whether the running release is not that of the template.
func (ss *statefulSet) hasQueued() bool {
	return isOnItsWayUp(ss.st) && ss.in.Target.Revision != ss.st.Canary.Revision
}

// isCanaryPrunable reports whether one more revision may make the StatefulSet controller prune the canary's.
// If that is being pinned, the controller would then create pods from the queued template.
func (ss *statefulSet) isCanaryPrunable() bool {
	c := ss.canary
	return ss.hasQueued() && c != nil && c.Available == 0 && (!ss.observed || ss.set.CurrentRevision != c.Revision)
}

// countQueued returns the canary's size behind a queued template, and how many of the updated pods it keeps.
func (ss *statefulSet) countQueued(updated int32) (size, kept int32) {
	t := &ss.in.Target
	kept = min(updated, ss.podsWith(t.Replicas-ss.lowestAllowed())-ss.countExcess())
	if ss.old.Record.Lowered && ss.old.Canary.Replicas == 0 || ss.set.CurrentRevision == t.Revision {
		return kept, kept // The step has not begun, or a scale to zero has bypassed it.
	}
	return max(kept, ss.askedPods()), kept
}

// askedPods returns how many pods the step or the promotion asks for.
func (ss *statefulSet) askedPods() int32 {
	if ss.stage != v1alpha1.StageProgressing {
		return ss.in.Target.Replicas
	}
	return ss.askedSize()
}

// lowestAsked returns the index of the lowest of the highest pods that make up that number.
func (ss *statefulSet) lowestAsked() int32 {
	return ss.in.Target.Replicas - ss.askedPods()
}

// countExcess returns how many pods have a revision that was pinned for other pods.
func (ss *statefulSet) countExcess() int32 {
	return int32(len(filter(ss.set.Pods[:ss.lowestAllowed()], func(p Pod) bool { return p.is(ss.st.Canary.Revision) })))
}

// lowestAllowed returns the index below which pods can have got the canary only from a pin for other pods.
func (ss *statefulSet) lowestAllowed() int32 {
	return min(ss.set.pinnedFrom(ss.st.Canary.Revision), ss.lowestAsked())
}

// prepareQueued is prepareStep while a template is queued. It also updates the step's pods.
func (ss *statefulSet) prepareQueued() bool {
	if !ss.ensurePodsFenced() || !ss.ensureStopped() {
		return false
	}
	if !ss.awaitObserved() || !ss.restoreExcess() || !ss.restoreAdded() {
		return false
	}
	from := ss.in.Target.Replicas - ss.spanFor(ss.desiredSize())
	next := ss.nextToUpdate(from)
	switch {
	case ss.freeze() != nil && ss.updated < ss.desiredSize():
		return ss.ensureCurrent() && ss.stopForFreeze()
	case !ss.needsPinFrom(from, next):
		return ss.ensureCurrent() && !ss.unblock()
	}
	if ss.updated < ss.desiredSize() && ss.st.Release.VerifiedAt != nil {
		ss.resetClock()
	}
	if !ss.ensurePinnedFrom(from) {
		return false
	}
	if next != nil {
		ss.deletePod(next, ss.st.Canary.Revision, ss.stepText())
	}
	return next == nil && !ss.unblock()
}

// nextToUpdate returns the pod at or above an index that may be deleted now to get the canary, or nil.
func (ss *statefulSet) nextToUpdate(from int32) *Pod {
	highest := ss.in.Target.Replicas - ss.updatedSpan() - 1
	switch p, at := ss.set.first(isUnavailable); {
	case p == nil && highest >= from:
		return &ss.set.Pods[highest]
	case p != nil && at >= from && p.isOther(ss.st.Canary.Revision) && !p.Ready && ss.mayReplace(p, at):
		return p
	default:
		return nil
	}
}

// needsPinFrom reports whether the pods that are created next are those at or above an index.
func (ss *statefulSet) needsPinFrom(from int32, next *Pod) bool {
	if _, at := ss.set.first(isUnavailable); at < from || ss.keepsOnlyPod || ss.hasExcess() {
		return false
	}
	return from == 0 || next != nil || ss.set.has(func(p *Pod) bool { return !p.exists() })
}

// ensurePinnedFrom makes the canary the current revision for the pods at or above an index, and reports
// whether it is.
func (ss *statefulSet) ensurePinnedFrom(from int32) bool {
	canary := ss.st.Canary.Revision
	if ss.set.CurrentRevision == canary && ss.set.pinnedFrom(canary) <= from {
		return true
	}
	_, lowest := ss.set.first(func(p *Pod) bool { return p.is(canary) }) // A scale-up leaves updated pods below those of the step.
	ss.recordUpdateReplicas(ss.in.Target.Replicas)
	ss.do(Effect{Kind: EffectSetRevision, Revision: canary, Partition: min(from, lowest), Raise: true, Why: ss.stepText()})
	return ss.await(WaitWorkload, awaitsObservation)
}

// hasExcess reports whether a pod has to give up a revision that was pinned for other pods. With onFailure
// Hold it keeps it, because it may have changed its data.
func (ss *statefulSet) hasExcess() bool {
	return ss.stable != nil && !ss.holdsFailedPods() && ss.countExcess() > 0
}

// restoreExcess rolls back one such pod, and reports whether it has nothing to do for now.
func (ss *statefulSet) restoreExcess() bool {
	if !ss.hasExcess() {
		return true
	}
	if ss.set.CurrentRevision != ss.stable.Revision {
		return ss.awaitCurrent()
	}
	isExcess := func(p *Pod) bool {
		return p.is(ss.st.Canary.Revision) && slices.Contains(ss.set.Pods[:ss.lowestAllowed()], *p)
	}
	return !ss.replaceNext(isExcess, "no step has allowed its version")
}

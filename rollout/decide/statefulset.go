package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// statefulSet is the strategy that updates pods in place. A step lowers the partition, and the StatefulSet
// controller replaces the pods from the highest ordinal down. A rollback raises it and deletes those pods.
//
// A span is a number of pods from the highest ordinal down. It differs from the canary's size after a scale-up, which
// leaves updated pods below stable ones.
type statefulSet struct {
	*decider
	set *StatefulSet
}

func (ss *statefulSet) observe() workload {
	n, updated := ss.in.Target.Replicas, int32(0)
	ss.countPods()
	stable, canary := ss.groupOf(ss.st.Stable.Revision), ss.groupOf(ss.st.Canary.Revision)
	if canary != nil {
		canary.ByWeir, canary.ByWorkload = true, false
	}
	if canary != nil && isOnItsWayUp(ss.st) {
		canary.Size = ss.podsWith(max(0, n-ss.set.Partition))
		updated = ss.podsWith(ss.updatedSpan())
		if ss.hasQueued() {
			canary.Size, updated = ss.countQueued(updated)
		}
		ss.explainDelay(canary)
		ss.allowLateStart(canary)
	}
	for i := range ss.set.Pods {
		if stable != nil && !ss.set.Pods[i].exists() && ss.revisionAt(int32(i)) == stable.Revision {
			stable.Size++
		}
	}
	w := newWorkload(ss.groups, stable, canary, nil)
	w.updated, w.unfinished, w.replacement, w.keepsServing = updated, ss.unfinishedText(), ss.bypassedTo(), ss.keepsUpdatedPods()
	w.held = ss.set.Partition > 0 || ss.stage.UnderWay() || w.keepsServing && !ss.deleting
	w.mayRoll, w.keepsOnlyPod = !w.held, ss.hasOnlyStablePod(updated)
	w.canQueue = canary != nil && (canary.Pods > 0 || canary.Size > 0)
	w.needsCleanup = w.held && w.replacement == nil
	if ss.hasQueued() && !w.canQueue {
		w.canary = nil // The release neither has pods nor asks for any, so it ends.
	} else if canary != nil && ss.stage == v1alpha1.StageProgressing && !ss.hasQueued() {
		w.begun = ss.podsWith(ss.begunOf(max(0, n-ss.set.Partition)))
	}
	return w
}

// countPods resets each group to the pods that it has, without a role.
func (ss *statefulSet) countPods() {
	for i, g := range ss.groups {
		g.ByWeir, g.ByWorkload, g.Stamp, g.Pods, g.Available = false, true, ss.set.Token, 0, 0
		g.Obstacle, g.Stalled = ss.in.Sets[i].Obstacle, ss.in.Sets[i].Stalled
		for j := range ss.set.Pods {
			if p := &ss.set.Pods[j]; p.is(g.Revision) {
				if g.Pods++; p.Available {
					g.Available++
				}
			}
		}
		g.Size = g.Pods
	}
}

// groupOf returns the group of a revision, or nil if its ControllerRevision is gone.
func (ss *statefulSet) groupOf(revision string) *podGroup {
	return find(ss.groups, func(g *podGroup) bool { return g.Revision == revision })
}

// revisionAt returns the revision from which the pod at an index would be created.
func (ss *statefulSet) revisionAt(i int32) string {
	if i < ss.set.Partition {
		return ss.set.CurrentRevision
	}
	return ss.in.Target.Revision
}

// lowestUpdated returns the lowest partition at which no further pod would get a revision. A pod that is about
// to return with it counts as updated, unless it is still there when the release ends.
func (ss *statefulSet) lowestUpdated(revision string) int32 {
	for i := int32(len(ss.set.Pods)) - 1; i >= 0; i-- {
		p := &ss.set.Pods[i]
		returns := p.UID == "" || p.Terminating && ss.stage.GoesUp()
		isRolledBack := p.Terminating && p.Token > 0 && !ss.holdsFailedPods() // Weir has deleted it.
		if (p.Revision != revision || isRolledBack) && (!returns || ss.revisionAt(i) != revision) {
			return i + 1
		}
	}
	return 0
}

// updatedSpan returns the span in which all pods have the canary's revision, or are about to return with it.
func (ss *statefulSet) updatedSpan() int32 {
	return ss.in.Target.Replicas - ss.lowestUpdated(ss.st.Canary.Revision)
}

// podsWith returns how many pods the canary has once a span is updated.
func (ss *statefulSet) podsWith(span int32) int32 {
	below := ss.set.Pods[:ss.in.Target.Replicas-span]
	return span + int32(len(filter(below, func(p Pod) bool { return p.is(ss.st.Canary.Revision) })))
}

// spanFor returns the longest span with which the canary has no more than a number of pods, or else the span that it has.
func (ss *statefulSet) spanFor(pods int32) int32 {
	has, span := ss.podsWith(0), int32(0)
	for _, p := range slices.Backward(ss.set.Pods) {
		if !p.is(ss.st.Canary.Revision) {
			if has >= pods {
				break
			}
			has++
		}
		span++
	}
	return span
}

func (ss *statefulSet) size(pods int32, why string) {
	if ss.canary == nil {
		return // The StatefulSet controller recreates the ControllerRevision.
	}
	span := ss.spanFor(pods)
	if pods > max(ss.updated, ss.canary.Size) {
		if ss.st.Release.VerifiedAt != nil { // A scale-down or an eviction has removed updated pods.
			ss.resetClock()
			ss.gates = nil
			ss.awaitPods()
		}
		span = max(ss.spanFor(max(ss.updated, ss.canary.Size)), ss.reach(span))
	}
	ss.ensurePartition(ss.partitionFor(span), why)
}

// partitionFor returns the partition that lets a span have the template.
func (ss *statefulSet) partitionFor(span int32) int32 {
	if span == 0 || ss.hasQueued() || ss.mayHoldAgain(span) || ss.hasAddedPods() {
		return v1alpha1.HeldPartition // This also holds the pods that a scale-up adds.
	}
	return ss.in.Target.Replicas - span
}

// ensurePartition sets the partition, and reports whether it is set and fenced against older writes.
func (ss *statefulSet) ensurePartition(partition int32, why string) bool {
	r := &ss.st.Record
	if ss.set.Partition == partition && (!ss.stage.UnderWay() || ss.set.Token >= max(r.ExposureSeq, r.TermSeq)) {
		return true
	}
	if !ss.observed && partition < ss.set.Partition {
		return ss.await(WaitWorkload, awaitsObservation)
	}
	ss.writePartition(partition, why)
	return ss.await(WaitWorkload, "the partition of the StatefulSet to be updated")
}

func (ss *statefulSet) writePartition(partition int32, why string) {
	e := Effect{Kind: EffectSetPartition, Revision: ss.in.Target.Revision, Partition: partition, Size: ss.in.Target.Replicas, Why: why}
	if ss.stage.GoesUp() { // A fence must not undo a step that a former leader has just applied.
		e.Raise, e.TokenOnly = partition < ss.set.Partition, partition == ss.set.Partition
	}
	if e.Raise {
		ss.recordUpdateReplicas(ss.in.Target.Replicas)
	}
	ss.do(e)
}

// promote ends the release at once, because all pods are updated already.
func (ss *statefulSet) promote() {
	display{ss.describe(), &ss.draft}.showVerdict() // The verdict that passed the last step ends with the release.
	ss.finishAdopting(ss.canary)
	if ss.isAboutToHold() {
		ss.confirmCurrent()
	}
}

func (ss *statefulSet) maintain() {
	if ss.stage.GoesUp() {
		ss.pollPods()
	}
	if available, _ := countAvailable(ss.in); available > ss.set.CountedReady {
		ss.readPods(podsInterval) // A pod that fails before the status has counted it causes no watch event.
	}
	ss.followScaling()
	ss.reportExcess()
	if (ss.stage.GoesUp() || ss.keepsServing) && !ss.deleting && len(ss.in.Problems) == 0 && !ss.isCanaryPrunable() {
		ss.restoreRevision() // Users need it for a revert.
	}
	if ss.settleDeferredRestart(); ss.st.Release.RestartAt != nil {
		ss.restart()
	}
}

// hasNoPodToUpdate reports whether a step has neither an available stable pod nor any updated one.
func (o *observation) hasNoPodToUpdate() bool {
	return o.stage == v1alpha1.StageProgressing && o.busiest == nil && o.canary.orEmpty().Pods == 0
}

// holdsFailedPods reports whether a failure leaves the updated pods of a StatefulSet in place.
func (o *observation) holdsFailedPods() bool {
	return o.stateful && o.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold
}

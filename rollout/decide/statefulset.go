package decide

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// statefulSet is the strategy that updates pods in place. A step lowers the partition, and the StatefulSet
// controller replaces the pods from the highest ordinal down. A rollback raises it and deletes those pods.
type statefulSet struct {
	*decider
	set *StatefulSet
}

func (ss *statefulSet) observe() workload {
	n, releasing := ss.in.Target.Replicas, ss.stage.GoesUp() || ss.stage == v1alpha1.StageAdopting
	ss.countPods()
	stable, canary, updated := ss.groupOf(ss.st.Stable.Revision), ss.groupOf(ss.st.Canary.Revision), int32(0)
	if canary != nil {
		canary.ByWeir, canary.ByWorkload = true, false
	}
	if canary != nil && releasing {
		canary.Size = max(0, n-ss.set.Partition)
		updated = max(canary.Size, n-ss.lowestUpdated())
		ss.explainDelay(canary, stable)
	}
	if stable != nil {
		stable.Size = n
		if canary != nil {
			stable.Size -= max(updated, canary.Pods)
		}
	}
	w := newWorkload(ss.groups, stable, canary, nil)
	w.updated, w.replacement, w.keepsServing = updated, ss.bypassedTo(), ss.keepsUpdatedPods()
	w.held = ss.set.Partition > 0 || ss.stage.UnderWay() || w.keepsServing && !ss.deleting
	w.mayRoll = !w.held
	w.needsCleanup = w.held && w.replacement == nil
	if w.keepsServing {
		w.active = max(w.active, 1)
	}
	return w
}

// countPods sets each group's size to the pods that it has.
func (ss *statefulSet) countPods() {
	ss.groups = podGroups(ss.in)
	for i := range ss.groups {
		g := &ss.groups[i]
		g.ByWorkload, g.Token, g.Pods, g.Available = true, ss.set.Token, 0, 0
		for j := range ss.set.Pods {
			if p := &ss.set.Pods[j]; p.exists() && p.Revision == g.Revision {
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
	for i := range ss.groups {
		if ss.groups[i].Revision == revision {
			return &ss.groups[i]
		}
	}
	return nil
}

// lowestUpdated returns the highest partition at which all updated pods would return as they are. A pod
// that is being replaced counts as updated. Applying a manifest may have raised the actual partition.
func (ss *statefulSet) lowestUpdated() int32 {
	lowest, gap := int32(len(ss.set.Pods)), false
	for i := lowest - 1; i >= 0; i-- {
		switch p, allowed := &ss.set.Pods[i], i >= ss.set.Partition; {
		case p.Revision == ss.st.Canary.Revision && (allowed || !gap), !p.exists() && allowed && !gap:
			lowest = i
		case p.exists():
			gap = true
		}
	}
	return lowest
}

// explainDelay keeps a step that waits for pods of other revisions from counting against the canary.
func (ss *statefulSet) explainDelay(canary, stable *podGroup) {
	if canary.Available < canary.Pods || canary.Stuck != "" {
		return
	}
	canary.Stalled = ss.in.Now
	if p := ss.blocker(); p != nil && (stable == nil || !stable.Starting || ss.isStuck(stable)) {
		cause := ""
		if g := ss.groupOf(cmp.Or(p.Revision, ss.set.CurrentRevision)); g != nil {
			cause = words.Because(cmp.Or(g.Stuck, g.Obstacle))
		}
		canary.Obstacle = "pod " + p.Name + " to be ready before another pod restarts" + cause
	}
}

// blocker returns a pod that is unavailable for another reason than its update, or nil. A promotion
// replaces such pods instead of waiting for them.
func (ss *statefulSet) blocker() *Pod {
	for i := range ss.set.Pods {
		p := &ss.set.Pods[i]
		if ss.stage == v1alpha1.StageProgressing && !p.Available && p.Revision != ss.st.Canary.Revision && (p.exists() || int32(i) < ss.set.Partition) {
			return p
		}
	}
	return nil
}

// isStuck reports whether the missing pods of a group will not start without help.
func (ss *statefulSet) isStuck(g *podGroup) bool {
	return g.Stuck != "" || g.Obstacle != "" || g.Available < g.Pods && !ss.in.Now.Before(g.Stalled.Add(ss.timeout))
}

func (ss *statefulSet) size(pods int32, why string) {
	n, canary := ss.in.Target.Replicas, ss.st.Canary.Revision
	if ss.canary == nil {
		return // The StatefulSet controller recreates the ControllerRevision.
	}
	// Restarting a pod that is down anyway costs nothing, unless that is a stable pod.
	if p := ss.blocker(); p != nil && (p.Revision == ss.st.Stable.Revision || !ss.isAmongHighest(p, pods)) {
		pods = min(pods, ss.updated)
	}
	if pods == ss.canary.Size || !ss.observed {
		ss.ensurePartition(ss.set.Partition, why)
		return
	}
	if pods > ss.updated && ss.st.Release.VerifiedAt != nil { // A scale-down has removed updated pods.
		ss.resetClock()
		ss.gates = nil
		ss.awaitPods()
	}
	ss.do(Effect{Kind: EffectSetPartition, Revision: canary, Partition: n - pods, Size: n, Raise: true, Why: why})
}

// isAmongHighest reports whether a pod is one of the count pods with the highest ordinals.
func (ss *statefulSet) isAmongHighest(pod *Pod, count int32) bool {
	_, at := ss.set.first(func(p *Pod) bool { return p == pod })
	return at >= ss.in.Target.Replicas-count
}

// ensurePartition sets the partition, and reports whether it is set and fenced against older writes.
func (ss *statefulSet) ensurePartition(partition int32, why string) bool {
	r := &ss.st.Record
	if ss.set.Partition == partition && (!ss.stage.UnderWay() || ss.set.Token >= max(r.ExposureSeq, r.TermSeq)) {
		return true
	}
	if !ss.observed && partition != v1alpha1.HeldPartition && partition != ss.set.Partition {
		return ss.await(WaitWorkload, awaitsObservation)
	}
	ss.writePartition(partition, why)
	return ss.await(WaitWorkload, "the partition of the StatefulSet to be updated")
}

func (ss *statefulSet) writePartition(partition int32, why string) {
	t := &ss.in.Target
	ss.do(Effect{Kind: EffectSetPartition, Revision: t.Revision, Partition: partition, Size: t.Replicas, Why: why})
}

// promote ends the release at once, because all pods are updated already.
func (ss *statefulSet) promote() { ss.finishAdopting(ss.canary) }

package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Pods that a scale-up adds have the highest ordinals, so a partition that covers the step's pods covers them too.
// Weir therefore raises it again as soon as the step's pods exist, and rolls back any pod that was added before.
// The price is that a lost pod can return as stable, until the step updates it again. With onFailure Hold, no pod
// may go back, so the partition stays.

// mayHoldAgain reports whether the partition has done its work for a span.
func (ss *statefulSet) mayHoldAgain(span int32) bool {
	n := ss.in.Target.Replicas
	if span == 0 || span == n || ss.holdsFailedPods() {
		return false // Once all pods are updated, Kubernetes creates new ones from the template at any partition.
	}
	return !slices.ContainsFunc(ss.set.Pods[n-span:], func(p Pod) bool { return !p.is(ss.in.Target.Revision) || ss.isAboutToBeReplaced(&p) })
}

// isAboutToBeReplaced reports whether Weir is going to delete an updated pod, which must return as it is.
func (ss *statefulSet) isAboutToBeReplaced(p *Pod) bool {
	if p.Name == ss.canary.orEmpty().Injected.Pod {
		return true
	}

	isRestarting := ss.st.Release.RestartAt != nil && !ss.st.Record.RestartDeferred && !isRepairing(ss.st)
	if !isRestarting || !NeedsRestart(ss.st, p.Created, p.Started) {
		return false
	}

	isNext := func(other *Pod) bool {
		return other.is(ss.st.Stable.Revision) && NeedsRestart(ss.st, other.Created, other.Started)
	}
	return !ss.set.has(isNext) // The stable pods go first.
}

// followUpdate raises the partition once the step's pods exist, and lowers it while one of them is replaced. It reports
// whether that is done.
func (ss *statefulSet) followUpdate() bool {
	partition := ss.partitionFor(max(ss.in.Target.Replicas-ss.set.Partition, ss.updatedSpan()))
	switch isHeld := ss.set.Partition == v1alpha1.HeldPartition; {
	case isHeld == (partition == v1alpha1.HeldPartition):
		return true
	case isHeld:
		return ss.ensurePartition(partition, "an updated pod must return as it is")
	default:
		return ss.ensurePartition(partition, "a scale-up must add stable pods")
	}
}

// isStray reports whether a scale-up has left an updated pod below stable ones. No partition lets it return as it is, so
// the step updates another pod in its place.
func (ss *statefulSet) isStray(at int32) bool {
	canary := ss.st.Canary.Revision
	isRunning := ss.stage.GoesUp() && !ss.holdsFailedPods() && !ss.hasQueued()
	return isRunning && ss.set.Pods[at].is(canary) && at < ss.lowestUpdated(canary)
}

// returnsWith returns the revision that the successor of a pod would get now.
func (ss *statefulSet) returnsWith(p *Pod) string {
	_, at := ss.set.first(func(other *Pod) bool { return other == p })
	return ss.revisionAt(at)
}

func (ss *statefulSet) recordUpdateReplicas(replicas int32) {
	if was := ss.st.Record.UpdateReplicas; was == nil || *was != replicas {
		ss.edit().Record.UpdateReplicas = &replicas
	}
}

// followScaling records what tells later decisions which pods a scale-up has added. Between releases, only a size of
// zero matters.
func (ss *statefulSet) followScaling() {
	n, recorded := ss.in.Target.Replicas, ss.st.Record.UpdateReplicas
	switch {
	case ss.stage.UnderWay():
		if recorded != nil && n < *recorded && len(ss.set.Condemned) == 0 { // Until then, a scale-up may save pods.
			ss.recordUpdateReplicas(n)
		}
	case ss.comesFromZero():
		ss.recordUpdateReplicas(0)
	case ss.hasRecordedZero():
		ss.edit().Record.UpdateReplicas = nil
	}
}

func (ss *statefulSet) hasRecordedZero() bool {
	return ss.st.Record.UpdateReplicas != nil && *ss.st.Record.UpdateReplicas == 0
}

// comesFromZero reports whether the StatefulSet has no pods, or has not returned to its stable version since it had none.
func (ss *statefulSet) comesFromZero() bool {
	stable := ss.st.Stable.Revision
	if !ss.ownsWorkload() || stable == "" {
		return false
	}

	runsStable := ss.set.CurrentRevision == stable && !ss.set.has(func(p *Pod) bool { return p.isOther(stable) })
	return ss.set.isEmpty() || ss.hasRecordedZero() && !runsStable
}

// wasHeldAtZero reports, between releases, whether only a scale-up from zero can have started other pods than stable ones.
func (ss *statefulSet) wasHeldAtZero() bool {
	return !ss.stage.UnderWay() && ss.set.Partition > 0 && ss.comesFromZero()
}

// hasAddedPods reports whether a scale-up has given the canary more pods than its step asks for, or is about to.
func (ss *statefulSet) hasAddedPods() bool {
	from, canary := ss.st.Record.UpdateReplicas, ss.st.Canary.Revision
	if from == nil || ss.stage != v1alpha1.StageProgressing || ss.holdsFailedPods() || ss.stable == nil {
		return false
	}

	var pods, added int32
	for i := range ss.in.Target.Replicas {
		p := &ss.set.Pods[i]
		if p.is(RolledBackRevision) && i < ss.set.Partition {
			return true // Its deletion is still to come.
		}
		if p.is(canary) || !p.exists() && ss.revisionAt(i) == canary {
			pods++
			if i >= *from {
				added++
			}
		}
	}
	return added > 0 && pods > ss.askedSize()
}

// restoreAdded takes the next step toward running such pods as stable, and reports whether it has nothing to do for now.
func (ss *statefulSet) restoreAdded() bool {
	const why = "a scale-up has given it a version that no step has allowed"
	if !ss.hasAddedPods() {
		return true
	}
	if !ss.ensurePartition(v1alpha1.HeldPartition, why) || !ss.awaitObserved() {
		return false
	}
	if ss.preventCompletion() || ss.set.StablePruned || ss.set.CurrentRevision != ss.stable.Revision {
		return ss.awaitCurrent()
	}

	isRelabeled := func(p *Pod) bool { return p.is(RolledBackRevision) }
	if ss.set.has(isRelabeled) {
		return !ss.replaceNext(isRelabeled, why)
	}
	added := ss.set.Pods[*ss.st.Record.UpdateReplicas:]
	return !ss.replaceNext(func(p *Pod) bool { return p.is(ss.st.Canary.Revision) && slices.Contains(added, *p) }, why)
}

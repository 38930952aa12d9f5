package decide

import "github.com/weir-dev/weir/apis/v1alpha1"

func (ss *statefulSet) hold(purpose holdPurpose) bool {
	t := &ss.in.Target
	switch purpose {
	case holdForRelease:
		return ss.prepareStep()
	case holdForRollback:
		return ss.ensureClosed()
	case holdAsFailed:
		if t.PausedBy != v1alpha1.PausedByRollback {
			ss.writePartition(ss.set.Partition, "it was rolled back")
			return false
		}
	case holdWhileWaiting:
		if ss.stage.GoesUp() {
			ss.ensureStopped()
		}
	case holdDespiteProblem:
		if t.UID != "" && ss.observed && ss.ensureStable() && t.Revision == ss.st.Stable.Revision {
			ss.rest()
		}
	}
	return true
}

func (ss *statefulSet) resume(revision string, _ int32, why string) {
	if revision == ss.in.Target.Revision {
		ss.ensurePartition(0, why)
	} else {
		ss.do(Effect{Kind: EffectRevertTemplate, Revision: revision, Why: why})
	}
}

// prepareStep deals with unready pods that block the update, and reports whether the step may run.
func (ss *statefulSet) prepareStep() bool {
	if !ss.ensurePodsFenced() {
		return false
	}
	if since := ss.st.Release.StableDownSince; since != nil && ss.stage == v1alpha1.StageProgressing && ss.mayBeFallback() {
		until := since.Add(downFor)
		if ss.stable != nil && !ss.isStuck(ss.stable) {
			until = since.Add(max(downFor, ss.timeout))
		}
		if ss.wake(until); !ss.in.Now.Before(until) {
			ss.startPromotion("no stable pod is available", v1alpha1.CommandStatus{})
			return false
		}
	}
	if p, _ := ss.set.first(isUnavailable); p != nil && (ss.stage == v1alpha1.StagePromoting || p.Revision != ss.st.Stable.Revision) {
		ss.replaceUnready()
	}
	return true
}

// replaceUnready deletes the lowest unavailable pod if it is unready and would return updated. The
// StatefulSet controller would wait for it forever.
func (ss *statefulSet) replaceUnready() {
	revision := ss.in.Target.Revision
	if p, at := ss.set.first(isUnavailable); p != nil && ss.observed && at >= ss.set.Partition && p.isOther(revision) && !p.Ready {
		ss.deletePod(p, revision, "it is not ready, and blocks the update")
	}
}

// ensureStopped keeps the updated pods and lets no more pods update. It reports whether that is in effect.
func (ss *statefulSet) ensureStopped() bool {
	partition := ss.lowestUpdated()
	if t := &ss.in.Target; partition == t.Replicas || t.Revision != ss.st.Canary.Revision {
		partition = v1alpha1.HeldPartition
	}
	return ss.ensurePartition(partition, "no more pods may update")
}

// ensureClosed stops the update after a release has ended, and reports whether that is in effect.
func (ss *statefulSet) ensureClosed() bool {
	if ss.keepsServing {
		return ss.ensureStopped()
	}
	return ss.ensurePartition(v1alpha1.HeldPartition, "the template was not promoted")
}

func (ss *statefulSet) settle() bool {
	t := &ss.in.Target
	switch {
	case !ss.observed:
		return ss.await(WaitWorkload, awaitsObservation)
	case !ss.isLabeled():
		return ss.await(WaitWorkload, "Weir to label the workload")
	}
	if !ss.ensureStable() {
		return false
	}
	if t.Revision != ss.st.Stable.Revision && !ss.held {
		return ss.await(WaitHoldBypassed, "the workload to finish a rolling update that was not held")
	}
	if !ss.ensureClear() {
		return false
	}
	if t.Revision != ss.st.Stable.Revision {
		return true
	}
	if t.Generation > ss.st.Workload.ObservedGeneration {
		ss.edit() // Users and pipelines compare the recorded generation.
		ss.recordGeneration()
	}
	ss.rest()
	return false
}

// rest keeps a StatefulSet at its stable template, with the partition that its manifest has.
func (ss *statefulSet) rest() {
	partition := int32(0)
	if ss.in.Target.Hold == v1alpha1.HoldPaused {
		partition = v1alpha1.HeldPartition
		ss.ensureFinalizer() // Deleting the Rollout must lower the partition.
	}
	if !ss.ensurePartition(partition, "its template is the stable one") {
		return
	}
	if partition == 0 && ss.finalizer {
		ss.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of a release is left"})
	}
	ss.await(WaitNothing, "")
}

// ensureStable keeps the stable revision up to date, and reports whether there is one. Until there is,
// the StatefulSet updates its pods by itself.
func (ss *statefulSet) ensureStable() bool {
	t := &ss.in.Target
	if t.UID != ss.st.Workload.UID {
		ss.edit().Workload = v1alpha1.WorkloadStatus{UID: t.UID}
		ss.setStable(v1alpha1.RevisionStatus{})
	}
	found := ss.replacement
	if ss.stable == nil && found == nil {
		found = ss.firstStable()
	}
	switch {
	case found != nil:
		ss.acceptAsStable(found)
	case ss.stable == nil:
		if ss.ensurePartition(0, "there is no stable version") {
			ss.replaceUnready()
		}
		return ss.await(WaitFirst, "the first version to be up: there is no stable version to compare it with")
	}
	return true
}

// firstStable returns an older revision that serves while the template is held, or else the template's
// revision once all pods are available with it. Otherwise it returns nil.
func (ss *statefulSet) firstStable() *podGroup {
	t := &ss.in.Target
	if p, _ := ss.set.first(func(p *Pod) bool {
		return p.isOther(t.Revision) && (p.Available || t.PausedBy == v1alpha1.PausedByRollback)
	}); p != nil && ss.held {
		return ss.groupOf(p.Revision)
	}
	if g := ss.groupOf(t.Revision); g != nil && g.Available == t.Replicas {
		return g
	}
	return nil
}

// bypassedTo returns the revision to which the StatefulSet has moved all pods without a release, or nil.
func (ss *statefulSet) bypassedTo() *podGroup {
	t, stable, current := &ss.in.Target, ss.st.Stable.Revision, ss.groupOf(ss.set.CurrentRevision)
	if ss.stage.UnderWay() || !ss.observed || stable == "" || t.Revision == stable || current == nil || current.Revision == stable ||
		ss.keepsUpdatedPods() || current.Pods == 0 && t.Replicas > 0 || ss.set.has(func(p *Pod) bool { return p.isOther(current.Revision) }) {
		return nil
	}
	return current
}

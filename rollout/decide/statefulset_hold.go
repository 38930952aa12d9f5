package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func (ss *statefulSet) hold(purpose holdPurpose) bool {
	t := &ss.in.Target
	switch purpose {
	case holdForRelease:
		return ss.prepareStep()
	case holdForRollback:
		ss.effects = nil // Drop what the step had planned before its gate failed.
		return ss.ensureClosed()
	case holdAsFailed:
		if t.PausedBy != v1alpha1.PausedByRollback {
			ss.writePartition(ss.set.Partition, "it was rolled back")
			return false
		}
	case holdWhileWaiting:
		if ss.stage.GoesUp() {
			ss.updateFallback()
			if ss.reportBypass(); ss.ensurePodsFenced() && ss.restoreAdded() && ss.ensureCurrent() {
				ss.ensureStopped()
			}
		}
	case holdAtStep: // Updated pods stay.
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
		ss.restoreRevision()
		ss.do(Effect{Kind: EffectRevertTemplate, Revision: revision, Why: why})
	}
}

// prepareStep deals with pods that block the update, and reports whether the step may run.
func (ss *statefulSet) prepareStep() bool {
	if ss.hasQueued() {
		return ss.prepareQueued()
	}
	ss.reportBypass()
	if !ss.ensurePodsFenced() || !ss.restoreAdded() || !ss.ensureCurrent() {
		return false
	}
	if ss.set.Token < ss.st.Record.TermSeq {
		// The token must not confirm a partition that an edit has outdated.
		return ss.ensurePartition(max(ss.set.Partition, ss.partitionFor(ss.spanFor(ss.desiredSize()))), "a new process has taken over")
	}
	mustStop := ss.isWithheld() || ss.freeze() != nil || ss.keepsOnlyPod && ss.set.Partition > 0
	// restoreFailedPod may need the partition that ensureStopped would lower.
	if ss.updateIfDown() || mustStop && (ss.set.Partition == v1alpha1.HeldPartition && ss.restoreFailedPod() || !ss.ensureStopped()) {
		return false
	}
	if ss.freeze() != nil && ss.updated < ss.desiredSize() {
		return ss.stopForFreeze()
	}
	if !ss.followUpdate() {
		return false
	}
	span := ss.in.Target.Replicas - ss.set.Partition
	if ss.awaitsFirstPod() && ss.freeze() == nil && !ss.isWithheld() && ss.reach(span) > span {
		ss.size(ss.podsWith(ss.reach(span)), "a pod that cannot start keeps those of the step from being updated")
		return false
	}
	if ss.restoreFailedPod() {
		return false
	}
	if p, at := ss.set.first(isUnavailable); p == nil || ss.mayReplace(p, at) {
		return !ss.unblock()
	}
	return true
}

// awaitsFirstPod reports whether the partition asks for pods, and the update has yet to bring the first of them.
func (ss *statefulSet) awaitsFirstPod() bool {
	n, canary := ss.in.Target.Replicas, ss.st.Canary.Revision
	if ss.canary == nil || ss.set.Partition >= n || ss.set.Pods[n-1].Revision == canary {
		return false
	}
	return !slices.ContainsFunc(ss.set.Pods[ss.set.Partition:], func(p Pod) bool { return p.is(canary) && p.Available })
}

// mayReplace reports whether the release may replace the unready pod at an index. A step does not skip ready
// pods for a stable one.
func (ss *statefulSet) mayReplace(p *Pod, at int32) bool {
	return ss.stage == v1alpha1.StagePromoting || p.Revision != ss.st.Stable.Revision || ss.in.Target.Replicas-at <= ss.updatedOrDown()
}

// stopForFreeze waits in a stopped step that has pods left to update, which may take hours. Those that have restarted
// must still meet the deadline. It returns false.
func (ss *statefulSet) stopForFreeze() bool {
	_, at := ss.set.first(isUnavailable)
	isOwn := at >= ss.in.Target.Replicas-ss.updated || ss.set.has(func(p *Pod) bool { return p.is(ss.st.Canary.Revision) && !p.Available })
	if ss.available < ss.updated && isOwn {
		return ss.awaitPods()
	}
	ss.stopDeadline()
	return ss.awaitUnfrozen()
}

// reportBypass warns, once per release, that a scale to zero has made the partition ineffective. The release
// goes on, because it can still be rolled back.
func (ss *statefulSet) reportBypass() {
	r, canary := &ss.st.Record, ss.st.Canary.Revision
	if r.Bypassed || r.DesiredWeight == v1alpha1.FullWeight || ss.set.CurrentRevision != canary || ss.set.Partition == 0 || ss.needsStableRevision() || ss.hasQueued() {
		return
	}
	ss.edit().Record.Bypassed = true
	ss.event(EventWarning, "HoldBypassed", "Follow", "The StatefulSet was left without stable pods, so all its pods start with revision "+canary+
		". The gates still decide whether that is promoted or rolled back")
}

func (ss *statefulSet) hasStablePod() bool {
	return ss.set.has(func(p *Pod) bool { return p.is(ss.st.Stable.Revision) })
}

// needsStableRevision reports whether a stable pod exists, or is terminating without being due for an update.
func (ss *statefulSet) needsStableRevision() bool {
	from := ss.set.Partition
	if ss.stage.GoesUp() {
		from = min(from, ss.lowestAsked())
	}
	p, at := ss.set.first(func(p *Pod) bool { return p.Revision == ss.st.Stable.Revision })
	return p != nil && at < from || ss.hasStablePod()
}

// ensureCurrent makes stable pods return as stable if they are lost, and reports whether they would. The
// StatefulSet controller may have overwritten the current revision from an outdated cache.
func (ss *statefulSet) ensureCurrent() bool {
	current := ss.set.CurrentRevision
	pinned := ss.set.pinnedFrom(current) > 0 && current != ss.in.Target.Revision
	if ss.stable == nil || current == ss.stable.Revision || !ss.needsStableRevision() && !pinned {
		return true
	}
	return ss.ensurePartition(v1alpha1.HeldPartition, "the current revision is not the stable one") && ss.awaitCurrent()
}

const awaitsCurrent = "the StatefulSet to create pods from the stable template"

// awaitCurrent sets the current revision to the stable one. It returns false.
func (ss *statefulSet) awaitCurrent() bool {
	ss.restoreRevision()
	e := Effect{Kind: EffectSetRevision, Revision: ss.stable.Revision, Why: "new pods must have the stable template"}
	if !ss.hasStablePod() {
		// Another push may make the controller prune the revision, and then make the newest one current.
		e.Generation = ss.in.Target.Generation
	}
	ss.do(e)
	return ss.await(WaitRemoval, awaitsCurrent)
}

// restoreRevision brings the stable revision back if Kubernetes has pruned it.
func (ss *statefulSet) restoreRevision() {
	if ss.set.StablePruned && ss.st.Stable.Revision == ss.old.Stable.Revision {
		ss.do(Effect{Kind: EffectRestoreRevision, Revision: ss.st.Stable.Revision, Why: "a rollback needs it"})
	}
}

// updateIfDown gives all pods the template if none has been available for a while, and reports whether it
// does. The gates of all steps still apply.
func (ss *statefulSet) updateIfDown() bool {
	since := ss.st.Release.StableDownSince
	if since == nil || ss.set.Partition == 0 || ss.updatedOrDown() < ss.in.Target.Replicas || !ss.isStableDown() || !ss.mayBeFallback() {
		return false
	}
	if !ss.awaitTime(since.Add(downFor)) || !ss.isStuck(&ss.set.Pods[0]) {
		return false
	}
	if ss.st.Release.VerifiedAt != nil {
		ss.resetClock()
	}
	return !ss.ensurePartition(0, "no stable pod is available")
}

// unblock deletes an unready pod for which the StatefulSet controller would wait forever, and reports
// whether there is one: the lowest if it would return with another template, or one that halts a scale-down.
func (ss *statefulSet) unblock() bool {
	p, at := ss.set.first(isUnavailable)
	switch revision, last := ss.in.Target.Revision, ss.set.lastCondemned(); {
	case !ss.observed:
		return false
	case p != nil && at >= ss.set.Partition && p.isOther(revision) && !p.Ready:
		ss.deletePod(p, revision, "it is not ready, and blocks the update")
	case p == nil && len(ss.set.Condemned) > 1 && last.isOther(ss.st.Stable.Revision) && !last.Ready:
		ss.deletePod(last, "", "it is not ready, and blocks the scale-down")
	default:
		return false
	}
	return true
}

// ensureStopped keeps the updated pods and lets no more pods update. It reports whether that is in effect.
func (ss *statefulSet) ensureStopped() bool {
	t := &ss.in.Target
	return ss.ensurePartition(ss.partitionFor(t.Replicas-ss.lowestUpdated(t.Revision)), "no more pods may update")
}

// ensureClosed stops the update after a release has ended, and reports whether that is in effect.
func (ss *statefulSet) ensureClosed() bool {
	if ss.keepsServing && !ss.wasHeldAtZero() {
		return ss.ensureCurrent() && ss.ensureStopped()
	}
	return ss.ensurePartition(v1alpha1.HeldPartition, "the template was not promoted")
}

func (ss *statefulSet) settle() bool {
	t := &ss.in.Target
	if ss.observed && !ss.isLabeled() {
		return ss.await(WaitWorkload, "Weir to label the workload")
	}
	if !ss.awaitObserved() || !ss.ensureStable() {
		return false
	}
	if t.Revision != ss.st.Stable.Revision && !ss.held {
		return ss.await(WaitHoldBypassed, "the workload to finish a rolling update that was not held")
	}
	if !ss.ensureClear() {
		return false
	}
	if t.Revision != ss.st.Stable.Revision {
		if t.Replicas > 0 {
			return true
		}
		ss.recordGeneration()
		return ss.await(WaitScaledToZero, ss.scaleUpText())
	}
	ss.recordGeneration() // Users and pipelines compare it.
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
	if ss.set.Partition == 0 && ss.set.CurrentRevision != ss.st.Stable.Revision {
		ss.confirmCurrent() // After the next push, a lost pod gets the current revision.
		return
	}
	if !ss.ensurePartition(partition, "its template is the stable one") || ss.unblock() {
		return
	}
	if partition == 0 && ss.finalizer {
		ss.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of a release is left"})
	}
	ss.await(WaitNothing, "")
}

// isAboutToHold reports whether a StatefulSet with the stable template has yet to get its manifest's partition back.
func (ss *statefulSet) isAboutToHold() bool {
	t := &ss.in.Target
	return t.Hold == v1alpha1.HoldPaused && ss.observed && ss.set.Partition == 0 && t.Revision == ss.st.Stable.Revision
}

// confirmCurrent makes the stable revision current, and waits for the StatefulSet controller to see that. Until
// then, it may write back the previous one from its cache, which a held pod would get.
func (ss *statefulSet) confirmCurrent() {
	ss.do(Effect{Kind: EffectSetRevision, Revision: ss.st.Stable.Revision, Why: "held pods must keep the stable template"})
	ss.observed = false
	ss.await(WaitWorkload, awaitsObservation)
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
	switch r := &ss.st.Record; {
	case ss.replacement != nil && r.Term == ss.in.Term && ss.set.Token > 0 && ss.set.Token < r.TermSeq:
		ss.writePartition(ss.set.Partition, "a former leader must not restore the previous revision")
		return ss.await(WaitWorkload, "the partition of the StatefulSet to be updated")
	case found != nil:
		ss.acceptAsStable(found)
	case ss.stable == nil && ss.st.Stable.Revision != "" && ss.set.Partition > 0 && ss.lacksCopies():
		return ss.awaitCopies()
	case ss.stable == nil:
		if ss.ensurePartition(0, "there is no stable version") {
			ss.unblock()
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
		return p.isOther(t.Revision) && p.Revision != RolledBackRevision && (p.Available || t.PausedBy == v1alpha1.PausedByRollback)
	}); p != nil && ss.held {
		return ss.groupOf(p.Revision)
	}
	if ss.held && (ss.st.Stable.Revision != "" || t.Replicas == 0) && ss.set.CurrentRevision != t.Revision {
		return ss.groupOf(ss.set.CurrentRevision) // Neither a pruned stable revision nor a lack of pods ends the hold.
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
		ss.keepsUpdatedPods() || ss.wasHeldAtZero() || current.Pods == 0 && !ss.hasUpdatedAtZero() || ss.set.has(func(p *Pod) bool { return p.isOther(current.Revision) }) {
		return nil
	}
	if current.Revision == ss.st.Release.FailedRevision && current.Available == 0 && ss.set.Partition > 0 && t.Replicas > 0 && len(ss.set.Condemned) > 0 {
		return nil // The StatefulSet controller has counted a condemned pod, and returned a lost one to the failed revision.
	}
	return current
}

// hasUpdatedAtZero reports whether the StatefulSet has no pods and has made its template the current revision.
func (ss *statefulSet) hasUpdatedAtZero() bool {
	return ss.set.isEmpty() && ss.set.CurrentRevision == ss.in.Target.Revision
}

// forgetsAtZero reports whether the current revision cannot be corrected before a scale-up. Without the mutating
// policy, the StatefulSet controller would overwrite it at once.
func (ss *statefulSet) forgetsAtZero() bool {
	return ss.set.isEmpty() && (ss.in.Target.Hold == v1alpha1.HoldPaused || ss.in.Target.Label == "")
}

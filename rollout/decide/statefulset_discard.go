package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

func (ss *statefulSet) discard(scope discardScope) bool {
	switch {
	case scope != discardAllCanaries || !ss.ownsWorkload():
		return true
	case ss.deleting && ss.deletionPolicy() == v1alpha1.DeletionRelease:
		return true // The pods would only be updated again.
	}
	return ss.ensureClosed() && ss.ensurePodsFenced() && (ss.keepsServing || ss.restorePods())
}

// keepsUpdatedPods reports whether updated pods go on serving after their release. They may have changed their
// data, so a newer push does not roll them back. With onFailure Hold, only an abort or a revert does.
func (ss *statefulSet) keepsUpdatedPods() bool {
	r, stable := &ss.st.Release, ss.st.Stable.Revision
	ended := r.Cause != "" && r.Cause != v1alpha1.CauseReverted && r.Command.Action != v1alpha1.ActionAbort
	inherited := r.Number == 0 && stable != "" && ss.set.Partition > 0 // from an earlier Rollout, or a user
	isAborted := ss.stage == v1alpha1.StageAborted && r.Command.Action == v1alpha1.ActionAbort
	holds := (ended || inherited || ss.wasHeldAtZero() && !isAborted) && ss.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold
	if !holds && !ss.isBlameless() || ss.in.Target.Revision == stable {
		return false
	}
	if holds && ss.in.Target.Replicas == 0 && ss.set.CurrentRevision != stable {
		return true // The volumes have the data of that revision.
	}
	if ss.in.Target.Replicas == 0 && r.Cause == v1alpha1.CauseSuperseded { // A scale-up may yet save the pods.
		return slices.ContainsFunc(ss.set.Condemned, func(p Pod) bool { return p.isOther(stable) })
	}
	return ss.lowestUpdated(ss.in.Target.Revision) < ss.in.Target.Replicas ||
		ss.set.has(func(p *Pod) bool { return cmp.Or(p.Revision, ss.set.CurrentRevision) != stable })
}

// isBlameless reports whether nothing asks for a rollback of the last release that ran. The push of a version
// that has failed before starts none.
func (ss *statefulSet) isBlameless() bool {
	if ss.set.has(func(p *Pod) bool { return p.is(RolledBackRevision) }) {
		return false // A rollback has begun.
	}
	if ss.wasHeldAtZero() {
		return false // No step has updated these pods.
	}
	cause := ss.st.Release.Cause
	if i := slices.IndexFunc(ss.st.History, func(h v1alpha1.HistoryEntry) bool { return !h.Refused }); i >= 0 && !ss.stage.UnderWay() {
		cause = ss.st.History[i].Cause
	}
	if cause == "" || cause == v1alpha1.CauseTargetGone { // An update that ran without Weir may have been held midway.
		current := ss.set.CurrentRevision
		unfinished := current == ss.st.Stable.Revision || ss.set.has(func(p *Pod) bool { return p.isOther(current) })
		failed := ss.st.Release.FailedRevision
		onlyRefused := ss.stage == v1alpha1.StageAborted && current != failed && ss.lowestUpdated(failed) == ss.in.Target.Replicas &&
			!ss.set.has(func(p *Pod) bool { return p.Revision == failed })
		return (ss.stage == v1alpha1.StageIdle || onlyRefused) && ss.st.Stable.Revision != "" && ss.set.Partition > 0 && unfinished
	}
	return cause == v1alpha1.CauseSuperseded && !ss.hasOnlyRolledBack()
}

// hasOnlyRolledBack reports whether there are updated pods, and all are left from a rollback that a later release
// has interrupted.
func (ss *statefulSet) hasOnlyRolledBack() bool {
	found := false
	for p := range ss.set.all {
		if p.Revision == "" || p.Revision == ss.st.Stable.Revision {
			continue
		}
		cause := find(ss.st.History, func(h v1alpha1.HistoryEntry) bool { return h.Revision == p.Revision && !h.Refused }).Cause
		isCanary := ss.stage.UnderWay() && p.Revision == ss.st.Canary.Revision
		if isCanary || cause == "" || cause == v1alpha1.CauseSuperseded || cause == v1alpha1.CauseTargetGone {
			return false
		}
		found = true
	}
	return found
}

const notPromoted = "its version was not promoted"

// restorePods takes the next step toward running only the stable revision, and reports whether it is done.
func (ss *statefulSet) restorePods() bool {
	if !ss.observed { // The template may be about to bring a pruned revision back.
		return ss.await(WaitWorkload, awaitsObservation)
	}
	if ss.stable == nil { // It is gone and has no copy, so there is no version to return to.
		return !ss.replaceNext(func(p *Pod) bool { return p.is(RolledBackRevision) }, "its label names no revision")
	}
	stable := ss.stable.Revision
	isCurrentWrong := ss.set.StablePruned || ss.set.CurrentRevision != stable
	if ss.preventCompletion() || isCurrentWrong && !ss.forgetsAtZero() {
		return ss.awaitCurrent()
	}
	isUpdated := func(p *Pod) bool { return p.isOther(stable) }
	if ss.set.has(isUpdated) && !ss.hasStablePod() && !ss.set.isCounted(ss.in.Target.Revision) {
		// On an outdated cache of the pods, the controller may still complete the update.
		return ss.await(WaitRemoval, awaitsCurrent)
	}
	if ss.replaceNext(isUpdated, notPromoted) || ss.unblock() {
		return false
	}
	down, _ := ss.set.first(isUnavailable)
	// A condemned pod still serves, and stays if the StatefulSet is scaled up again.
	condemned := down == nil && slices.ContainsFunc(ss.set.Condemned, func(p Pod) bool { return isUpdated(&p) })
	if condemned {
		down = ss.set.lastCondemned()
	} else if down == nil || !ss.set.has(isUpdated) && (ss.isStuck(down) || ss.stage != v1alpha1.StageRollingBack) {
		return true
	}
	switch ss.pollPods(); {
	case !ss.isStuck(down) && condemned:
		return ss.await(WaitRemoval, "the scale-down to remove the updated pods")
	case !ss.isStuck(down):
		return ss.awaitPod(down)
	case ss.hasNewTemplate():
		return true // It may be the fix.
	case down.Terminating, condemned:
		return ss.awaitAs(removalWait(WaitStable, down))
	default:
		what := "pod " + down.Name + " to be ready with the stable template before another pod restarts"
		return ss.awaitAs(Waiting{
			Reason: WaitStable, Message: what + words.Because(ss.causeOf(down)) + "; repair it, or push a fix", Pod: down.Name,
			Summary: "Waiting for " + what, Cause: ss.causeOf(down), Remedy: "Repair the pod, or push a fix",
		})
	}
}

// restoreFailedPod rolls back a pod that fails with a superseded version and blocks a step that cannot reach
// it. It reports whether there is one.
func (ss *statefulSet) restoreFailedPod() bool {
	const why = "its version has failed, and it blocks the release"
	n, stable := ss.in.Target.Replicas, ss.st.Stable.Revision
	p, at := ss.set.first(isUnavailable)
	if p == nil || p.Ready || !p.isOther(stable) || p.is(ss.st.Canary.Revision) || ss.stable == nil || ss.in.Rollout.Spec.OnFailure == v1alpha1.FailureHold {
		return false
	}
	g := ss.groupOf(p.Revision).orEmpty()
	getsFix := at >= min(ss.set.Partition, n-ss.spanFor(ss.desiredSize())) || at > 0 && n-at <= ss.updatedOrDown()
	switch {
	case getsFix, g.Stuck == "" && g.Crash == nil:
		return false
	case !ss.observed:
		ss.await(WaitWorkload, awaitsObservation)
	case ss.set.CurrentRevision == stable:
		ss.deletePod(p, stable, why)
	default:
		if ss.ensurePartition(v1alpha1.HeldPartition, why) {
			ss.awaitCurrent()
		}
	}
	return true
}

func (ss *statefulSet) awaitPod(p *Pod) bool {
	return ss.awaitAs(Waiting{Reason: WaitRemoval, Message: "pod " + p.Name + " to restart", Pod: p.Name})
}

// preventCompletion relabels the pod that is deleted first if all pods have the template, and reports whether it
// does. As long as the StatefulSet controller counts all pods as updated, it overwrites the current revision
// whenever they are ready.
func (ss *statefulSet) preventCompletion() bool {
	revision := ss.in.Target.Revision
	updated := ss.set.withRevision(revision) // The controller ignores ordinals, so a condemned pod makes up for a missing one.
	if len(ss.set.Pods) == 0 || len(updated) < len(ss.set.Pods) || revision == ss.stable.Revision || ss.set.has(func(p *Pod) bool { return p.isOther(revision) }) {
		return false
	}
	p, _ := ss.set.first(func(p *Pod) bool { return p.exists() && !p.Ready })
	p = cmp.Or(p, updated[0])
	ss.do(Effect{Kind: EffectRelabelPod, Name: p.Name, UID: p.UID, Why: "the StatefulSet must not count its update as complete"})
	return true
}

// replaceNext deletes one of the matching pods, so that it returns with the current revision, and reports
// whether it could. Unready pods go first, lowest ordinal first, because they keep higher pods from being created.
func (ss *statefulSet) replaceNext(matches func(*Pod) bool, why string) bool {
	p, _ := ss.set.first(func(p *Pod) bool { return matches(p) && !p.Ready })
	if p == nil && !ss.set.has(isUnavailable) {
		p, _ = ss.set.first(matches)
	}
	if p != nil {
		ss.deletePod(p, ss.set.CurrentRevision, why)
	}
	return p != nil
}

// deletePod deletes a pod that is to return with the given revision. It first puts a token on the pod, by
// which the next process knows that it has to fence the pod. Only pods that were read after the takeover
// was recorded show all such tokens.
func (ss *statefulSet) deletePod(p *Pod, revision, why string) {
	ss.awaitPod(p)
	if ss.ensureTerm(); ss.old.Record.Term != ss.in.Term || !ss.ensurePodsFenced() {
		return
	}
	if p.Token == 0 {
		ss.do(Effect{Kind: EffectFencePod, Name: p.Name, UID: p.UID, Why: "it is about to be deleted"})
	}
	ss.do(Effect{Kind: EffectDeletePod, Name: p.Name, UID: p.UID, Revision: revision, Why: why})
}

// ensurePodsFenced makes the deletions of older processes fail, and reports whether that is done.
func (ss *statefulSet) ensurePodsFenced() bool {
	fenced := true
	for p := range ss.set.all {
		if p.exists() && p.Token > 0 && (p.Token < ss.st.Record.TermSeq || ss.st.Record.Term != ss.in.Term) {
			ss.ensureTerm()
			ss.do(Effect{Kind: EffectFencePod, Name: p.Name, UID: p.UID, Why: "a new process has taken over"})
			fenced = ss.await(WaitRemoval, "the new controller process to take over the release")
		}
	}
	return fenced
}

// settleDeferredRestart resumes or drops a deferred restart as soon as the template is reverted. The repair of
// pods with a shared configuration waits for that, and the rollback may wait for such a pod.
func (ss *statefulSet) settleDeferredRestart() {
	r := &ss.st.Record
	if ss.stage != v1alpha1.StageRollingBack || ss.in.Target.Revision != ss.st.Stable.Revision || !r.RestartDeferred || r.ConfigSharedSince == nil {
		return
	}
	if ss.edit().Release.Cause == v1alpha1.CauseReverted {
		ss.resumeRestart()
	}
	if ss.st.Record.RestartDeferred {
		ss.endRestart()
	}
	ss.followConfig()
}

// restart replaces old pods one at a time, but not while a step updates pods or another write is in progress.
// During a rollback, which waits for unready pods, it replaces only those.
func (ss *statefulSet) restart() {
	stable := ss.st.Stable.Revision
	isOld := func(p *Pod) bool { // A pod of another revision may yet become stable.
		return p.exists() && (p.Revision == stable || !isRepairing(ss.st)) && NeedsRestart(ss.st, p.Created, p.Started)
	}
	next := ss.nextToRestart()
	isLeft := ss.set.has(isOld) || slices.ContainsFunc(ss.set.Condemned, func(p Pod) bool { return isOld(&p) })
	isQuiet := ss.observed && len(ss.effects) == 0 && (ss.held || ss.in.Target.Revision == stable)
	switch {
	case !ss.mayRestart() || ss.st.Record.RestartDeferred, !ss.awaitTime(ss.st.Release.RestartAt.Time):
	case !isLeft:
		ss.endRestart()
	case next != nil && isQuiet && (!next.Ready || ss.canSparePod()):
		waiting := ss.waiting // A restart does not change the state.
		ss.deletePod(next, ss.returnsWith(next), "it is older than the restart")
		ss.wake(ss.in.Now.Add(restartInterval))
		ss.waiting = waiting
	case len(ss.effects) > 0, ss.set.has(isUnavailable) && ss.set.CountedReady >= ss.in.Target.Replicas:
		// A write to a pod causes no watch event, and neither does the return of a pod that the status still counts.
		ss.wake(ss.in.Now.Add(restartInterval))
	}
}

// nextToRestart returns an old pod that would return with the revision that it has, or a stray one, or nil. Unready pods come first,
// and then the lowest ordinal.
func (ss *statefulSet) nextToRestart() (next *Pod) {
	// A repair is only about stable pods, and a rollback replaces the others anyway.
	takesUpdated := !isRepairing(ss.st) && (ss.stage.GoesUp() || ss.keepsServing)
	for i := range ss.set.Pods {
		p := &ss.set.Pods[i]
		isOld := (p.is(ss.revisionAt(int32(i))) || ss.isStray(int32(i))) && NeedsRestart(ss.st, p.Created, p.Started)
		if isOld && (takesUpdated || p.is(ss.st.Stable.Revision)) && (next == nil || next.Ready && !p.Ready) {
			next = p
		}
	}
	return next
}

// canSparePod reports whether all pods are available, and no other is about to go.
func (ss *statefulSet) canSparePod() bool {
	if ss.stage == v1alpha1.StageRollingBack || ss.set.has(isUnavailable) {
		return false
	}
	return !ss.stage.GoesUp() || ss.lowestUpdated(ss.in.Target.Revision) <= ss.set.Partition
}

func (ss *statefulSet) replaceBrokenPod() {
	p, at := ss.set.first(func(p *Pod) bool { return p.Name == ss.canary.Injected.Pod })
	if revision := ss.st.Canary.Revision; p != nil && ss.observed && (ss.revisionAt(at) == revision || ss.isStray(at)) {
		ss.deletePod(p, ss.returnsWith(p), ss.canary.Injected.whyReplaced())
	}
}

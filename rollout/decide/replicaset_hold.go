package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

func (rs replicaSets) hold(purpose holdPurpose) bool {
	switch purpose {
	case holdForRelease:
		return rs.prepareDeployment()
	case holdForRollback:
		return rs.ensurePaused()
	case holdAsFailed:
		return rs.ensureMarked()
	case holdWhileWaiting:
		return rs.holdAtZero()
	case holdDespiteProblem:
		rs.holdOnly()
	case holdAtStep: // Only Replace shares the replicas.
	}
	return true
}

func (rs replicaSets) resume(revision string, replicas int32, why string) {
	if revision == rs.in.Target.Revision {
		rs.do(Effect{Kind: EffectUnpause, Revision: revision, Size: replicas, Why: why})
	} else {
		rs.do(Effect{Kind: EffectRevertTemplate, Revision: revision, Why: why})
	}
}

// prepareDeployment pauses the Deployment and removes other ReplicaSets. It reports whether that is done.
func (rs replicaSets) prepareDeployment() bool {
	if !rs.ensurePaused() {
		return false
	}
	if t := &rs.in.Target; t.PausedBy == v1alpha1.PausedByRollback && t.Paused {
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "the mark of a rollback is not about this release"})
	}
	return !rs.removeOthers() || rs.await(WaitRemoval, "the removal of leftover ReplicaSets")
}

// ensurePaused reports whether the Deployment is paused or has the handover lock, and pauses it if not.
func (rs replicaSets) ensurePaused() bool {
	if !rs.mayRoll {
		return true
	}
	rs.pause("a release is under way")
	return rs.await(WaitWorkload, "the workload to be paused, since a release is under way")
}

// pause pauses the Deployment even if it has the handover lock, which does not stop a rolling update.
func (rs replicaSets) pause(why string) {
	if t := &rs.in.Target; !t.Paused {
		rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: why})
	}
}

// ensureMarked marks the template as rolled back, and reports whether the mark is there. The mark
// survives if the Rollout is force-deleted or restored without its status.
func (rs replicaSets) ensureMarked() bool {
	t := &rs.in.Target
	if t.PausedBy == v1alpha1.PausedByRollback || rs.pausedByOthers {
		return true
	}
	rs.do(Effect{Kind: EffectPause, Revision: t.Revision, Why: "it was rolled back"})
	return false
}

// holdAtZero deletes the ReplicaSets that a held Deployment would scale up from zero instead of stable.
// It returns false if it needs live reads.
func (rs replicaSets) holdAtZero() bool {
	isHeldAtZero := rs.in.Target.Replicas == 0 && rs.held && rs.hasOtherTemplate()
	if isHeldAtZero && rs.ensureLive() { // The caches omit empty ReplicaSets.
		rs.removeDuplicates()
	}
	return !isHeldAtZero || rs.in.Fresh
}

// isHeld reports whether Weir has paused the workload.
func (t *Target) isHeld() bool {
	return t.Paused && (t.PausedBy == v1alpha1.PausedByWeir || t.PausedBy == v1alpha1.PausedByRollback)
}

// holdOnly holds new templates while a problem blocks the Rollout. It holds nothing until a first
// revision has been available, because there is no stable revision to protect.
func (rs replicaSets) holdOnly() {
	t, s := &rs.in.Target, rs.running()
	if t.UID == "" || rs.st.Workload.UID == "" && !rs.pausedByOthers && !rs.ensureKnown() {
		return
	}
	up := s != nil && rs.isComplete(s)
	if up && rs.st.Stable.Revision == "" {
		if rs.st.Workload.UID != t.UID {
			rs.edit().Workload = v1alpha1.WorkloadStatus{UID: t.UID} // Generations begin anew.
		}
		rs.acceptAsStable(s) // Record it now, because it may be down later.
	}
	switch older := rs.heldStable(); {
	case !rs.observed:
	case !up && older != nil && older.Revision != t.Revision && older.Available > 0: // awaitFirst makes it stable.
	case !up && rs.isHeldByWeir() && rs.st.Stable.Revision == "":
		rs.resume(t.Revision, anyReplicas, "there is no stable version")
	case up && !t.Paused && t.Hold == v1alpha1.HoldPaused && s.Revision == t.Revision:
		rs.ensureFinalizer()
		rs.pause(withoutPolicies)
	}
}

// isPausedByOthers reports whether a user or tool has paused the Deployment. With Weir's label but no
// paused-by annotation, the pause is an older Weir's. Without admission policies, both can get lost.
func (rs replicaSets) isPausedByOthers() bool {
	t := &rs.in.Target
	switch t.PausedBy {
	case v1alpha1.PausedByWeir, v1alpha1.PausedByRollback:
		return false
	case "":
		return t.Paused && t.Label == "" && (t.Hold == v1alpha1.HoldAdmissionPolicy || t.UID != rs.st.Workload.UID && rs.hasRun())
	default:
		return t.Paused
	}
}

// hasRun reports whether the Deployment has a ReplicaSet. Without admission policies, manifests set
// spec.paused, and that pause must not block the first start.
func (rs replicaSets) hasRun() bool {
	return slices.ContainsFunc(rs.in.Sets, func(s Set) bool { return s.Owner == OwnerTarget })
}

// resumeWait explains how to end a user's pause. Without a mutating policy, a resume would bypass the
// hold, so the user must transfer the pause to Weir.
func (rs replicaSets) resumeWait() Waiting {
	t, name := &rs.in.Target, rs.in.Rollout.Spec.WorkloadRef.Name
	who, how := cmp.Or(t.PausedBy, "somebody"), "rollout resume deployment/"+name
	if t.Hold == v1alpha1.HoldPaused {
		how = fmt.Sprintf("annotate deployment/%s %s=%s --overwrite --field-manager=weir-cli", name, v1alpha1.PausedByAnnotation, v1alpha1.PausedByWeir)
	}
	how = words.Kubectl(how, rs.in.Rollout.Namespace)
	return Waiting{
		Reason: WaitPaused, Message: fmt.Sprintf("%s, since %s has paused the workload", how, who),
		Summary: "The workload was paused by " + words.Plain(who), Remedy: "To go on, run " + how,
	}
}

const withoutPolicies = "without admission policies a new template is held by the pause"

func (rs replicaSets) settle() bool {
	t := &rs.in.Target
	if t.isHeld() && rs.heldStable() != nil && !rs.ensureKnown() {
		return false // Services that fit only stable must stay pinned until stable is known.
	}
	if !rs.ensureClear() || !rs.ensurePreview("") {
		return false
	}
	if t.UID != rs.st.Workload.UID && t.Label == "" && rs.pausedByOthers {
		return rs.await(WaitWorkload, "Weir to label the workload and record who paused it")
	}
	if !rs.ensureKnown() {
		return false
	}
	if rs.removeRevived() {
		return rs.await(WaitRemoval, "the workload to run its stable version")
	}
	if rs.observed && t.Revision == rs.st.Stable.Revision {
		rs.recordGeneration() // Users and pipelines compare it.
	}
	if s := rs.running(); s != nil && s.Hash != rs.st.Stable.Revision && (rs.st.Stable.Revision != "" || rs.isComplete(s)) {
		rs.acceptAsStable(s)
	}
	return rs.planTemplate()
}

// planTemplate handles the Deployment's template, and reports whether it is ready to be released.
func (rs replicaSets) planTemplate() bool {
	t := &rs.in.Target
	switch stable := rs.st.Stable.Revision; {
	case stable == "":
		rs.awaitFirst()
	case t.Revision == stable:
		rs.restAtStable()
	case !t.Paused && t.Replicas > 0:
		rs.await(WaitHoldBypassed, "the workload to finish a rolling update that was not held")
	case !t.Paused:
		// The caches omit empty ReplicaSets, so only live reads show the result.
		rs.ensureLive()
		rs.await(WaitWorkload, "the workload to take its new template: it is scaled to zero")
	case rs.active > 1 && rs.stable.wantsPods():
		rs.returnToStable()
	case rs.active > 1:
		rs.acceptAsStable(rs.heldStable()) // Two rolling updates that bypassed Weir have overlapped.
	case rs.active == 0 && t.Replicas > 0 && rs.observed && rs.stable == nil:
		// The stable ReplicaSet is gone. The next one that runs alone becomes stable.
		rs.setStable(v1alpha1.RevisionStatus{})
		rs.awaitFirst()
	default:
		return true
	}
	return false
}

// running returns the only group that the Deployment runs, or at zero replicas the group of its
// template. It returns nil if there is none, or if the latest generation is not observed yet.
func (rs replicaSets) running() *podGroup {
	t := &rs.in.Target
	switch {
	case !rs.observed:
		return nil
	case !rs.isAtZero() || t.Paused:
		return rs.sole
	case rs.stable != nil && rs.stable.Revision == t.Revision:
		return rs.stable
	}
	return find(rs.groups, func(s *podGroup) bool { return s.Owner == OwnerTarget && s.Revision == t.Revision })
}

// isComplete reports whether s can become stable: it is fully rolled out, or serves during a hold.
func (rs replicaSets) isComplete(s *podGroup) bool {
	t := &rs.in.Target
	if s.Revision != t.Revision {
		return t.Paused && s.Available > 0
	}
	return s.Size == t.Replicas && s.Available >= t.Replicas
}

// awaitFirst lets the Deployment roll out its first revision, which has nothing to be compared with.
func (rs replicaSets) awaitFirst() {
	switch t, s := &rs.in.Target, rs.heldStable(); {
	case rs.pausedByOthers:
		rs.awaitAs(rs.pauseWait)
		return
	case !t.Paused:
	case s != nil && s.Revision != t.Revision && s.Available > 0:
		rs.acceptAsStable(s) // The template changed during the first rolling update.
		rs.await(WaitWorkload, awaitsNewStable)
		return
	default:
		rs.resume(t.Revision, anyReplicas, "there is no stable version")
	}
	rs.await(WaitFirst, "the first version to be up: there is no stable version to compare it with")
}

// restAtStable keeps the Deployment at its stable template, paused only in the HoldPaused mode.
func (rs replicaSets) restAtStable() {
	t := &rs.in.Target
	rests := rs.isAtZero() || rs.runsOnly(rs.st.Stable.Revision)
	pauses := t.Hold == v1alpha1.HoldPaused
	rs.await(WaitNothing, "")
	switch isHoldRight := rests && (t.Paused == pauses || rs.pausedByOthers); {
	case rs.lastServer() != nil && isHoldRight:
		rs.ensureFinalizer()
		rs.awaitAs(rs.stableWait(rs.lastServer().Hash, rs.stableRemedy()))
	case t.Paused && pauses && rests:
	case rs.pausedByOthers && !rests:
		rs.awaitAs(rs.pauseWait)
	case rs.isHeldByWeir():
		rs.resume(t.Revision, anyReplicas, "its template is the stable one")
		rs.await(WaitWorkload, "the workload to be resumed at its stable template")
	case !rests:
		rs.await(WaitWorkload, "the workload to run only its stable template")
	case pauses && !rs.observed:
		rs.await(WaitWorkload, awaitsObservation)
	case pauses:
		rs.ensureFinalizer() // Deleting the Rollout must resume the workload.
		rs.pause(withoutPolicies)
	case rs.finalizer:
		rs.do(Effect{Kind: EffectRemoveFinalizer, Why: "nothing of a release is left"})
	}
}

// ensureKnown records a new Deployment, and reports whether the stage may continue. One that Weir has
// already paused comes from a backup or an earlier Rollout. It stays held, even without ready pods.
func (rs replicaSets) ensureKnown() bool {
	t := &rs.in.Target
	if t.UID == rs.st.Workload.UID {
		return true
	}
	held, s := t.isHeld(), rs.heldStable()
	if held && !rs.in.Fresh {
		return rs.awaitLiveRead()
	}
	// If all its sets are empty, the Deployment controller has yet to scale one up.
	if held && s == nil && (!rs.observed || rs.hasRun()) {
		return rs.await(WaitWorkload, awaitsObservation)
	}
	if held && s == nil && !rs.awaitTime(t.Created.Add(RestoreTime)) {
		return rs.await(WaitFirst, "the ReplicaSets of the workload, which was created with a pause of Weir's, to be restored")
	}
	// The status describes an earlier object of the same name.
	rs.edit().Workload = v1alpha1.WorkloadStatus{UID: t.UID}
	rs.setStable(v1alpha1.RevisionStatus{})
	if held && s != nil {
		rs.acceptAsStable(s)
		rs.st.Record.Asleep = s.Available == 0
		return rs.await(WaitWorkload, awaitsNewStable)
	}
	return true
}

// heldStable returns the group that a held Deployment ran before its template changed, or nil. It
// prefers a different template, then available pods, then the oldest (at zero replicas, the newest).
func (rs replicaSets) heldStable() *podGroup {
	t := &rs.in.Target
	rank := func(s *podGroup) int {
		rank := min(int(s.Available), 1)
		if s.Revision != t.Revision {
			rank += 2
		}
		return rank
	}
	var found *podGroup
	for _, s := range rs.groups {
		if s.Owner != OwnerTarget || s.Size == 0 && !rs.isAtZero() || rs.isAbandoned(s) {
			continue
		}
		if found == nil || rank(s) > rank(found) || rank(s) == rank(found) && s.Created.Before(found.Created) == (rs.active > 0) {
			found = s
		}
	}
	return found
}

// returnToStable undoes a rolling update that bypassed Weir and was held midway. The release follows.
func (rs replicaSets) returnToStable() {
	rs.await(WaitWorkload, "the workload to return to one version after an interrupted rolling update")
	switch {
	case !rs.in.Fresh:
		rs.needLive = true
	case rs.pausedByOthers:
		rs.awaitAs(rs.pauseWait)
	case rs.stable.Available == 0 && rs.busiest != nil:
		rs.acceptAsStable(rs.busiest) // No other pods are available.
	default:
		rs.shrinkSmallest()
	}
}

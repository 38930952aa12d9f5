package decide

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

func (ss *statefulSet) discard(scope discardScope) bool {
	t := &ss.in.Target
	switch {
	case scope != discardAllCanaries || ss.unmanaged || t.UID != ss.st.Workload.UID:
		return true
	case ss.deleting && ss.in.Rollout.Spec.DeletionPolicy == v1alpha1.DeletionRelease:
		return true // The pods would only be updated again.
	}
	return ss.ensureClosed() && ss.ensurePodsFenced() && (ss.keepsServing || ss.stable == nil || ss.restorePods())
}

// keepsUpdatedPods reports whether onFailure Hold leaves updated pods serving after their release. They may
// have changed their data, so only an abort or a revert rolls them back.
func (ss *statefulSet) keepsUpdatedPods() bool {
	r, stable := &ss.st.Release, ss.st.Stable.Revision
	ended := r.Cause != "" && r.Cause != v1alpha1.CauseUserAbort && r.Cause != v1alpha1.CauseReverted && r.Command.Action != v1alpha1.ActionAbort
	if !ended || ss.in.Rollout.Spec.OnFailure != v1alpha1.FailureHold || ss.in.Target.Revision == stable {
		return false
	}
	return ss.lowestUpdated() < ss.in.Target.Replicas && ss.st.Canary.Revision != "" ||
		ss.set.has(func(p *Pod) bool { return p.UID != "" && p.Revision != stable })
}

// restorePods takes the next step toward running only the stable revision, and reports whether it is done.
func (ss *statefulSet) restorePods() bool {
	const why = "its version was not promoted"
	stable := ss.stable.Revision
	if !ss.observed {
		return ss.await(WaitWorkload, awaitsObservation)
	}
	if t := &ss.in.Target; ss.set.CurrentRevision != stable && t.Replicas > 0 {
		// While all pods are updated and ready, the StatefulSet controller overwrites the current revision.
		if !ss.set.has(func(p *Pod) bool { return !p.Ready || p.Revision != t.Revision }) {
			if p, _ := ss.set.first(isUnavailable); p != nil || t.Revision == stable {
				return ss.await(WaitRemoval, "the pods to be available")
			}
			ss.deletePod(&ss.set.Pods[0], "", why)
		}
		ss.do(Effect{Kind: EffectSetRevision, Revision: stable, Why: "new pods must have the stable template"})
		return ss.await(WaitRemoval, "the StatefulSet to create pods from the stable template")
	}
	isUpdated := func(p *Pod) bool { return p.isOther(stable) }
	if ss.replaceNext(isUpdated, why) {
		return ss.await(WaitRemoval, "the updated pods to return to the stable version")
	}
	down, _ := ss.set.first(isUnavailable)
	left, stuck := ss.set.has(isUpdated), ss.isStuck(ss.stable)
	switch {
	case down == nil, !left && (stuck || ss.stage != v1alpha1.StageRollingBack):
		return true
	case !stuck:
		return ss.await(WaitRemoval, "pod "+down.Name+" to be available")
	case ss.hasNewTemplate():
		return true // It may be the fix.
	default:
		return ss.await(WaitStable, "pod "+down.Name+" to start with the stable template before another pod restarts"+
			words.Because(cmp.Or(ss.stable.Stuck, ss.stable.Obstacle))+"; repair it, or push a fix")
	}
}

// replaceNext deletes one of the matching pods, so that it returns as stable, and reports whether it could.
// Unready pods go first, from the lowest ordinal up, because they keep higher pods from being created.
func (ss *statefulSet) replaceNext(matches func(*Pod) bool, why string) bool {
	p, _ := ss.set.first(func(p *Pod) bool { return matches(p) && !p.Ready })
	if p == nil && !ss.set.has(isUnavailable) {
		p, _ = ss.set.first(matches)
	}
	if p != nil {
		ss.deletePod(p, ss.st.Stable.Revision, why)
	}
	return p != nil
}

// deletePod deletes a pod that is to return with the given revision. It first puts a token on the pod, by
// which the next process knows that it has to fence the pod.
func (ss *statefulSet) deletePod(p *Pod, revision, why string) {
	ss.ensureTerm()
	if ss.ensurePodsFenced(); p.Token == 0 {
		ss.do(Effect{Kind: EffectFencePod, Name: p.Name, UID: p.UID, Why: "it is about to be deleted"})
	}
	ss.do(Effect{Kind: EffectDeletePod, Name: p.Name, UID: p.UID, Revision: revision, Why: why})
}

// ensurePodsFenced makes the deletions of older processes fail, and reports whether that is done.
func (ss *statefulSet) ensurePodsFenced() bool {
	fenced := true
	for i := range ss.set.Pods {
		if p := &ss.set.Pods[i]; p.exists() && p.Token > 0 && (p.Token < ss.st.Record.TermSeq || ss.st.Record.Term != ss.in.Term) {
			ss.ensureTerm()
			ss.do(Effect{Kind: EffectFencePod, Name: p.Name, UID: p.UID, Why: "a new process has taken over"})
			fenced = ss.await(WaitRemoval, "the new controller process to take over the release")
		}
	}
	return fenced
}

// restart replaces the stable pods one at a time, but not while a release or another write is in progress.
func (ss *statefulSet) restart() {
	stable, at := ss.st.Stable.Revision, ss.st.Release.RestartAt.Time
	isOld := func(p *Pod) bool { return p.exists() && p.Revision == stable && p.Created.Before(at) }
	switch {
	case ss.unmanaged || ss.deleting || ss.stage.UnderWay() || ss.st.Record.RestartDeferred || len(ss.in.Problems) > 0:
	case !ss.set.has(isOld):
		ss.edit().Release.RestartAt = nil
	case ss.observed && len(ss.effects) == 0 && (ss.held || ss.in.Target.Revision == stable):
		ss.replaceNext(isOld, "it is older than the restart")
	}
}

package decide

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// While a newer template is queued, the partition holds it, and every new pod gets the current revision. So
// the release keeps its pods, and can get more only by taking all: Weir then makes the canary the current
// revision, and deletes the other pods.

// hasQueued reports whether the running release is not that of the template.
func (ss *statefulSet) hasQueued() bool {
	return (ss.stage.GoesUp() || ss.stage == v1alpha1.StageAdopting) && ss.in.Target.Revision != ss.st.Canary.Revision
}

// takesAll reports whether the release may have all pods, and they are created from its template.
func (ss *statefulSet) takesAll() bool {
	return ss.set.CurrentRevision == ss.st.Canary.Revision &&
		(ss.stage != v1alpha1.StageProgressing || ss.askedSize() == ss.in.Target.Replicas)
}

// prepareQueued is prepareStep while a template is queued.
func (ss *statefulSet) prepareQueued() bool {
	n, canary := ss.in.Target.Replicas, ss.st.Canary.Revision
	if !ss.ensurePodsFenced() || !ss.ensureStopped() {
		return false
	}
	switch {
	case !ss.observed:
		return ss.await(WaitWorkload, awaitsObservation)
	case ss.updated == n && ss.set.CurrentRevision != canary:
		ss.makeCanaryCurrent()
		return false
	case ss.freeze() != nil && ss.updated < ss.desiredSize():
		return ss.ensureCurrent() && ss.stopForFreeze()
	case !ss.takesAll() || ss.isWithheld():
		return ss.ensureCurrent() && !ss.unblock()
	}
	switch p, at := ss.set.first(isUnavailable); {
	case p == nil && ss.updated < n:
		ss.deletePod(&ss.set.Pods[n-ss.updated-1], canary, ss.stepText())
	case p != nil && p.isOther(canary) && !p.Ready && ss.mayReplace(p, at):
		ss.deletePod(p, canary, "it is not ready, and blocks the update")
	default:
		return !ss.unblock()
	}
	return false
}

// growQueued is size for a step that lacks pods while a template is queued.
func (ss *statefulSet) growQueued(pods int32) {
	if n := ss.in.Target.Replicas; pods == n && ss.reach(n) == n {
		ss.makeCanaryCurrent()
	}
	ss.awaitPods()
}

// observeQueued reports in w if the step cannot get its pods behind a queued template.
func (ss *statefulSet) observeQueued(w *workload) {
	if !w.canQueue {
		w.canary = nil // Kubernetes may prune a revision without pods at any time, so the release ends.
		return
	}
	asked := ss.askedSize()
	if ss.stage == v1alpha1.StageProgressing && w.updated < asked && asked < ss.in.Target.Replicas && w.available >= w.updated {
		w.needsTemplate = true
		w.canary.Obstacle = "its template to be pushed again, or " + words.Command("promote", ss.reference()) +
			": behind a newer template, a StatefulSet can update all of its pods, but not some"
	}
}

func (ss *statefulSet) makeCanaryCurrent() {
	ss.do(Effect{Kind: EffectSetRevision, Revision: ss.st.Canary.Revision, Raise: true, Why: "the release has reached all pods"})
	ss.await(WaitWorkload, awaitsObservation)
}

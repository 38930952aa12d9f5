package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// This file checks U6: scaling opens no gate.

// isUnasked reports whether no step has given a pod its version.
func (p *pod) isUnasked() bool { return p.excess || p.added || p.relabeled }

// hasSeenZero reports whether Weir knew that the StatefulSet had no pods, and still has its stable revision.
func (r *reconciler) hasSeenZero(old *v1alpha1.RolloutStatus) bool {
	wasRecorded := old.Record.UpdateReplicas != nil && *old.Record.UpdateReplicas == 0
	return (wasRecorded || r.read.replicas == 0) && r.sawRevision(old.Stable.Revision)
}

// restartsStray reports whether a requested restart replaces an updated pod that is below a pod of another version.
func (env *environment) restartsStray(r *reconciler, i int32) bool {
	canary := r.rollout.Status.Canary.Revision
	isStray := r.pods[i].Revision == canary && slices.ContainsFunc(r.pods[i:r.read.replicas], func(p decide.Pod) bool { return p.Revision != canary })
	at := r.rollout.Status.Release.RestartAt
	isOld := at != nil && r.pods[i].Created.Before(at.Time)
	return isStray && isOld && r.rollout.Status.Release.Stage.GoesUp() && !env.cfg.Hold && env.exempt(strayRestarted)
}

// isRolledBackAsAdded reports whether Weir has deleted a pod that a scale-up has given the version.
func (env *environment) isRolledBackAsAdded(p *decide.Pod, i int32) bool {
	return p.Terminating && p.Token > 0 && env.pods.Live()[i].added && !env.cfg.Hold
}

// noteGrant notes that a step updates pods at the size that r has read. It then counts those that were added before.
func (env *environment) noteGrant(r *reconciler) {
	env.fewestReplicas = min(r.read.replicas, env.set.Live().replicas)
	env.grantedPods = allowedPods(r.rollout, r.read.replicas)
}

// checkAdded checks a pod that a scale-up has added above the partition.
func (env *environment) checkAdded(i int32, seen *set) {
	release := &env.live().Status.Release
	isAtGates := release.Stage == v1alpha1.StageProgressing && release.VerifiedAt != nil && seen.partition == env.set.Live().partition

	switch {
	case release.Stage.GoesUp() && seen.replicas-seen.partition <= allowedPods(env.live(), seen.replicas):
	case seen.partition == 0: // All users had the version already. checkNothingAdded has the rest.
	case env.cfg.Hold && env.exempt(addedUnderHold):
	case !isAtGates && env.exempt(addedInUpdate):
	default:
		env.Violate("U6", "a scale-up gives %s to %s while the step waits at its gates", seen.template, podNames[i])
	}
}

// checkNothingAdded checks, at rest, that scaling has left the version no more pods than its step allows, and that the
// next scale-up would not give it any.
func (env *environment) checkNothingAdded() {
	r, s := env.live().DeepCopy(), env.set.Live()
	st := &r.Status
	if env.cfg.Hold || st.Release.Stage != v1alpha1.StageProgressing || env.unavailable(-1) >= 0 || s.label != name {
		return
	}

	canary := templateOf(st.Canary.Revision)
	all := env.pods.Live()[:s.replicas]
	var updated int32
	for _, p := range all {
		updated += count(p.template == canary)
	}
	if updated < s.replicas && s.templateAt(s.replicas) == canary {
		env.Violate("U6", "a scale-up of %s would add pods of %s", env.picture(), canary)
	}

	r.Spec.Paused = false
	hasAdded := slices.ContainsFunc(all[min(env.fewestReplicas, s.replicas):], func(p pod) bool { return p.added && p.template == canary })
	if hasAdded && len(r.Spec.Steps) > 0 && updated > max(allowedPods(r, s.replicas), env.grantedPods) {
		env.Violate("U6", "scaling has left the pods at %s, which no step allows", env.picture())
	}
}

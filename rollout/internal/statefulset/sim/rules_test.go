package sim

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
)

// The checks in this file compare what users did with what pods run. They ignore the step that Weir records.

// story is what users have done and seen.
type story struct {
	// mayDowngrade is true once a bad or unheld version has had a pod, or a user has asked for the stable one.
	// It lasts until a release begins with only stable pods.
	mayDowngrade bool
	// kept marks the versions that a newer push has left with pods.
	kept [templates]bool
	// rejected marks the versions whose latest release has ended in a rollback.
	rejected [templates]bool
	// hadAll marks the versions whose last release was allowed to update all pods.
	hadAll [templates]bool
	// previous is the version that was stable before the present one, unless users have left it during a Freeze.
	previous template
	// earlier has the versions that were stable before the present one and were not reverted, oldest first.
	earlier []template
	// wasExpedited is true if the stable version was. Users may return to such a version even if they leave it during a Freeze.
	wasExpedited bool
	// began is the number of replicas when the release began.
	began int32
	// warned is true if an event of this release has said that it has more pods than its step.
	warned bool
}

func asksApproval(s v1alpha1.Step) bool { return len(s.Gates.Approvals) > 0 }

// isPermitted reports whether a user has approved or promoted a release.
func (env *environment) isPermitted(release int64) bool {
	return env.isRequested(v1alpha1.ActionApprove, release) || env.isRequested(v1alpha1.ActionPromote, release)
}

// checkPromotion checks a release that leaves its steps.
func (env *environment) checkPromotion(r *reconciler, release int64) {
	if slices.ContainsFunc(r.rollout.Spec.Steps, asksApproval) && !env.isPermitted(release) {
		env.Violate("U1", "release %d is promoted, but nobody has given or skipped its approval", release)
	}
}

// isMisconfigured reports whether a new pod of the stable version reads the ConfigMap of a push that Weir has seen.
func (env *environment) isMisconfigured(t template) bool {
	st, pushed := &env.live().Status, env.set.Live().template
	return env.cfg.SharedConfig && t.String() == st.Stable.Revision && pushed.core() != t.core() && pushed.String() == st.Canary.Revision &&
		st.Workload.ObservedGeneration >= env.set.Live().pushedGeneration
}

// checkGoesBack checks G1 for a release that begins to count as a revert.
func (env *environment) checkGoesBack(st *v1alpha1.RolloutStatus) {
	version := templateOf(st.Canary.Revision).core()
	if !slices.Contains(env.earlier, version) && !env.member.MayFollowRevert(st) {
		env.Violate("G1", "release %d skips its steps, and %s was never stable or has been reverted", st.Release.Number, version)
	}
}

// checkWayBack checks, at rest, what has become of a revert or a return to the previous version.
func (env *environment) checkWayBack() {
	s := env.set.Live()
	remains := func(p pod) bool {
		return p.misconfigured && p.template == s.template && (!p.ready || !env.hasDownPod())
	}
	reverted := s.template.String() == env.live().Status.Stable.Revision && s.label == name && env.live().DeletionTimestamp == nil
	if reverted && slices.ContainsFunc(env.pods.Live()[:s.replicas], remains) {
		env.Violate("U2", "a pod of %s keeps the configuration of the reverted version", env.picture())
	}
	isRefused := env.live().Status.Release.QueuedRevision != "" && env.failedIn[env.version(s.template)] > 0 // It ends no release.
	if env.state() == v1alpha1.ReasonFrozen && s.template.core() == env.previous && !isRefused {
		env.Violate("U4", "the return to %s is frozen", s.template)
	}
}

// isFreezable reports whether Freezes apply to a release of a version.
func (env *environment) isFreezable(release int64, revision string) bool {
	st := env.live().Status
	st.Canary.Revision = revision
	goesBack := templateOf(revision).core() == env.previous || env.member.MayFollowRevert(&st)

	return !goesBack && !env.isRequested(v1alpha1.ActionExpedite, release)
}

// noteReplaced notes that another version has become stable.
func (s *story) noteReplaced(from, to template) {
	if i := slices.Index(s.earlier, to); i >= 0 {
		s.earlier = s.earlier[:i]
	} else {
		s.earlier = append(s.earlier, from)
	}
}

// checkSuperseded checks that a frozen push has not ended a release that has pods, or can get its lost ones again,
// and that another push asks nobody to act. A version from before the stable one ends a release even if it is frozen.
func (env *environment) checkSuperseded(r *reconciler, old *v1alpha1.RolloutStatus) {
	if is := &r.rollout.Status.Release; is.Stage == v1alpha1.StageRollingBack && is.Cause == v1alpha1.CauseSuperseded &&
		env.state() == v1alpha1.ReasonHeld && r.decision.Waiting.Reason != decide.WaitStable {
		env.Violate("L1", "a newer push is reported as %s", env.Where())
	}
	serves := slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool { return p.Ready && p.Revision == old.Canary.Revision })
	lost := old.Release.VerifiedAt != nil && old.Canary.AvailableReplicas > 0 && r.read.replicas > 1 && allowedPods(&v1alpha1.Rollout{Spec: r.rollout.Spec, Status: *old}, r.read.replicas) > 0
	serves = serves || lost && r.sawRevision(old.Canary.Revision) && r.read.current != r.read.template
	frozen := r.fleet.NoStart != nil && env.isFreezable(old.Release.Number+1, r.read.template.String())
	goesBack := slices.Contains(env.earlier, r.read.template.core()) || env.member.TakesBack(chain.Version(r.read.template.core()), old)
	if serves && frozen && !goesBack && r.rollout.Status.Release.Cause == v1alpha1.CauseSuperseded {
		env.Violate("U3", "the frozen push of %s ends release %d", r.read.template, old.Release.Number)
	}
}

// checkKept checks, at rest, that a newer push leaves a version with all pods able to replace a lost one.
func (env *environment) checkKept() {
	s, all := env.set.Live(), env.pods.Live()
	t := all[0].template
	hasAll := s.replicas > 0 && !slices.ContainsFunc(all[:s.replicas], func(p pod) bool { return p.template != t })
	if hasAll && s.wasCurrent == t && env.kept[t] && !env.mayDowngrade && s.templateAt(0).String() == env.live().Status.Stable.Revision && s.templateAt(0) != t {
		env.Violate("U3", "a lost pod of %s would be downgraded", env.picture())
	}
}

// checkQueued checks a release that rests behind a newer template while all pods are up.
func (env *environment) checkQueued() {
	r, s := env.live(), env.set.Live()
	t, from := templateOf(r.Status.Canary.Revision), s.replicas-allowedPods(r, s.replicas)
	all := env.pods.Live()[:s.replicas]
	hasAll := !slices.ContainsFunc(all, func(p pod) bool { return p.template != t || p.excess })
	for i, p := range all {
		switch {
		case hasAll && s.current != t:
			env.Violate("W3", "%s would not return with %s", podNames[i], t)
		case int32(i) < from && p.template.String() == r.Status.Stable.Revision && s.current != p.template:
			env.Violate("W3", "%s would return with %s", podNames[i], s.current)
		case int32(i) < min(from, s.pin.from) && p.excess && p.template == t && !env.cfg.Hold:
			env.Violate("W1", "%s keeps %s, which no step allows", podNames[i], t)
		}
	}
	if from < s.replicas && r.Status.Release.VerifiedAt != nil && env.state() == v1alpha1.ReasonWaitingForApproval && !slices.ContainsFunc(all, func(p pod) bool { return p.template == t }) {
		env.Violate("U3", "the release does not get its pods of %s again", env.picture())
	}
}

// checkDowngrade checks Weir's deletion of a replica.
func (env *environment) checkDowngrade(r *reconciler, i int32) {
	had, gets := env.pods.Live()[i].template, r.read.templateAt(i)
	h := r.rollout.Status.History
	isRefused := r.rollout.Status.Release.Stage == v1alpha1.StageAborted && len(h) > 0 && h[0].Refused
	isAborted := isRefused && h[0].Cause == v1alpha1.CauseUserAbort && h[0].Revision == had.String()
	if gets != had && gets != r.read.template && gets.String() == r.rollout.Status.Stable.Revision && !env.mayDowngrade && !env.pods.Live()[i].isUnasked() &&
		(!isAborted || !env.exempt(abortedEarlier)) {
		env.Violate("U3", "%s goes from %s back to %s without a failure, an abort or a revert", podNames[i], had, gets)
	}
}

// checkLastPod checks a partition that updates the only stable pod that is left.
func (env *environment) checkLastPod(r *reconciler) {
	steps := r.rollout.Spec.Steps
	i := slices.IndexFunc(steps, asksApproval)
	if i < 0 || env.isPermitted(r.rollout.Status.Release.Number) {
		return
	}
	for before := range int32(i) + 1 {
		if stepPods(steps, before, env.began) == env.began {
			return
		}
	}
	env.Violate("U5", "the last stable pod of %d is updated before the approval of a part of them", env.began)
}

// checkScaling checks a running release at rest.
func (env *environment) checkScaling() {
	r, s, all := env.live(), env.set.Live(), env.pods.Live()
	down := env.unavailable(-1)
	isUp := func(p pod) bool { return p.ready || p.template == s.template }
	f := &env.fleet
	free := len(f.Approvals) == 0 && f.NoGrowth == nil && (f.Limit == 0 || f.HasSlot) && !env.member.MayStop()
	free = free && !env.configFault.Explains(env.lead.decision.Waiting.Reason)
	if down > 0 && env.state() == v1alpha1.ReasonHeld && !all[down].terminating && free && !slices.ContainsFunc(all[down:s.replicas], isUp) {
		env.Violate("U5", "%s blocks the release, although the update would take no ready pod of %s down", podNames[down], env.picture())
	}
	i := int32(slices.IndexFunc(r.Spec.Steps, asksApproval))
	if i != 0 || !env.cfg.Hold || env.isPermitted(r.Status.Release.Number) || s.replicas <= s.grantedOf || r.Generation > 1 {
		return
	}
	if s.replicas-s.partition > stepPods(r.Spec.Steps, i, s.replicas) && !env.warned {
		env.Violate("U5", "no event says that the pods are %s before the approval", env.picture())
	}
}

package sim

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/simtest"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

// ledger is what the checks remember.
type ledger struct {
	exemptions simtest.Exemptions
	// had is the template of each pod that was lost in this release, and restarts counts deliberate restarts.
	had      [maxReplicas]template
	restarts [maxReplicas]int32
	// rolledBack is the generation at which Weir has deleted each pod in a rollback, until the pod returns.
	rolledBack [maxReplicas]int64
	// undone is what rolledBack was when the controller undid its own correction of the current revision.
	undone [maxReplicas]int64
	// interruptions counts how often a user may have caused the partition to rise in this release.
	interruptions int32
	// raised is true if Weir has raised the partition in this release to bring the stable version back after a scale to zero.
	raised bool
	// wasLetGo is true if a user has taken the StatefulSet from Weir.
	wasLetGo bool
	// fewestReplicas is the lowest size since Weir last let a release update pods.
	fewestReplicas int32
	// grantedPods is how many pods the step allowed at that time. An edit of the steps takes none of them back.
	grantedPods int32
	// wasScaledUp is true if a user or the autoscaler has added replicas.
	wasScaledUp bool
	// escaped is the exemption by which each template has got past the hold, if any.
	escaped [templates]string
	// uncorrected is the exemption by which each template has stayed the current revision after its release, if any.
	uncorrected [templates]string
	// formerStable is the template that the exemption lateStatus covers until the next status update, if any.
	formerStable template
	// undoneIn is the generation in which the controller last undid its own write of the stable revision.
	undoneIn int64
	// endSeq is the status update that ended the last release.
	endSeq int64
	// takedowns counts Weir's deletions and decreases of the partition during a release.
	takedowns                        int
	changedAt                        time.Duration
	decisions, promotions, rollbacks int
}

// stepPods returns how many of n pods a written step updates. Later steps update all.
func stepPods(steps []v1alpha1.Step, index, n int32) int32 {
	if int(index) >= len(steps) {
		return n
	}
	replicas := steps[index].Replicas
	pods, _ := intstr.GetScaledValueFromIntOrPercent(replicas, int(n), true)
	if replicas.Type == intstr.String && replicas.StrVal != "100%" {
		return min(int32(pods), max(n-1, 1))
	}
	return min(int32(pods), n)
}

// allowedPods returns how many of n pods a Rollout's status allows to be updated.
func allowedPods(r *v1alpha1.Rollout, n int32) int32 {
	switch st := &r.Status; {
	case !st.Release.Stage.GoesUp() || r.Spec.Paused:
		return 0
	case st.Release.Stage == v1alpha1.StagePromoting:
		return n
	default:
		return min(stepPods(r.Spec.Steps, st.Release.StepIndex, n), (st.Record.DesiredWeight*n+v1alpha1.FullWeight-1)/v1alpha1.FullWeight)
	}
}

// checkPartition checks a change of the partition against what its decision has read.
func (env *environment) checkPartition(r *reconciler, before, s *set) {
	st, seen := &r.rollout.Status, r.pods[:r.read.replicas]
	from := r.read.replicas
	for from > 0 && seen[from-1].Revision == s.template.String() {
		from--
	}
	s.origin = origin{granted: s.template, grantedOf: r.read.replicas, updatedFrom: from, currentBy: s.currentBy, unheld: s.unheld && s.partition != held}
	s.corrected = s.partition == held && r.read.current.String() != st.Stable.Revision
	// Stable has recovered just after Weir gave all pods the fix for its outage.
	endsFix := before.partition == 0 && s.partition > 0 && allowedPods(r.rollout, s.replicas) < s.replicas && slices.ContainsFunc(seen, func(p decide.Pod) bool { return !p.Ready })
	if (s.corrected && before.partition != held && s.currentBy == scaledToZero || endsFix) && !env.raised {
		env.interruptions, env.raised = env.interruptions+1, true
	}
	switch stable := templateOf(st.Stable.Revision); {
	case stable == 0:
		s.unheld = true
		return
	case s.partition > before.partition, stable == s.template:
		return
	case r.rollout.DeletionTimestamp != nil && s.partition == 0 && (r.rollout.Spec.DeletionPolicy == v1alpha1.DeletionRelease || st.Release.FailedRevision != s.template.String()):
		lacksTemplate := func(p decide.Pod) bool { return p.Revision != s.template.String() }
		keepsPods := env.cfg.Hold || !slices.ContainsFunc(r.pods[:r.read.replicas], lacksTemplate)
		if r.read.current != s.template || !keepsPods {
			env.checkLetGo(s)
		}
		s.unheld = true
		return
	}
	env.hadAll[s.template] = env.hadAll[s.template] || s.partition == 0
	env.noteGrant(r)
	isDown := func(p decide.Pod) bool { return !p.Available && !p.Terminating && p.Revision == st.Stable.Revision }
	isUp := func(p decide.Pod) bool { return p.Ready && p.Revision != s.template.String() }
	for i := s.partition; i < s.replicas; i++ {
		switch p := &seen[i]; {
		case p.Revision == s.template.String() && !env.isRolledBackAsAdded(p, i), r.read.templateAt(i) == s.template:
		case s.template.String() != st.Canary.Revision || r.podsFrom(i) > allowedPods(r.rollout, s.replicas) && !r.mayReplaceStuck(s.partition, i):
			env.Violate("W1", "partition %d updates %s, which no step allows", s.partition, p.Name)
		case st.Release.Stage == v1alpha1.StageProgressing && isUp(*p) && slices.ContainsFunc(seen, isDown):
			env.Violate("W2", "partition %d takes down %s while a stable pod is unavailable", s.partition, p.Name)
		case st.Release.VerifiedAt != nil:
			env.Violate("G1", "partition %d updates %s, but the step does not start over", s.partition, p.Name)
		default:
			env.takedowns++
			env.checkGrowth(r, r.podsFrom(i))
			if i == 0 && st.Release.Stage == v1alpha1.StageProgressing {
				env.checkLastPod(r)
			}
		}
	}
}

// podsFrom returns how many pods have the canary's version once those from an ordinal up do.
func (r *reconciler) podsFrom(from int32) int32 {
	pods := r.read.replicas - from
	for _, p := range r.pods[:from] {
		pods += count(p.Revision == r.rollout.Status.Canary.Revision && !p.Terminating)
	}
	return pods
}

// mayReplaceStuck reports whether a step may extend to an older pod that is not ready, which needs all older
// pods above it to be down too. Only an outage of two minutes extends it to the first pod.
func (r *reconciler) mayReplaceStuck(from, i int32) bool {
	is, pods := &r.rollout.Status.Release, r.pods[from:r.read.replicas]
	outage := !r.env.cfg.HoldIfDown && is.StableDownSince != nil && r.Clock().Sub(is.StableDownSince.Time) >= 2*time.Minute
	return is.Stage.GoesUp() && !r.rollout.Spec.Paused && (i > 0 || outage) &&
		!slices.ContainsFunc(pods, func(p decide.Pod) bool { return p.Ready && p.Revision != r.read.template.String() })
}

// checkPin checks a current revision that Weir sets for a release. It may reach down to a pod that is updated already.
func (env *environment) checkPin(r *reconciler, p pin) {
	if had := &r.pods[p.from]; had.Revision != p.template.String() && (had.UID != "" && !had.Terminating || r.read.current != p.template) {
		env.checkUpdate(r, p.template, p.from)
	}
	env.noteGrant(r)
	env.hadAll[p.template] = env.hadAll[p.template] || p.from == 0
}

// checkUpdate checks a write that gives a pod a version without the partition.
func (env *environment) checkUpdate(r *reconciler, t template, i int32) {
	st, n := &r.rollout.Status, r.read.replicas
	if t.String() != st.Canary.Revision || r.podsFrom(i) > allowedPods(r.rollout, n) {
		env.Violate("W1", "%s gets %s, which no step allows", podNames[i], t)
	}
	if st.Release.VerifiedAt != nil {
		env.Violate("G1", "%s gets %s, but the step does not start over", podNames[i], t)
	}
	if env.checkGrowth(r, n-i); i == 0 && st.Release.Stage == v1alpha1.StageProgressing {
		env.checkLastPod(r)
	}
}

// checkCreated checks a pod that the controller has created from its copy of the StatefulSet.
func (env *environment) checkCreated(i int32, seen *set) {
	st, t := &env.live().Status, seen.templateAt(i)
	returns := env.had[i] == t && env.mayKeep(st)
	env.checkReturned(i, seen)
	env.checkRolledBack(i, seen)
	env.mayDowngrade = env.mayDowngrade || env.cfg.Quality[t.core()] != good || t.String() != st.Stable.Revision && env.escaped[t] != ""
	ended := st.Release.Cause != "" && t.String() == st.Canary.Revision
	switch {
	case st.Stable.Revision == "":
		env.escaped[t] = notHeld
	case t.String() == st.Stable.Revision:
	case i < seen.partition && seen.pinned.template == t && (seen.pinned.from == 0 || seen.currentBy == ""):
		rollsBack := ended && !env.mayKeep(st) && env.live().Spec.DeletionPolicy != v1alpha1.DeletionRelease
		if rollsBack && (st.Release.Stage != v1alpha1.StageRollingBack || !env.exempt(pinned)) && !env.exempt(env.escaped[t]) {
			env.Violate("W4", "%s gets %s after the rollback", podNames[i], t)
		}
		env.pods.Live()[i].excess = i < seen.pinned.from && env.exempt(pinned)
	case i < seen.partition && env.kept[t] && (env.hadAll[t] || returns) && (!st.Release.Stage.UnderWay() || t.String() != st.Canary.Revision):
		// A step has allowed all pods or this one had the version, and a newer push takes nothing back; see checkKept.
	case i < seen.partition:
		if !env.exempt(env.currentExemption(seen)) {
			env.Violate("W1", "%s gets %s from the current revision (%s)", podNames[i], t, seen.currentBy)
		}
		// The controller may have written a pinned revision back.
		env.pods.Live()[i].excess = seen.currentBy == overwritten && seen.pin.template == t && i < seen.pin.from
	case seen.unheld && env.exempt(notHeld):
	case seen.granted != t:
		env.Violate("W1", "%s gets %s, for which the partition was not lowered", podNames[i], t)
	case ended && !env.mayKeep(st):
		if seen.token >= env.endSeq || !env.exempt(holdInFlight) {
			env.Violate("W4", "%s gets %s after the rollback", podNames[i], t)
		}
	case i >= seen.grantedOf:
		env.checkAdded(i, seen)
	}
	if p := &env.pods.Live()[i]; i >= env.fewestReplicas && t.String() != st.Stable.Revision {
		p.added = true
	}
}

// currentExemption returns the exemption for a pod that gets a current revision other than the stable one, or "".
func (env *environment) currentExemption(seen *set) string {
	st, t := &env.live().Status, seen.current
	switch {
	case seen.currentBy == "" && t == env.formerStable:
		return lateStatus
	case seen.currentBy == scaledToZero, seen.currentBy == overwritten && seen.generation == env.undoneIn:
	case st.Release.Stage.UnderWay() && t.String() == st.Canary.Revision: // The release or its rollback has not ended.
	case st.Release.Stage == v1alpha1.StageRollingBack && t == seen.template &&
		slices.ContainsFunc(st.History, func(h v1alpha1.HistoryEntry) bool { return h.Revision == t.String() }):
		// The controller has counted pods of an earlier release that the rollback has yet to remove.
	case t.String() == st.Canary.Revision && slices.ContainsFunc(env.pods.Live()[:], func(p pod) bool { return p.template == t && p.uid != env.lastUID }):
		// A stuck scale-down has kept an updated pod, which the controller counts in place of a missing one.
	case env.cfg.Hold, env.live().Spec.DeletionPolicy == v1alpha1.DeletionRelease: // The user wants no rollback.
	default:
		return cmp.Or(env.escaped[t], env.uncorrected[t])
	}
	return seen.currentBy
}

// checkRolledBack checks that a pod that Weir has deleted in a rollback returns as stable, however soon.
// If a user has changed the StatefulSet since, only W1 applies.
func (env *environment) checkRolledBack(i int32, seen *set) {
	generation, stable := env.rolledBack[i], templateOf(env.live().Status.Stable.Revision)
	wasUndone := env.undone[i] == generation
	if env.rolledBack[i], env.undone[i] = 0, 0; generation == seen.generation && stable != 0 && seen.current != stable {
		if (wasUndone || env.missesCorrection(seen)) && env.exempt(correctionUnseen) {
			return
		}
		env.Violate("W4", "%s was deleted to roll it back, and returns with %s", podNames[i], seen.current)
	}
}

// missesCorrection reports whether the controller sees a current revision that it has written and since corrected.
func (env *environment) missesCorrection(seen *set) bool {
	stable := templateOf(env.live().Status.Stable.Revision)
	return seen.current != stable && seen.currentBy == overwritten && env.cached.set < env.wrote.set && env.set.Live().current == stable
}

// mayKeep reports whether the pods of the last release stay, after a newer push or with onFailure Hold.
func (env *environment) mayKeep(st *v1alpha1.RolloutStatus) bool {
	cause := st.Release.Cause
	for i := 1; i < len(st.History) && st.History[i-1].Refused && !st.Release.Stage.UnderWay(); i++ {
		cause = st.History[i].Cause
	}
	// The refusal of a failed version ends no release, so it leaves what ran without Weir.
	failed := templateOf(st.Release.FailedRevision)
	onlyRefused := st.Release.Stage == v1alpha1.StageAborted && (cause == "" || cause == v1alpha1.CauseTargetGone) &&
		!slices.ContainsFunc(env.pods.Live()[:], func(p pod) bool { return p.template == failed })
	return onlyRefused || cause == v1alpha1.CauseSuperseded || env.holdsFailure(st) && st.Release.Cause != v1alpha1.CauseReverted
}

// holdsFailure reports whether a release has ended under onFailure Hold, and nobody has asked for a rollback.
func (env *environment) holdsFailure(st *v1alpha1.RolloutStatus) bool {
	return env.cfg.Hold && st.Release.Cause != "" && st.Release.Command.Action != v1alpha1.ActionAbort
}

// checkReturned checks that an updated pod returns as it was. W1 covers the stable pods.
func (env *environment) checkReturned(i int32, seen *set) {
	st, had := &env.live().Status, env.had[i]
	switch env.had[i] = 0; {
	case !st.Release.Stage.GoesUp(), had.String() != st.Canary.Revision, seen.templateAt(i) == had:
	case seen.partition == held && !env.cfg.Hold:
		env.restarts[i] = 0 // The step updates it again.
	case seen.reapplied && env.exempt(reapplied):
	case seen.unheld && env.exempt(notHeld):
	case seen.token < st.Record.ReleaseSeq: // The step has not begun, and an earlier release has left the pod.
	case (i < seen.updatedFrom || i >= seen.grantedOf) && env.exempt(outOfOrder):
	case seen.corrected && env.exempt(overwritten):
	default:
		env.Violate("W3", "%s had %s, and returns with %s", podNames[i], had, seen.templateAt(i))
	}
}

// checkRestart checks the deliberate restart of a pod. stale is true if the controller's cache is outdated.
func (env *environment) checkRestart(i int32, stale bool) {
	st := &env.live().Status
	if !st.Release.Stage.GoesUp() || env.set.Live().template.String() != st.Canary.Revision {
		return
	}
	env.restarts[i]++
	switch updated := env.pods.Live()[i].label().String() == st.Canary.Revision; {
	case !updated && env.restarts[i] == 1:
		env.interruptions += count(stale)
	case stale && env.exempt(staleController):
	case !updated && env.restarts[i] <= 1+env.interruptions && env.exempt(restartUndone):
	default:
		env.Violate("W5", "release %d restarts %s again", st.Release.Number, podNames[i])
	}
}

// checkDeletion checks Weir's deletion of a pod.
func (env *environment) checkDeletion(r *reconciler, i int32) {
	p, st := &env.pods.Live()[i], &r.rollout.Status
	if other := env.unavailable(i); p.ready && other >= 0 && (!r.checked.othersUp || !env.exempt(lateFailure)) {
		env.Violate("W2", "Weir deletes the ready pod %s while %s is unavailable", podNames[i], podNames[other])
	}
	if now := env.live(); now != &noRollout && now.Status.Record.Term != r.Term && (env.takedowns != r.checked.takedowns || !env.exempt(deletionInFlight)) {
		env.Violate("W5", "former leader %s deletes %s", r.Term, podNames[i])
	}
	if env.takedowns++; i < r.read.replicas && !env.restartsStray(r, i) {
		env.checkDowngrade(r, i)
	}
	switch stable := templateOf(st.Stable.Revision); {
	case i >= r.read.replicas:
	case env.restartsStray(r, i):
		env.restarts[i] = 0
	case env.isRestartOf(r, i) && (st.Release.Stage.GoesUp() || p.template != stable): // W2 and W3 apply to it.
		env.had[i] = p.template
	case st.Release.Stage.GoesUp() && i < r.read.partition:
		if r.read.current != stable {
			env.checkUpdate(r, r.read.current, i)
		} else if env.cfg.Hold || env.cfg.Quality[p.template.core()] == good && !p.isUnasked() {
			env.Violate("U3", "a release rolls back %s, whose version is to stay", podNames[i])
		}
		lacksPod := slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool { return p.UID == "" || p.Terminating })
		env.interruptions += count(lacksPod && r.read.partition == held && r.read.current == stable) // Missing pods of the step return as stable too.
	case st.Release.Stage.GoesUp() && env.rollout.Head() == r.at:
		env.checkRestart(i, false)
	case env.mayKeep(st) && (env.cfg.Hold || !p.added) && !r.seesOnlyRejected() && p.template != stable && r.read.template != stable && r.read.partition > 0 &&
		(env.holdsFailure(st) || !slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool { return p.Revision == decide.RolledBackRevision })): // An earlier rollback goes on.
		env.Violate("H1", "Weir rolls back %s although its version is to stay", podNames[i])
	case r.read.partition == held && r.sawRevision(st.Stable.Revision):
		env.rolledBack[i] = r.read.generation
	}
}

// seesOnlyRejected reports whether all updated pods have versions that were rolled back.
func (r *reconciler) seesOnlyRejected() bool {
	return !slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool {
		return p.Revision != "" && p.Revision != r.rollout.Status.Stable.Revision && !r.env.rejected[templateOf(p.Revision)]
	})
}

// checkRecorded checks a status update.
func (env *environment) checkRecorded(r *reconciler, old *v1alpha1.RolloutStatus) {
	st := &r.rollout.Status
	was, is := &old.Release, &st.Release
	rolledBack := was.Stage == v1alpha1.StageRollingBack && !is.Stage.UnderWay() && !env.mayKeep(st)
	if r.read.current.String() == st.Stable.Revision && (rolledBack || r.read.replicas > 0 && env.runsOnlyStable() && env.unavailable(-1) < 0) {
		env.kept = [templates]bool{}
	}
	env.formerStable = 0
	if live := env.set.Live().current; r != env.lead && st.Stable.Revision != old.Stable.Revision && live != r.read.current && live.String() == old.Stable.Revision {
		env.formerStable = live
	}
	switch current := r.read.current; {
	case is.Stage.UnderWay(), st.Stable.Revision == "":
	case r.read.replicas == 0 && current == r.read.template && env.cfg.Validating:
		env.uncorrected[current] = scaledToZero
	}
	if is.Number != was.Number || is.Stage != was.Stage || is.VerifiedAt != was.VerifiedAt {
		env.changedAt = env.elapsed()
	}
	if from, to := templateOf(old.Stable.Revision), templateOf(st.Stable.Revision); from != 0 && to != 0 && from.core() != to.core() {
		emergency := r.fleet.NoStart != nil && to.core() == env.previous && was.Stage.GoesUp() && !env.wasExpedited
		env.wasExpedited = was.Stage.GoesUp() && (was.ExpeditedBy != "" || is.Number == was.Number && is.ExpeditedBy != "")
		env.noteReplaced(from.core(), to.core())
		if env.previous = from.core(); emergency {
			env.previous = 0
		}
	}
	if is.GoesBack && (!was.GoesBack || is.Number != was.Number) {
		env.checkGoesBack(st)
	}
	if is.Number != was.Number {
		env.checkStart(r, old)
		isOther := func(p pod) bool { return p.uid != 0 && p.template.String() != st.Stable.Revision }
		if is.Stage.GoesUp() && r.read.generation == env.set.Live().generation && !slices.ContainsFunc(env.pods.Live()[:], isOther) {
			env.mayDowngrade = false
		}
		if t := templateOf(st.Canary.Revision); is.Stage.GoesUp() && r.read.current != t && r.read.partition != 0 {
			env.hadAll[t] = false
		}
		if is.Stage.GoesUp() {
			env.rejected[templateOf(st.Canary.Revision)] = false
		}
		env.fewestReplicas = min(r.read.replicas, env.set.Live().replicas)
		env.began, env.warned, env.raised = r.read.replicas, false, false
		env.had, env.restarts = [maxReplicas]template{}, [maxReplicas]int32{}
		env.interruptions = int32(env.set.Live().generation - r.read.generation)
		env.interruptions += count(r.fleet.ClassRevision != env.fleet.ClassRevision || r.fleet.Freezes != env.fleet.Freezes) // Edits since the read count too.
		env.interruptions += count(env.configFault == versioning.CanaryLost)                                                 // It stops the release once that has begun.
	}
	env.warned = env.warned || slices.ContainsFunc(r.decision.Events, func(e decide.Event) bool { return e.Reason == "StepExceeded" })
	if is.VerifiedAt != nil && is.VerifiedAt != was.VerifiedAt {
		pods := allowedPods(r.rollout, r.read.replicas)
		if stepPods(r.rollout.Spec.Steps, is.StepIndex, env.began) < env.began {
			pods = min(pods, r.read.replicas-1)
		}
		if len(r.rollout.Spec.Steps) == 0 && st.Record.DesiredWeight < v1alpha1.FullWeight {
			pods = 1 // The status shows only the most that a default step may update.
		}
		env.checkPodsOfStep(r, st.Canary.Revision, pods)
	}
	if st.Stable.Revision != old.Stable.Revision {
		env.checkNewStable(r, old)
	}
	switch {
	case is.Stage == v1alpha1.StageAdopting:
		env.Violate("L1", "a StatefulSet has no stage Adopting")
	case is.Cause != "" && (is.Cause != was.Cause && (was.Stage != v1alpha1.StageRollingBack || was.Cause == v1alpha1.CauseSuperseded) || is.Command != was.Command || is.Number != was.Number):
		env.endSeq = st.Record.Seq
		env.checkEnd(r, old)
	case !was.Stage.GoesUp():
	case is.Stage == v1alpha1.StageIdle:
		if env.promotions++; r.read.generation == env.set.Live().generation {
			env.escaped = [templates]string{}
		}
		env.checkPodsOfStep(r, old.Canary.Revision, r.read.replicas)
		env.checkGates(r, old)
	case is.Stage != was.Stage || is.StepIndex > was.StepIndex:
		env.checkGates(r, old)
	}
}

// checkNewStable checks that a version becomes stable only by a release.
func (env *environment) checkNewStable(r *reconciler, old *v1alpha1.RolloutStatus) {
	st := &r.rollout.Status
	switch {
	case old.Stable.Revision == "":
	case old.Release.Stage.GoesUp() && st.Release.Number == old.Release.Number: // checkGates has this case.
	case r.read.generation == env.undoneIn && r.read.current.String() == st.Stable.Revision &&
		!slices.ContainsFunc(r.pods[:r.read.replicas], func(p decide.Pod) bool { return p.Revision == old.Stable.Revision && !p.Terminating }) &&
		env.exempt(overwritten): // All stable pods were lost meanwhile.
	case env.escaped[templateOf(st.Stable.Revision)] == scaledToZero && !env.wasLetGo && r.hasSeenZero(old):
		env.Violate("U6", "%s becomes stable by a scale to zero that Weir has seen", st.Stable.Revision)
	case env.exempt(env.escaped[templateOf(st.Stable.Revision)]):
	default:
		env.Violate("G1", "%s becomes stable without a release", st.Stable.Revision)
	}
}

func (r *reconciler) sawRevision(revision string) bool {
	return slices.ContainsFunc(r.groups, func(g decide.Set) bool { return g.Revision == revision })
}

// checkEnd checks the decision that ends a release without a promotion.
func (env *environment) checkEnd(r *reconciler, old *v1alpha1.RolloutStatus) {
	st, effects := &r.rollout.Status, r.decision.Effects
	if !old.Release.Stage.GoesUp() {
		return
	}
	env.rollbacks++
	env.checkSuperseded(r, old)
	env.kept[templateOf(old.Canary.Revision)] = r.read.template.String() != old.Canary.Revision && r.read.template.String() != st.Stable.Revision
	env.rejected[templateOf(old.Canary.Revision)] = st.Release.Cause != v1alpha1.CauseSuperseded && st.Release.Cause != v1alpha1.CauseTargetGone && !env.cfg.Hold
	closes := len(effects) > 0 && effects[0].Kind == decide.EffectSetPartition && (effects[0].Partition == held || env.mayKeep(st))
	if !closes && r.read.partition != held && !r.read.unheld && (len(effects) > 0 || r.read.observed == r.read.generation) {
		env.Violate("W4", "the first write of the rollback does not close the hold: %v", effects)
	}
	failed := st.Release.Cause == v1alpha1.CauseFailed || st.Release.Cause == v1alpha1.CauseDeadlineExceeded
	if failed && env.cfg.Quality[templateOf(old.Canary.Revision).core()] == good {
		env.Violate("G2", "a good version fails: %s", st.Release.Message)
	}
}

// checkMessages checks the texts of a decision. To save time, it does so in every eighth schedule.
func (env *environment) checkMessages(d *decide.Decision) {
	if env.Seed%8 != 0 {
		return
	}
	texts := []string{d.Waiting.Message}
	for _, e := range d.Events {
		texts = append(texts, e.Message)
	}
	if d.Status != nil {
		texts = append(texts, d.Status.WaitingFor, d.Status.Conditions[0].Message)
	}
	text := strings.ToLower(strings.Join(texts, "\n"))
	for _, word := range []string{"replicaset", "deployment", "adopt", "handover", "traffic", "weight", "route", "data plane", "revision pending"} {
		if strings.Contains(text, word) {
			env.Violate("M1", "a message says %q: %s", word, text)
		}
	}
}

// CheckState has nothing to do, because each invariant is checked at the write that could break it.
func (env *environment) CheckState() {}

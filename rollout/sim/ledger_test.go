package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// shown is a verdict that a process was given.
type shown struct {
	release int64
	start   time.Time
	overall v1alpha1.VerdictValue
	step    v1alpha1.VerdictValue
	// few is true if the data was valid, but a Pass would take hours.
	few bool
	// idle is true if the canary had no work, which proves nothing.
	idle bool
	// onlyPod is true if the verdict blamed the only canary pod. at is when the verdict was first given.
	onlyPod bool
	at      time.Time
}

// ledger tracks what really happened in a schedule, so that the invariants need not trust Weir's status.
type ledger struct {
	exemptions simtest.Exemptions

	writes, statusUpdates, releases, promoted, answers, approvalCount int

	// mayRun marks the templates that the workload may run in addition to the stable one. expire clears
	// the marks.
	mayRun [maxTemplates + 1]bool
	// bypassed is true if the workload was free to roll out a template other than stable. displaced is
	// true if it started such a template on a scale-up from zero. Both are cleared when it is held and
	// runs only the stable version.
	bypassed, displaced bool
	// rolled is the last canary whose rolling update Weir has begun.
	rolled hash
	// cleaned is the stable ReplicaSet, if the Deployment controller has deleted it from the history.
	cleaned hash
	// stripped is true if the user's Service lost its pin and may still select the canary. leaked is
	// true if that happened at any time in this release, or if a fallback has served.
	stripped, leaked bool
	// backendDeleted is true while the canary's ReplicaSet or Service is missing because a user deleted
	// it. setDeleted stays true until the next release.
	backendDeleted, setDeleted bool
	// serviceDeletions counts how often users have deleted the canary's Service in this release.
	serviceDeletions int
	// inFlight is true if a weight increase lost a race and has not been undone yet.
	inFlight bool
	// rejected is the last template that was rolled back, until the next release. changesAtRejection is
	// the value of target.changes at that time.
	rejected           template
	changesAtRejection int
	// verified is true if this release has verified a step that serves users. edited is true if its
	// steps have changed.
	verified, edited bool
	// stepsChanged is the generation of the Rollout in which its steps last changed.
	stepsChanged int64
	// asked is when each approval gate first belonged to the current step, in this release.
	asked map[string]time.Time
	// rewrites counts how often a tool removed the canary's exposure from the routes in this release.
	rewrites int
	// routesRenamed is true if the routes were renamed in this release. The new ones lead only to the user's Service.
	routesRenamed bool
	// traffic is the spec.traffic that this release began with.
	traffic *v1alpha1.Traffic
	// scaledInRoll is true if the workload was scaled between adopting the canary and finishing its
	// rolling update. changedInRoll is true if it was paused or got a new template in that time.
	scaledInRoll, changedInRoll bool
	// revived is true if a stale cache made the Deployment controller scale up a second ReplicaSet.
	revived bool
	// wantsPause is true if a user has paused the workload and not resumed it.
	wantsPause bool
	// leftPaused is true if the workload was paused when its Rollout was deleted. The user who resumes
	// it must then fix its Services.
	leftPaused bool
	// forced means that the Rollout was deleted by force, and unguarded that it had no finalizer.
	forced, unguarded bool
	// keptPaused means that a late canary or a late pause left the workload paused when its Rollout was gone.
	keptPaused bool
	// latePin is the version of the Services after the last pin by a former leader.
	latePin version
	// fencedLate is true if a former leader wrote its fencing token to a route after a newer status update.
	fencedLate     bool
	changesAtStart int
	deadlineSet    time.Time
	allApprovals   []v1alpha1.ApprovalSpec
	verdicts       []shown

	// exposedSince is when the actual exposure began to match the status, or zero if it does not match.
	exposedSince time.Time
	// lastSince is the value of exposedSince before the exposure was last lost. lostAt and lostBy are
	// the time and the version of the routes at that loss.
	lastSince, lostAt time.Time
	lostBy            version
	exposedWeight     int32
	// beforeZero is how long the step was exposed before the workload was scaled to zero.
	beforeZero   time.Duration
	exposedRules string
	exposedStep  int32
	podsUp       bool
	served       bool // the data plane has sent traffic to this release's canary
	// firstWrite is true between the status update that starts a rollback and the rollback's first write.
	firstWrite bool
	sawCrash   bool
	// rollbackStarted is true if a rollback of this release has started, even if it did not finish.
	rollbackStarted bool
	// unapproved is true if the last rollback began without the class or one of its approvals.
	unapproved bool
	// confined is the result of isConfined at that time, unless the version was serving for stable.
	confined bool
	// unexposed is true if the version was allowed no requests at that time.
	unexposed bool
	// hadStablePods is true if half of the stable pods were available then, or Weir saw that many.
	hadStablePods bool
	// spared is the canary that Weir last gave up, if stable could do without it in what Weir had read.
	spared hash
	// faltered is true if canary pods have failed on their own in this release.
	faltered bool
	// oldMayServe is true if the canary had no pod at some time in the adoption, so the old version may serve.
	oldMayServe bool
	// tests holds the completed smoke tests. testFailed is true if one has failed in this release.
	tests      []job
	testFailed bool
	// opened is true if this release has allowed a Service without a route to select the canary.
	opened bool
	// hadTwoPods is true if the canary has had two available pods in this release.
	hadTwoPods bool
	// ownFailures counts the pod failures that each version has caused in this release. shownFailures counts how
	// many of them Weir has read. lastFailure is the latest failure of any kind that Weir has read.
	ownFailures   [maxTemplates + 1]int
	shownFailures int
	lastFailure   time.Time
	// restoring means that a restore has yet to create the Rollout. restoredHeld means that it has
	// created the workload under Weir's hold, and that no stable version is recorded since.
	restoring, restoredHeld bool
	// decided is when the newest status update was decided. skew is the clock offset of its writer.
	decided time.Time
	skew    time.Duration
	// startedOnLostRoutes is the result of hasLostRoutes when this release started.
	startedOnLostRoutes bool
	// restored is true if the cluster was restored from a backup.
	restored bool
	// recreated means that a user has deleted the workload and created it again since the last restore.
	recreated bool
	// passedWithData is the start of the last step whose analysis gate passed on a verdict with data.
	passedWithData time.Time
	// failed has the release in which each template last failed.
	failed    [maxTemplates + 1]int64
	histories [maxTemplates + 1]templateHistory
	// failedVariants has the templates that have failed, and are the stable version with other marks or labels.
	failedVariants [maxTemplates + 1]bool
	// soaks are the exposures of this release, and left those of the steps that it has passed.
	soaks []soak
	left  []string
}

// forget resets the state that belongs to a Rollout, when the Rollout is recreated.
func (l *ledger) forget() {
	l.firstWrite, l.inFlight, l.served, l.verified = false, false, false, false
	clear(l.failed[:])
	clear(l.failedVariants[:])
	clear(l.histories[:])
	l.allApprovals, l.leftPaused, l.unguarded, l.rejected, l.stepsChanged = nil, false, false, 0, 0
}

// show remembers a verdict.
func (l *ledger) show(v *gate.Verdict, at time.Time) {
	now := shown{v.Release, v.StepStart, v.Value, v.Step, v.SoonestPass.Sub(v.StepStart) > time.Hour, v.Reason == evidence.ReasonNoWork, v.Lone, at}
	for i := range l.verdicts {
		s := &l.verdicts[i]
		if s.release == now.release && s.start.Equal(now.start) && s.overall == now.overall && s.step == now.step && s.few == now.few && s.idle == now.idle && s.onlyPod == now.onlyPod {
			return
		}
	}
	l.verdicts = append(l.verdicts, now)
}

func (env *environment) violate(code, format string, args ...any) { env.Violate(code, format, args...) }

// stale reports whether p acts on a status that is no longer the newest.
func (env *environment) stale(p *process) bool {
	ro := env.rollout.live()
	return !ro.exists || ro.UID != p.rollout.UID || ro.Status.Record.Seq != p.seq
}

// replaced reports whether the workload was recreated and st still refers to the old object.
func (env *environment) replaced(st *v1alpha1.RolloutStatus) bool {
	return st.Workload.UID != "" && string(st.Workload.UID) != uids[env.target.live().uid]
}

func percent(weight int32) string { return v1alpha1.FormatWeight(weight) }

// trackExposure updates the ledger with the exposure that the data plane really applies.
func (env *environment) trackExposure() {
	l, st := &env.ledger, env.status()
	if env.stage() != v1alpha1.StageProgressing {
		l.exposedSince = time.Time{}
		return
	}
	want, rules := st.Record.DesiredWeight, st.Record.DesiredExtras
	if st.Record.Lowered {
		want, rules = 0, ""
	}
	in := true
	if env.routed() {
		rs := env.routes.live()
		for i := range rs.n {
			in = in && rs.list[i].served == want && rs.list[i].servedRules == rules
			l.served = l.served || rs.list[i].served > 0 || rs.list[i].servedRules != ""
		}
	} else {
		// Without routes, losing all pods stops the soak timer only once the loss is recorded.
		c := env.sets.live().find(hashNamed(st.Canary.Revision))
		l.podsUp = c != nil && (l.podsUp || c.available > 0)
		in = l.podsUp || want == 0
	}
	switch {
	case !in:
		if !l.exposedSince.IsZero() {
			l.lastSince, l.lostAt, l.lostBy = l.exposedSince, env.Now, env.routes.Head()
		}
		l.exposedSince = time.Time{}
	case l.exposedSince.IsZero() || env.routed() && (l.exposedWeight != want || l.exposedRules != rules):
		l.exposedSince, l.exposedWeight, l.exposedRules, l.exposedStep = env.Now, want, rules, st.Release.StepIndex
	case l.exposedStep != st.Release.StepIndex:
		// A step with unchanged exposure starts at the decision, before the status update. An edit of
		// the steps that keeps the exposure does not restart the timer.
		l.exposedStep = st.Release.StepIndex
		if v := st.Release.VerifiedAt; v == nil || !v.Time.Before(l.decided.Add(-l.skew-time.Second)) {
			l.exposedSince = l.decided
		}
	}
}

// recorded checks the invariants of a status update.
func (env *environment) recorded(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	l.decided, l.skew = p.decided, p.Skew
	l.statusUpdates++
	l.writes++
	if now.Record.Seq <= old.Record.Seq || now.Record.Seq > max(old.Record.Seq, env.newestToken(p))+1 {
		env.violate("H8", "status update %d follows status update %d", now.Record.Seq, old.Record.Seq)
	}
	if env.cfg.Validates {
		if err := simtest.CheckStatus(now); err != nil {
			env.violate("L1", "%v", err)
		}
	}
	defer env.noteDeadline(p, old, now)
	env.checkBeforeZero(p, old, now)
	defer func() { l.beforeZero = time.Duration(now.Release.ExposedSeconds) * time.Second }()
	if !env.routed() && now.Record.Lowered && !old.Record.Lowered {
		l.exposedSince, l.podsUp = time.Time{}, false
	}
	if t := env.target.live(); env.cfg.Hold == v1alpha1.HoldPaused && now.Workload.UID != old.Workload.UID && !t.labelled && !env.target.at(p.View[kindTarget]).paused {
		env.overlookPause() // A user paused the Deployment after Weir's first read.
	}
	from, to := stageOf(old), stageOf(now)
	if now.Stable.Revision != old.Stable.Revision {
		env.checkNewStable(p, old, now)
	}
	if to == v1alpha1.StageIdle || to == v1alpha1.StageAborted {
		l.inFlight = false
	}
	if id := now.Record.DesiredExtras; to == v1alpha1.StageProgressing && id != "" && env.rollout.live().Spec.Extras(id) == nil {
		env.violate("H1", "the status allows routing rules that no step has")
	}
	env.checkPolicy(p, old, now)
	env.checkSource(p, old, now)
	env.checkWaits(old, now)
	env.checkTrafficEdit(p, old, now)
	env.noteSpared(p, old, now)
	env.checkGatesBehind(p, old, now)
	env.checkStableDown(p, old, now)
	env.noteStep(old, now)
	env.checkFailures(p, old, now)
	env.noteConfigRead(p, old, now)
	env.noteVerdict(old, now)
	env.noteHistory(p, old, now)
	env.checkGoesBack(p, old, now)
	env.checkStaysDegraded(old, now)
	for _, g := range now.Release.Gates {
		if g.Type == v1alpha1.GateAnalysis && g.State == v1alpha1.GatePassed && p.hasData(now) {
			l.passedWithData = now.Release.VerifiedAt.Time
		}
	}
	if now.Release.Number != old.Release.Number {
		env.started(p, old, now)
		return
	}
	env.checkReported(p, old, now)
	if to != from {
		env.transition(p, old, now, from, to)
	}
	env.moved(p, old, now, from, to)
}

// stepsEdited reports whether spec.steps has changed since st was computed.
func (env *environment) stepsEdited(st *v1alpha1.RolloutStatus) bool {
	return st.Record.StepsGeneration < env.ledger.stepsChanged || env.fleet.stepsChanged > 0 && int64(atoi(st.Record.ClassRevision)) < env.fleet.stepsChanged
}

// noteStep updates the ledger with the progress of the current step.
func (env *environment) noteStep(old, now *v1alpha1.RolloutStatus) {
	l := &env.ledger
	if now.Release.Number != old.Release.Number {
		l.asked, l.verified, l.edited = nil, false, false
	} else if env.stepsEdited(old) {
		l.edited = true
	}
	l.leaked = l.leaked || old.Record.StandIn != ""
	l.verified = l.verified || now.Release.VerifiedAt != nil && (now.Record.DesiredWeight > 0 || now.Record.DesiredExtras != "")
	for _, g := range approvals(env.gatesOf(now)) {
		if _, ok := l.asked[g.Name]; !ok && g.Timeout != "" {
			if l.asked == nil {
				l.asked = map[string]time.Time{}
			}
			l.asked[g.Name] = env.Now
		}
	}
}

// checkBeforeZero checks H7: soak time carries over only across a scale to zero or a rewrite of the routes, and
// never exceeds the real exposure.
func (env *environment) checkBeforeZero(p *process, old, now *v1alpha1.RolloutStatus) {
	kept := time.Duration(now.Release.ExposedSeconds) * time.Second
	if kept == time.Duration(old.Release.ExposedSeconds)*time.Second {
		return
	}
	isRewritten := env.ledger.rewrites > 0
	if exposed := max(env.exposed(p), env.exposedUntilLoss(isRewritten)); kept > exposed+tolerance {
		env.violate("H7", "%s of exposure are kept, it was %s", kept, exposed)
	}
	if kept > 0 && !isRewritten && env.target.at(p.View[kindTarget]).replicas >= env.fewestReplicas() {
		env.violate("H7", "%s of exposure are kept, and the workload is not scaled to zero", kept)
	}
}

// exposedUntilLoss returns the exposure that a step had when a rewrite ended it.
func (env *environment) exposedUntilLoss(isRewritten bool) time.Duration {
	if !isRewritten {
		return 0
	}
	return env.ledger.beforeZero + env.ledger.lostAt.Sub(env.ledger.lastSince)
}

// newestToken returns the highest fencing token that p has read.
func (env *environment) newestToken(p *process) int64 {
	sv, rs, all := env.services.at(p.View[kindServices]), env.routes.at(p.View[kindRoutes]), env.sets.at(p.View[kindSets])
	newest := max(sv.user.token, sv.canary.token, sv.preview.token)
	for i := range rs.n {
		newest = max(newest, rs.list[i].token)
	}
	for i := range all.n {
		newest = max(newest, all.list[i].token)
	}
	return newest
}

// noteDeadline remembers when the deadline began to run.
func (env *environment) noteDeadline(p *process, old, now *v1alpha1.RolloutStatus) {
	if d := now.Release.Deadline; d != nil && (old.Release.Deadline == nil || !d.Equal(old.Release.Deadline)) {
		env.ledger.deadlineSet = env.Now
		// For pods created after the step began, the deadline runs from their last progress.
		length := env.rollout.live().Spec.ProgressDeadline.Or(10 * time.Minute)
		if c := p.kept.sets.find(hashNamed(now.Canary.Revision)); c != nil && d.Time.Equal(c.moved.Add(length).Truncate(time.Microsecond)) {
			env.ledger.deadlineSet = c.moved
		}
	}
}

func stageOf(st *v1alpha1.RolloutStatus) v1alpha1.Stage {
	if st.Release.Stage == "" {
		return v1alpha1.StageIdle
	}
	return st.Release.Stage
}

package sim

import (
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// shown is a verdict that a process was given.
type shown struct {
	release int64
	start   time.Time
	overall v1alpha1.VerdictValue
	step    v1alpha1.VerdictValue
	// few says that the data were sound, and a Pass hours away.
	few bool
	// idle says that the canary had no work, which proves nothing.
	idle bool
	// lone says that the only pod of the canary was to blame; at is when that was first shown.
	lone bool
	at   time.Time
}

// ledger is what the invariants remember of a schedule: the truth, not what
// Weir has recorded.
type ledger struct {
	exemptions simtest.Exemptions

	writes, records, releases, promoted, answers, said int

	// blessed are the templates that the workload may give pods to, besides the stable one. See
	// expire for when that ends.
	blessed [maxTemplates + 1]bool
	// bypassed means that the workload was free to roll to another template than the stable one, and
	// displaced that it started another one when it was scaled up from zero. Both end when it is held
	// and runs only the stable version.
	bypassed, displaced bool
	// cleaned is the stable set, if the Deployment controller has deleted it from the history.
	cleaned hash
	// stripped means that the user's Service lost its pin and may still select the canary, and leaked
	// that this has happened in this release, or that a version has served for stable.
	stripped, leaked bool
	// backendDeleted means that a user deleted the canary's set or Service, and that one of them is still
	// missing. setDeleted and serviceDeleted last until the next release.
	backendDeleted, setDeleted, serviceDeleted bool
	// inFlight means that a raise which lost a race has not been undone yet.
	inFlight bool
	// rejected is the template that was last rolled back, until the next release. changesAtRejection is
	// how often the template had been changed then.
	rejected           template
	changesAtRejection int
	// verified means that a record of this release has confirmed a step that serves users, and edited
	// that its steps have changed.
	verified, edited bool
	// stepsChanged is the generation of the Rollout in which its steps last changed.
	stepsChanged int64
	// asked is when each approval gate first belonged to the current step, in this release.
	asked map[string]time.Time
	// rewrites counts how often a tool took exposure from the routes in this release.
	rewrites int
	// scaledInRoll and changedInRoll say that somebody scaled the workload, or changed its
	// template or paused it, after it was handed the canary and before it ran that alone.
	scaledInRoll, changedInRoll bool
	// revived says that the workload's controller, by an old view, has given pods to
	// another set than the one that runs.
	revived bool
	// wantsPause says that a user has paused the workload, and not resumed it.
	wantsPause bool
	// leftPaused says that the workload was paused when its Rollout went: who resumes it has to see to
	// its Services.
	leftPaused bool
	// takenOut says that a user has taken the label off the workload.
	takenOut bool
	// forced means that the Rollout was deleted by force, and unguarded that it had no finalizer.
	forced, unguarded bool
	// keptPaused means that a late canary or a late pause left the workload paused when its Rollout was gone.
	keptPaused bool
	// stampedLate means that a stopped process has stamped a route after a newer record.
	stampedLate                    bool
	changesAtStart                 int
	scaledUp, resumed, deadlineSet time.Time
	everSaid                       []v1alpha1.ApprovalSpec
	verdicts                       []shown

	// exposedSince is since when the exposure is what the record wants, zero
	// while it is not; exposedWeight the one it was.
	exposedSince time.Time
	// lastSince is what it was before it was lost, with routes at lostAt, by the
	// version lostBy of the routes.
	lastSince, lostAt time.Time
	lostBy            version
	exposedWeight     int32
	// beforeZero is for how long the step was exposed before the workload was scaled to zero.
	beforeZero    time.Duration
	exposedExtras string
	exposedStep   int32
	podsUp        bool
	served        bool // the data plane has sent the release's canary traffic
	// firstWrite says that a rollback was recorded and that its first write is
	// still to come.
	firstWrite bool
	sawCrash   bool
	// turnedBack says that the release was rolled back, whatever has become of that.
	turnedBack bool
	// faltered says that the canary has lost pods by itself, in the release under way.
	faltered bool
	// steppedIn says that the older version may have to serve in the adoption: the canary had no pod.
	steppedIn bool
	// tests are the smoke tests that were complete; testFailed says that one of the release has failed.
	tests      []job
	testFailed bool
	// opened says that a record of this release has allowed a Service without a route to select the canary.
	opened bool
	// two says that the canary has had two available pods, in the release under way.
	two bool
	// ownFailures counts the failures of canary pods that each version has caused in this release, and
	// shownFailures those that Weir has read. lastFailure is the latest of any kind that it has read.
	ownFailures   [maxTemplates + 1]int
	shownFailures int
	lastFailure   time.Time
	// restoring means that a restore has yet to create the Rollout. restoredHeld means that it has
	// created the workload under Weir's hold, and that no stable version is recorded since.
	restoring, restoredHeld bool
	// decided is when the newest record was decided, and skew is that of its writer's clock.
	decided time.Time
	skew    time.Duration
	// restored means that there has been a restore.
	restored bool
	// recreated means that a user has deleted the workload and created it again since the last restore.
	recreated bool
	// passedWithData is the start of the last step whose analysis gate a process with data has recorded as passed.
	passedWithData time.Time
	// failed has the release in which each template last failed.
	failed [maxTemplates + 1]int64
	pasts  [maxTemplates + 1]past
}

// forget is called when the Rollout is made again.
func (l *ledger) forget() {
	l.firstWrite, l.inFlight, l.served = false, false, false
	clear(l.failed[:])
	clear(l.pasts[:])
	l.everSaid, l.leftPaused, l.unguarded, l.rejected, l.stepsChanged = nil, false, false, 0, 0
}

// show remembers a verdict.
func (l *ledger) show(v *gate.Verdict, at time.Time) {
	now := shown{v.Release, v.StepStart, v.Value, v.Step, v.SoonestPass.Sub(v.StepStart) > time.Hour, v.Reason == evidence.ReasonNoWork, v.Lone, at}
	for i := range l.verdicts {
		s := &l.verdicts[i]
		if s.release == now.release && s.start.Equal(now.start) && s.overall == now.overall && s.step == now.step && s.few == now.few && s.idle == now.idle && s.lone == now.lone {
			return
		}
	}
	l.verdicts = append(l.verdicts, now)
}

// violate notes that an invariant does not hold.
func (w *World) violate(code, format string, args ...any) { w.Violate(code, format, args...) }

// stale reports whether the record that a process acts on is no longer the newest.
func (w *World) stale(p *process) bool {
	ro := w.rollout.live()
	return !ro.exists || ro.UID != p.rollout.UID || ro.Status.Record.Seq != p.seq
}

// replaced reports whether the workload was deleted and created again, and the record is still about
// the former one.
func (w *World) replaced(st *v1alpha1.RolloutStatus) bool {
	return st.Workload.UID != "" && string(st.Workload.UID) != uids[w.target.live().uid]
}

// percent prints a weight.
func percent(weight int32) string { return v1alpha1.FormatWeight(weight) }

// trackExposure follows what the data plane does, whatever Weir believes.
func (w *World) trackExposure() {
	l, st := &w.ledger, w.status()
	if w.stage() != v1alpha1.StageProgressing {
		l.exposedSince = time.Time{}
		return
	}
	want, extras := st.Record.DesiredWeight, st.Record.DesiredExtras
	if st.Record.Lowered {
		want, extras = 0, ""
	}
	in := true
	if w.routed() {
		rs := w.routes.live()
		for i := range rs.n {
			in = in && rs.list[i].served == want && rs.list[i].servedExtras == extras
			l.served = l.served || rs.list[i].served > 0 || rs.list[i].servedExtras != ""
		}
	} else {
		// Without routes a loss of all pods stops the clock once it is recorded.
		c := w.sets.live().find(hashNamed(st.Canary.Revision))
		l.podsUp = c != nil && (l.podsUp || c.available > 0)
		in = l.podsUp || want == 0
	}
	switch {
	case !in:
		if !l.exposedSince.IsZero() {
			l.lastSince, l.lostAt, l.lostBy = l.exposedSince, w.Now, w.routes.Head()
		}
		l.exposedSince = time.Time{}
	case l.exposedSince.IsZero() || w.routed() && (l.exposedWeight != want || l.exposedExtras != extras):
		l.exposedSince, l.exposedWeight, l.exposedExtras, l.exposedStep = w.Now, want, extras, st.Release.StepIndex
	case l.exposedStep != st.Release.StepIndex:
		// A step at the same exposure begins when it is decided, which is before it
		// is recorded. An edit of the steps at the same exposure begins nothing.
		l.exposedStep = st.Release.StepIndex
		if v := st.Release.VerifiedAt; v == nil || !v.Time.Before(l.decided.Add(-l.skew-time.Second)) {
			l.exposedSince = l.decided
		}
	}
}

// recorded checks the invariants of a record.
func (w *World) recorded(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	l.decided, l.skew = p.decided, p.Skew
	l.records++
	l.writes++
	if now.Record.Seq <= old.Record.Seq || now.Record.Seq > max(old.Record.Seq, w.newestStamp(p))+1 {
		w.violate("H8", "record %d follows record %d", now.Record.Seq, old.Record.Seq)
	}
	defer w.noteDeadline(p, old, now)
	w.checkBeforeZero(p, old, now)
	defer func() { l.beforeZero = time.Duration(now.Release.ExposedSeconds) * time.Second }()
	if !w.routed() && now.Record.Lowered && !old.Record.Lowered {
		l.exposedSince, l.podsUp = time.Time{}, false
	}
	if t := w.target.live(); w.cfg.Hold == v1alpha1.HoldPaused && now.Workload.UID != old.Workload.UID && !t.labelled && !w.target.at(p.View[kindTarget]).paused {
		w.overlookPause() // It was paused after Weir's first read.
	}
	from, to := stageOf(old), stageOf(now)
	if now.Stable.Revision != old.Stable.Revision {
		w.checkNewStable(p, old, now)
	}
	if to == v1alpha1.StageIdle || to == v1alpha1.StageAborted {
		l.inFlight = false
	}
	if id := now.Record.DesiredExtras; to == v1alpha1.StageProgressing && id != "" && w.rollout.live().Spec.Extras(id) == nil {
		w.violate("H1", "the record allows extras that no step has")
	}
	w.checkStableDown(p, old, now)
	w.noteStep(old, now)
	w.checkFailures(p, old, now)
	w.noteVerdict(old, now)
	w.notePast(p, old, now)
	for _, g := range now.Release.Gates {
		if g.Type == v1alpha1.GateAnalysis && g.State == v1alpha1.GatePassed && p.hasData(now) {
			l.passedWithData = now.Release.VerifiedAt.Time
		}
	}
	if now.Release.Number != old.Release.Number {
		w.started(p, old, now)
		return
	}
	w.checkReported(p, old, now)
	if to != from {
		w.transition(p, old, now, from, to)
	}
	w.moved(p, old, now, from, to)
}

// stepsEdited reports whether the steps have changed since a record followed them.
func (w *World) stepsEdited(st *v1alpha1.RolloutStatus) bool {
	return st.Record.StepsGeneration < w.ledger.stepsChanged
}

// noteStep remembers what the step of a record has come to.
func (w *World) noteStep(old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	if now.Release.Number != old.Release.Number {
		l.asked, l.verified, l.edited = nil, false, false
	} else if w.stepsEdited(old) {
		l.edited = true
	}
	l.leaked = l.leaked || old.Record.StandIn != ""
	l.verified = l.verified || now.Release.VerifiedAt != nil && (now.Record.DesiredWeight > 0 || now.Record.DesiredExtras != "")
	for _, g := range approvals(w.gatesOf(now)) {
		if _, ok := l.asked[g.Name]; !ok && g.Timeout != "" {
			if l.asked == nil {
				l.asked = map[string]time.Time{}
			}
			l.asked[g.Name] = w.Now
		}
	}
}

// checkBeforeZero: H7, what counts for a hold from before a sleep was exposed. Only a sleep
// may interrupt a hold.
func (w *World) checkBeforeZero(p *process, old, now *v1alpha1.RolloutStatus) {
	kept := time.Duration(now.Release.ExposedSeconds) * time.Second
	if kept == time.Duration(old.Release.ExposedSeconds)*time.Second {
		return
	}
	if exposed := w.exposed(p); kept > exposed+tolerance && !w.exemptIf(w.ledger.setDeleted && p.kept.sets.find(hashNamed(old.Canary.Revision)) != nil, backendDeleted) {
		w.violate("H7", "%s of exposure are kept, it was %s", kept, exposed)
	}
	if kept > 0 && w.target.at(p.View[kindTarget]).replicas > 0 {
		w.violate("H7", "%s of exposure are kept, and the workload is not scaled to zero", kept)
	}
}

// newestStamp is the newest one that a process has read.
func (w *World) newestStamp(p *process) int64 {
	sv, rs, all := w.services.at(p.View[kindServices]), w.routes.at(p.View[kindRoutes]), w.sets.at(p.View[kindSets])
	newest := max(sv.user.stamp, sv.canary.stamp, sv.preview.stamp)
	for i := range rs.n {
		newest = max(newest, rs.list[i].stamp)
	}
	for i := range all.n {
		newest = max(newest, all.list[i].stamp)
	}
	return newest
}

// noteDeadline remembers when the deadline began to run.
func (w *World) noteDeadline(p *process, old, now *v1alpha1.RolloutStatus) {
	if d := now.Release.Deadline; d != nil && (old.Release.Deadline == nil || !d.Equal(old.Release.Deadline)) {
		w.ledger.deadlineSet = w.Now
		// Pods that are younger than the step get only the rest of their time.
		length := w.rollout.live().Spec.ProgressDeadline.Or(10 * time.Minute)
		if c := p.kept.sets.find(hashNamed(now.Canary.Revision)); c != nil && d.Time.Equal(c.moved.Add(length).Truncate(time.Microsecond)) {
			w.ledger.deadlineSet = c.moved
		}
	}
}

func stageOf(st *v1alpha1.RolloutStatus) v1alpha1.Stage {
	if st.Release.Stage == "" {
		return v1alpha1.StageIdle
	}
	return st.Release.Stage
}

// started checks the start of a release.
func (w *World) started(p *process, old, now *v1alpha1.RolloutStatus) {
	l := &w.ledger
	if now.Release.Number != old.Release.Number+1 {
		w.violate("H8", "release %d follows release %d", now.Release.Number, old.Release.Number)
	}
	if !stageOf(now).UnderWay() {
		// The version runs without a release, which H14 and I14 have checked, or it is held since it has failed.
		return
	}
	if now.Release.Revert {
		w.checkRevert(now)
	}
	w.checkNotFailed(p, now)
	standIn := hashNamed(now.Record.StandIn).template // Its pods stay, and so do their failures.
	kept := l.ownFailures[standIn]
	clear(l.ownFailures[:])
	l.ownFailures[standIn], l.shownFailures, l.lastFailure = kept, 0, time.Time{}
	if now.Release.Command.Action == v1alpha1.ActionPromote {
		w.violate("H11", "release %d begins as promoted, by %s", now.Release.Number, now.Release.Command.Approval)
	}
	if stageOf(now) != v1alpha1.StageAdopting || !w.rollsByItself(p, now) {
		w.checkSkipped(p, now, now, 0)
	}
	l.releases++
	if stageOf(old) == v1alpha1.StageIdle && w.target.live().generation == p.kept.target.generation {
		l.bypassed = false // A release begins only when the workload has come to rest.
	}
	l.forced = false // What was left has been cleared before.
	rs := w.routes.live()
	for i := range rs.n {
		if r := &rs.list[i]; r.served > 0 || r.weight > 0 || r.extras != "" || r.servedExtras != "" {
			w.violate("H8", "release %d starts while route %d sends %s to a canary", now.Release.Number, i, percent(rs.list[i].served))
		}
	}
	l.changesAtStart = w.target.at(p.View[kindTarget]).changes
	l.verdicts = l.verdicts[:0]
	l.served, l.firstWrite, l.inFlight, l.sawCrash, l.faltered, l.two = false, false, false, false, false, false
	l.setDeleted, l.serviceDeleted, l.backendDeleted, l.leaked, l.rejected = false, false, false, l.stripped, 0
	l.rewrites = 0
	l.opened, l.podsUp, l.turnedBack, l.testFailed = false, false, false, false
	l.exposedSince = time.Time{}
}

// transition checks a change of stage.
func (w *World) transition(p *process, old, now *v1alpha1.RolloutStatus, from, to v1alpha1.Stage) {
	l := &w.ledger
	walking := from == v1alpha1.StageProgressing || from == v1alpha1.StagePromoting
	if to != v1alpha1.StageAdopting && to != v1alpha1.StagePromoting && (walking || to == v1alpha1.StageRollingBack) {
		w.checkCause(p, old, now)
	}
	switch to {
	case v1alpha1.StageRollingBack:
		l.turnedBack = true
		seen := w.sets.at(p.View[kindSets]).find(hashNamed(old.Canary.Revision)) != nil
		l.firstWrite = w.routed() && (w.anySplit() || seen && w.canaryOfWeir() != nil)
		if !seen && w.canaryOfWeir() != nil && !l.firstWrite && w.routed() {
			w.exempt(canaryUnseen)
		}
		w.noteRejection(old, now)
	case v1alpha1.StageAdopting:
		l.scaledInRoll, l.changedInRoll = false, false
		l.blessed[hashNamed(now.Canary.Revision).template] = true
		for _, a := range *w.approvals.at(p.View[kindApprovals]) {
			if a.Spec.Action == v1alpha1.ActionAbort && from != v1alpha1.StageRollingBack && w.about(&a, old) && !w.rollsByItself(p, old) {
				w.violate("L2", "release %d is adopted in spite of %s", old.Release.Number, a.Name)
			}
		}
	case v1alpha1.StageIdle:
		if from == v1alpha1.StageAdopting && now.Stable.Revision == old.Canary.Revision {
			l.promoted++
		}
		if walking && now.Release.Cause == "" && !w.rollsByItself(p, old) {
			w.violate("H8", "%s goes to Idle without a rollback", from)
		}
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
		if from == v1alpha1.StageRollingBack || from == v1alpha1.StageAdopting {
			w.violate("H8", "%s is left to %s", from, to)
		}
	default:
	}
}

func (w *World) about(a *v1alpha1.Approval, st *v1alpha1.RolloutStatus) bool {
	return a.Spec.TargetRef.UID == w.rollout.live().UID && a.Spec.Release == st.Release.Number && a.Spec.Revision == st.Canary.Revision
}

// canaryOfWeir is the canary's set as long as Weir owns it.
func (w *World) canaryOfWeir() *set {
	c := w.sets.live().find(hashNamed(w.status().Canary.Revision))
	if c == nil || c.owner != decide.OwnerWeir || c.labelled {
		return nil
	}
	return c
}

// moved checks a step forward.
func (w *World) moved(p *process, old, now *v1alpha1.RolloutStatus, from, to v1alpha1.Stage) {
	edited := w.stepsEdited(old)
	if from == v1alpha1.StageProgressing && to == from {
		// Without spec.traffic, any change of the spec turns the pods of the step into a weight again.
		rescaled := !w.shielded() && now.Record.StepsGeneration != old.Record.StepsGeneration
		if now.Release.StepIndex < old.Release.StepIndex && !edited {
			w.violate("H8", "step %d follows step %d", now.Release.StepIndex, old.Release.StepIndex)
		}
		if now.Record.DesiredWeight < old.Record.DesiredWeight && !edited && !w.exemptIf(rescaled, weightOfPods) {
			w.violate("L3", "weight %s follows %s", percent(now.Record.DesiredWeight), percent(old.Record.DesiredWeight))
		}
	}
	if now.Release.UnprovenSteps != old.Release.UnprovenSteps {
		w.checkUnproven(p, old, now)
	}
	if now.Record.Lowerings > 3 {
		w.violate("L3", "%d lowerings in one release", now.Record.Lowerings)
	}
	if from != v1alpha1.StageProgressing || now.Release.Cause != "" {
		return
	}
	if now.Release.Command != old.Release.Command && now.Release.Command.Action == v1alpha1.ActionPromote {
		if !w.wasSaid(v1alpha1.ActionPromote, old) {
			w.violate("H11", "release %d skips its steps, and nobody promoted it", old.Release.Number)
		}
		return
	}
	// The record that first follows an edit may leave a step that is not there any
	// more; at the same step it may not go to more weight.
	same := now.Release.StepIndex == old.Release.StepIndex && now.Release.StepName == old.Release.StepName
	more := now.Record.DesiredWeight > old.Record.DesiredWeight || now.Record.DesiredExtras != "" && now.Record.DesiredExtras != old.Record.DesiredExtras
	switch {
	case to == from && !more && now.Release.StepIndex <= old.Release.StepIndex, w.rollsByItself(p, old):
	case edited && (!same || !more) && w.exempt(stepEditedAway):
	default:
		w.checkGates(p, old, now)
		w.checkSkipped(p, old, now, old.Release.StepIndex+1)
	}
}

// followsWorkload says whether the workload rolls by itself.
func (w *World) followsWorkload(st *v1alpha1.RolloutStatus) bool {
	return follows(w.sets.live(), st)
}

// rollsByItself reports whether the workload rolls to the canary's template without Weir, or did when
// a process read it, and counts that as an exemption. Its controller may have gone back since, for instance when it was scaled
// down, and nothing holds it.
func (w *World) rollsByItself(p *process, st *v1alpha1.RolloutStatus) bool {
	return (w.followsWorkload(st) || follows(&p.kept.sets, st)) && w.exempt(rollFollowed)
}

func follows(all *sets, st *v1alpha1.RolloutStatus) bool {
	for i := range all.n {
		s := &all.list[i]
		if s.hash.template == hashNamed(st.Canary.Revision).template && (s.owner == decide.OwnerTarget && s.size > 0 || s.labelled && s.owner == decide.OwnerWeir) {
			return true
		}
	}
	return false
}

package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// planRollingBack takes the canary's traffic and then its pods away.
func (d *decider) planRollingBack() {
	if d.fallback() != fallbackNone && !d.awaitStable() || !d.closeTraffic() {
		return
	}
	if !d.in.Fresh {
		// That something is gone only live reads can show.
		d.needLive = !d.lowered
		d.await(WaitLiveRead, "live reads")
		return
	}
	if !d.strategy.discard(discardBypass) {
		return
	}
	t := &d.in.Target
	if d.held && t.UID == d.st.Workload.UID && !d.takenOut && IsRolledBack(d.st, t.Revision) {
		d.strategy.hold(holdAsFailed)
	}
	if t.UID == d.st.Workload.UID && (d.bypass != nil || d.canary != nil && d.canary.ByWorkload) {
		// A handover in flight has landed after all. The pods are the workload's
		// now, and only it can take them away.
		d.edit().Record.Bypassed = d.bypass != nil
		d.goToAll(v1alpha1.StageAdopting)
		d.event(EventWarning, "AlreadyAdopted", "Follow", "The workload already has the canary's template and pods, so Weir completes the release")
		return
	}
	switch d.fallback() {
	case fallbackCanary, fallbackEarlier: // The fallback's pods stay until stable recovers or a fix arrives.
		if d.awaitDrain() && d.strategy.discard(discardCanary) {
			d.awaitFix()
		}
	case fallbackNone, fallbackPending:
		if d.keepsPods() || d.awaitDrain() && d.strategy.discard(discardAllCanaries) && d.clearRoutes() && d.strategy.discard(discardHandover) && d.awaitFinalizer() {
			d.end()
		}
	}
}

// closeTraffic lowers and seals. Both objects are stamped even when there is
// nothing to lower, so that raises in flight fail.
func (d *decider) closeTraffic() bool {
	t, r, c, seq := &d.in.Target, d.in.Route, d.canary, d.st.Record.ExposureSeq
	ownsCanary := c != nil && c.ByWeir
	if r != nil {
		// The user's own routes are stamped, too, so that no older write can raise them: there can
		// be such a write only if the finalizer is there, which comes before anything else. Once
		// they are stamped, only what could get traffic is a reason to do it again.
		open := d.st.Release.DrainUntil == nil && d.finalizer || r.Split || ownsCanary
		if r.exposes() || open && r.Stamp < seq {
			d.do(Effect{Kind: EffectSetWeight, Weight: 0, Why: "the release is rolled back"})
		}
	}
	// Without spec.traffic the pods go at once, and nothing can reach a set that is gone.
	if d.shielded && ownsCanary && c.Stamp < seq {
		d.writeCanaryToken("outdated writes must not reach it")
	}
	if d.lowered && !d.in.Fresh && len(d.effects) > 0 {
		return d.await(WaitExposure, awaitsNoTraffic) // The rest needs live reads.
	}
	if !d.takenOut && (ownsCanary || slices.ContainsFunc(d.users, func(b Backend) bool { return b.Revision != "" && b.Revision != d.base() })) {
		// From the adoption the canary serves by the user's Services.
		d.ensurePinned()
	}
	if d.switched && ownsCanary && d.takenOut {
		d.ensureDeselected(c)
	}
	d.turnPreview()
	if t.Revision == d.st.Canary.Revision && t.UID == d.st.Workload.UID && !d.takenOut {
		d.strategy.hold(holdForRollback)
	}
	if len(d.effects) > 0 {
		return d.await(WaitExposure, awaitsNoTraffic)
	}
	return d.awaitSeen() && (r == nil || !r.Split || d.awaitProcessed(awaitsNoTraffic))
}

// turnPreview turns the preview to the stable version, from a canary whose pods are to go, or stay
// for study. That may have come late, from a process that was stopped.
func (d *decider) turnPreview() {
	v, c, stable := d.in.Preview, d.canary, d.st.Stable.Revision
	if v == nil || !v.Exists || v.Revision == stable {
		return
	}
	if v.Revision == d.st.Canary.Revision || c != nil && c.ByWeir {
		d.do(Effect{Kind: EffectShowPreview, Name: v.Name, Revision: stable, Why: "the release is rolled back"})
	}
}

// keepsPods reports whether the pods of a version that failed stay for study. Without
// routes they would go on to serve, so there they go.
func (d *decider) keepsPods() bool {
	if d.in.Rollout.Spec.OnFailure != v1alpha1.FailureHold || !d.routed || d.canary == nil || d.sharedCallers {
		return false
	}
	c := d.st.Release.Cause
	return c == v1alpha1.CauseFailed || c == v1alpha1.CauseDeadlineExceeded
}

// drainText is the wait for requests in flight.
func drainText(until time.Time) string { return "drain until " + words.Clock(until) }

// defaultScaleDownDelay is how long requests in flight may take where the spec does not say.
const defaultScaleDownDelay = 30 * time.Second

// awaitDrain waits until requests in flight have ended. It records until when, also
// where there is nothing to wait for: from then on the traffic is known to be
// closed. Without spec.traffic the pods end their requests themselves when they are
// deleted.
func (d *decider) awaitDrain() bool {
	if !d.shielded {
		return true
	}
	until := d.st.Release.DrainUntil
	if until == nil {
		delay, c := defaultScaleDownDelay, d.canary
		if capacity := d.in.Rollout.Spec.Capacity; capacity != nil {
			delay = capacity.ScaleDownDelay.Or(defaultScaleDownDelay)
		}
		if c == nil || !c.ByWeir || c.Size == 0 || c.Available == 0 && d.crash() != nil {
			// Pods that do not stay up have no requests; the sooner those go, the better for
			// disruption budgets.
			delay = 0
		}
		if d.sharedCallers || d.routeProblem() != nil && d.in.Route != nil && len(d.in.Route.Routes) == 0 {
			// Behind a shared Service, or routes that Weir cannot read, the pods get new requests for
			// as long as they run.
			delay = 0
		}
		until = micro(d.in.Now.Add(delay))
		d.edit().Release.DrainUntil = until
	}
	if d.in.Now.Before(until.Time) {
		d.wake(until.Time)
		return d.await(WaitDrain, drainText(until.Time))
	}
	return true
}

// awaitFinalizer waits until the Rollout cannot go without a word on the version that has failed: who
// deletes it would have that version rolled out.
func (d *decider) awaitFinalizer() bool {
	if d.finalizer || d.deleting || d.takenOut || d.st.Release.FailedRevision != d.st.Canary.Revision || d.in.Target.UID == "" {
		return true
	}
	d.ensureFinalizer()
	return d.await(WaitRemoval, "the Rollout to have its finalizer")
}

// end records the end of a rollback.
func (d *decider) end() {
	d.recordEnd()
	switch r := &d.st.Release; {
	case isFailure(r.Cause):
		d.enterAborted()
	case r.Cause == v1alpha1.CauseDeleted:
		d.enter(v1alpha1.StageAborted)
	case r.Cause == v1alpha1.CauseReverted:
		d.resumeRestart()
		d.forgetCanary()
	default:
		d.warnBehind()
		d.forgetCanary()
	}
}

// recordEnd adds the release to the history.
func (d *decider) recordEnd() {
	st := d.edit()
	r := &st.Release
	r.VerifiedAt, r.Deadline, r.DrainUntil, r.Gates = nil, nil, nil, nil
	result := v1alpha1.ResultAborted
	switch r.Cause {
	case v1alpha1.CauseFailed, v1alpha1.CauseDeadlineExceeded:
		result = v1alpha1.ResultRolledBack
	case v1alpha1.CauseSuperseded, v1alpha1.CauseReverted:
		result = v1alpha1.ResultSuperseded
	default:
	}
	d.remember(result, r.Message)
	d.sawTarget()
}

// enterAborted holds a version that has failed, and says so.
func (d *decider) enterAborted() {
	d.enter(v1alpha1.StageAborted)
	d.event(EventWarning, "RolledBack", "Hold", d.rolledBackText())
}

// forgetCanary goes back to rest: nothing of the release is left.
func (d *decider) forgetCanary() {
	d.enter(v1alpha1.StageIdle).Canary = v1alpha1.RevisionStatus{}
	d.findSets()
}

// planAborted waits, held, for a template other than the one that failed.
func (d *decider) planAborted() {
	t := &d.in.Target
	if d.keepsPods() && !d.awaitStable() {
		return // Pods that are kept for debugging serve while stable has none.
	}
	switch {
	case d.deleting:
		d.leave()
	case len(d.in.Problems) > 0 && t.UID != "":
		d.holdServices()
		d.await(WaitProblem, d.in.Problems[0].Message)
	case t.Revision == d.st.Release.FailedRevision && d.held && t.UID == d.st.Workload.UID:
		d.stayAborted()
	case d.isRestart():
		d.restartStable()
		d.stayAborted()
	default:
		if d.ensureClear() {
			d.leaveAborted()
		}
	}
}

// stayAborted keeps the workload at its stable version, until the one that
// failed is to be tried again.
func (d *decider) stayAborted() {
	command, retries := v1alpha1.CommandStatus{}, d.isOutageOver()
	if a := d.approvals.Command(v1alpha1.ActionRetry); a != nil {
		command, retries = gate.CommandOf(a), true
	}
	if !d.strategy.discard(discardBypass) {
		return
	}
	if !retries && d.keepsPods() {
		d.ensurePinned()
		d.turnPreview()
		d.await(WaitRevert, d.rolledBackText())
		return
	}
	if !d.ensureClear() || !d.ensurePreview() || !d.holdServices() {
		return
	}
	switch {
	case d.active > 1:
		d.strategy.discard(discardInterruptedUpdate)
		d.await(WaitWorkload, "the workload to return to one version after an interrupted rolling update")
	case d.replacement != nil:
		d.leaveAborted()
	default:
		if d.strategy.hold(holdAsFailed) && retries && len(d.in.Problems) == 0 && !d.in.Rollout.Spec.Paused && d.in.Target.Replicas > 0 && d.observed {
			d.start(command)
		} else {
			d.await(WaitRevert, d.rolledBackText())
		}
	}
}

// leaveAborted goes on with whatever has taken the place of the version that
// failed.
func (d *decider) leaveAborted() {
	switch {
	case d.in.Target.UID != "" && !d.observed:
		d.await(WaitWorkload, awaitsObservation)
	case !d.in.Fresh:
		d.needLive = true
	default:
		d.forgetCanary()
	}
}

package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// planRollingBack removes the canary's traffic and then its pods.
func (d *decider) planRollingBack() {
	if d.hasReplacedPods() && !d.strategy.discard(discardPlaces) {
		return
	}
	if d.fallback() != fallbackNone && !d.awaitStable() || !d.closeTraffic() {
		return
	}
	if !d.in.Fresh {
		// Only live reads can show that an object is gone.
		d.needLive = !d.decreased
		d.await(WaitLiveRead, "live reads")
		return
	}
	if !d.strategy.discard(discardRevived) || !d.strategy.discard(discardBypass) {
		return
	}
	t := &d.in.Target
	if d.held && d.ownsWorkload() && IsRolledBack(d.st, t.Revision) {
		d.strategy.hold(holdAsFailed)
	}
	if t.UID == d.st.Workload.UID && (d.bypass != nil || d.canary.orEmpty().ByWorkload) {
		// A handover in flight has succeeded, so only the workload can remove the pods now.
		d.edit().Record.Bypassed = d.bypass != nil || d.unmanaged && d.hasReplacedPods()
		d.enterAtFullWeight(v1alpha1.StageAdopting)
		d.event(EventWarning, "AlreadyAdopted", "Follow", "The workload already has the canary's template and pods, so Weir completes the release")
		return
	}
	switch d.fallback() {
	case fallbackCanary, fallbackEarlier:
		if d.awaitDrain() {
			d.keepFallback()
		}
	case fallbackNone, fallbackPending:
		if d.clearRollback() {
			d.end()
		}
	}
}

// keepFallback removes only the rolled-back canary. The fallback's pods stay until stable recovers or a fix arrives.
func (d *decider) keepFallback() {
	own := filter(d.canaries(), func(g *podGroup) bool { return g == d.canary })
	if d.ensure(goal{unused: own, why: whyOver}) && (!d.rolls || d.strategy.discard(discardHandover)) {
		d.awaitFix()
	}
}

// clearRollback removes the canary unless it is kept for debugging, and reports whether the rollback may end.
func (d *decider) clearRollback() bool {
	if d.keepsPods() {
		return d.ensureCanaryFenced() && d.ensure(goal{followed: []change{routeWeights, userSelectors}})
	}
	return d.awaitDrain() && d.clear() && d.awaitFinalizer()
}

// closeTraffic stops the canary's traffic. It fences even at weight 0, so that increases in flight fail.
func (d *decider) closeTraffic() bool {
	d.leaveLostFallback()
	g, token := d.closedGoal("the release is rolled back"), d.st.Record.ExposureSeq
	if d.needsRouteFence() {
		g.routeToken = token
	}
	if d.isSelectedAfterDrain() {
		d.ensureTerm() // The load balancer may use the canary again, and an older process may be about to delete it.
		token = max(token, d.st.Record.TermSeq)
	}
	if d.shielded { // Otherwise the canary is deleted at once, and needs no fence.
		g.canaryToken = token
	}
	g.services, g.awaitsEndpoints = append(d.pinsOffCanary(), d.previewOffCanary()...), true
	wasIdle := len(d.effects) == 0
	isReached, before := d.ensure(g), len(d.effects)
	if t := &d.in.Target; t.Revision == d.st.Canary.Revision && d.ownsWorkload() {
		d.strategy.hold(holdForRollback)
	}
	if !wasIdle || len(d.effects) > before {
		return d.await(WaitExposure, d.byKind(awaitsNoTraffic, "the StatefulSet to stop updating pods"))
	}
	return isReached
}

// needsRouteFence reports whether an older write may still reach the routes, even if they have no split. It can exist
// only if the finalizer does, which is added first. Once the drain has begun, that takes a split or a canary.
func (o *observation) needsRouteFence() bool {
	mayBeWritten := o.st.Release.DrainUntil == nil && o.finalizer || o.ownsCanary()
	return o.in.Route != nil && (o.in.Route.Split || mayBeWritten && !o.hasLeftRoutes())
}

func (o *objects) ownsCanary() bool { return o.canary.orEmpty().ByWeir }

// pinsOffCanary returns the selectors of the user's Services in a rollback.
func (o *observation) pinsOffCanary() []selector {
	isElsewhere := func(b *Backend) bool { return b.Revision != "" && b.Revision != o.base() }
	switch {
	case !o.unmanaged && (o.ownsCanary() || slices.ContainsFunc(o.userServices, isElsewhere)):
		return o.pins() // During adoption, they may have been pinned to the canary.
	case o.ownsCanary() && o.movesThroughBoth():
		return o.serving().widenedFrom(o.canary)
	}
	return nil
}

// isSelectedAfterDrain reports whether a Service behind a load balancer has lost its pin since the canary was drained.
func (o *observation) isSelectedAfterDrain() bool {
	isUnpinned := func(b *Backend) bool { return b.Exists && b.Revision == "" && o.needsPin(b) }
	return o.delay > 0 && o.ownsCanary() && o.st.Release.DrainUntil != nil && slices.ContainsFunc(o.userServices, isUnpinned)
}

// leaveLostFallback pins the Services to stable first if the canary's requests would otherwise reach no pod.
func (d *decider) leaveLostFallback() {
	if d.in.Route.exposes() && !d.unmanaged && slices.ContainsFunc(d.userServices, d.selectsLostFallback) {
		d.ensurePinned()
	}
}

// selectsLostFallback reports whether a Service is still pinned to a former fallback that has no available pod.
func (o *observation) selectsLostFallback(b *Backend) bool {
	return !selectsAll(b.Revision) && b.Revision != o.base() && b.Revision != o.st.Canary.Revision &&
		!slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g.Hash == b.Revision && g.Available > 0 })
}

// previewOffCanary points the preview Service at stable, also if an older process created the canary late.
func (o *observation) previewOffCanary() []selector {
	switch v := o.in.Preview; {
	case v == nil || !v.Exists || o.staysClosed(v):
	case v.Revision == o.st.Canary.Revision || o.ownsCanary():
		return []selector{previewOf(v, o.st.Stable.Revision)}
	}
	return nil
}

// keepsPods reports whether failed pods are kept for debugging. That needs routes to keep traffic away.
func (o *observation) keepsPods() bool {
	if o.in.Rollout.Spec.OnFailure != v1alpha1.FailureHold || o.sharesServices() || o.canary == nil || o.hasReplacedPods() {
		return false
	}
	c := o.st.Release.Cause
	return c == v1alpha1.CauseFailed || c == v1alpha1.CauseDeadlineExceeded
}

const (
	// defaultScaleDownDelay is the default time for requests in flight to finish.
	defaultScaleDownDelay = 30 * time.Second
	// delayBeforeRevert replaces it if a revert waits for the rollback, because users may be failing meanwhile.
	delayBeforeRevert = 3 * time.Second
)

// scaleDownDelay returns how long a rolled-back canary keeps its pods after it has lost its traffic. It needs live reads.
func (o *observation) scaleDownDelay() time.Duration {
	written := cmp.Or(o.in.Rollout.Spec.Capacity, &v1alpha1.Capacity{}).ScaleDownDelay
	if o.st.Release.Cause == v1alpha1.CauseSuperseded && o.isTemplateRevert() {
		return written.Or(delayBeforeRevert)
	}

	return written.Or(defaultScaleDownDelay)
}

// awaitDrain waits for requests in flight. It records DrainUntil even without a delay, to mark the
// traffic as stopped. Without spec.traffic, pods drain by themselves when they are deleted.
func (d *decider) awaitDrain() bool {
	if !d.shielded {
		return true
	}
	until := d.st.Release.DrainUntil
	if until == nil {
		if !d.ensureCanaryFenced() { // A former leader may be about to scale it up as the fallback.
			return false
		}
		delay, c := d.scaleDownDelay(), d.canary
		if !d.ownsCanary() || c.Size == 0 || c.Available == 0 && d.crash() != nil {
			// Crashing pods have no requests, and they use up disruption budgets.
			delay = 0
		}
		if d.sharedCallers || d.routeProblem() != nil && d.in.Route != nil && len(d.in.Route.Routes) == 0 {
			// Behind a shared Service or unreadable routes, pods get requests for as long as they run.
			delay = 0
		}
		until = micro(d.in.Now.Add(delay))
		d.edit().Release.DrainUntil = until
	}
	if !d.ensure(goal{followed: d.beforeRemoval(d.canary)}) {
		return false
	}
	if !d.hasNothingToProtect() && !d.awaitTime(until.Time) {
		return d.awaitAs(Waiting{Reason: WaitDrain, Message: "drain until " + words.Clock(until.Time), Summary: "Waiting for requests in progress to end", Until: until.Time})
	}
	return true
}

// awaitFinalizer waits for the finalizer. Without it, deleting the Rollout would ship the failed revision.
func (d *decider) awaitFinalizer() bool {
	if d.finalizer || !d.isManaged() || d.st.Release.FailedRevision != d.st.Canary.Revision || d.in.Target.UID == "" {
		return true
	}
	d.ensureFinalizer()
	return d.await(WaitRemoval, "the Rollout to have its finalizer")
}

// end records the end of a rollback.
func (d *decider) end() {
	if d.st.Release.Recheck.StartTime != nil && RollbackStartsPods(&d.in.Rollout.Spec, d.st) {
		d.wake(d.in.Now.Add(recheckInterval)) // The recheck begins now.
	}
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
func (d *draft) recordEnd() {
	st := d.edit()
	r := &st.Release
	result := v1alpha1.ResultAborted
	switch r.Cause {
	case v1alpha1.CauseFailed, v1alpha1.CauseDeadlineExceeded:
		result = v1alpha1.ResultRolledBack
	case v1alpha1.CauseSuperseded, v1alpha1.CauseReverted:
		result = v1alpha1.ResultSuperseded
	default:
	}
	d.addHistory(result, r.Message)
	r.VerifiedAt, r.Deadline, r.DrainUntil, r.Gates, r.PassedSteps = nil, nil, nil, nil, nil
	d.recordGeneration()
}

func (d *draft) enterAborted() {
	d.enter(v1alpha1.StageAborted)
	reason := "RolledBack"
	if d.keepsServing {
		reason = v1alpha1.ReasonHeld
	}
	d.event(EventWarning, reason, "Hold", d.describeRollback().Message)
}

// forgetCanary returns to the Idle stage.
func (d *decider) forgetCanary() {
	st := d.enter(v1alpha1.StageIdle)
	st.Canary, st.Record.Traffic = v1alpha1.RevisionStatus{}, ""
	d.refresh()
}

// planAborted holds the failed template until another one replaces it.
func (d *decider) planAborted() {
	t := &d.in.Target
	if (d.keepsPods() || d.fallback().isActive()) && !d.awaitStable() {
		return // Pods that are kept for debugging serve while stable has none.
	}
	switch {
	case d.fallback() == fallbackEarlier:
		if d.ensure(d.pinnedGoal()) {
			d.keepFallback()
		}
	case d.deleting:
		d.leave()
	case len(d.in.Problems) > 0 && t.UID != "":
		d.keepServicesOnStable()
		d.await(WaitProblem, d.in.Problems[0].Message)
	case t.Revision == d.st.Release.FailedRevision && d.held && t.UID == d.st.Workload.UID:
		d.stayAborted()
	case d.isFailedVariant():
		d.holdFailedVariant()
		d.stayAborted()
	default:
		if d.stateful || d.ensureClear() { // Restarting pods takes long, and the Idle stage shows its progress.
			d.leaveAborted()
		}
	}
}

// stayAborted keeps the workload at the stable revision until the failed one is retried.
func (d *decider) stayAborted() {
	command, retries := v1alpha1.CommandStatus{}, d.isOutageOver()
	if a := d.approvals.Command(v1alpha1.ActionRetry); a != nil {
		command, retries = gate.CommandOf(a), true
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil && d.keepsServing {
		d.abortKeptPods(a)
		return
	}
	if !d.strategy.discard(discardBypass) || !d.strategy.discard(discardRevived) {
		return
	}
	if !retries && d.keepsPods() {
		d.ensurePinned()
		if d.ensurePreview(d.st.Stable.Revision) {
			d.ensure(goal{services: d.previewOffCanary(), why: whyOver})
		}
		d.await(WaitRevert, d.describeRollback().Message)
		return
	}
	if !d.ensureClear() || !d.awaitNewTraffic() || !d.ensurePreview("") || !d.keepServicesOnStable() {
		return
	}
	switch {
	case d.replacement != nil, d.active > 1 && d.stable == nil && !d.stateful:
		d.leaveAborted() // The Idle stage finds the new stable revision.
	case d.active > 1 && !d.stateful:
		d.await(WaitWorkload, "the workload to return to one version after an interrupted rolling update")
		d.strategy.discard(discardInterruptedUpdate)
	default:
		switch marked := d.strategy.hold(holdAsFailed); {
		case retries && !d.observed && d.st.Next.Revision != "":
			d.await(WaitWorkload, awaitsObservation)
		case !marked || !retries || d.isSuspended() || d.in.Target.Replicas == 0 || !d.observed:
			d.await(WaitRevert, d.describeRollback().Message)
		default:
			if d.awaitTurn() {
				d.start(command)
			}
		}
	}
}

// abortKeptPods rolls back the pods that onFailure Hold has left serving. The release then ends again.
func (d *decider) abortKeptPods(a *v1alpha1.Approval) {
	st := d.edit()
	if len(st.History) > 0 && st.History[0].Number == st.Release.Number {
		st.History = st.History[1:]
	}
	d.rollBack(ending{cause: v1alpha1.CauseUserAbort, command: gate.CommandOf(a),
		message: "aborted by " + a.Spec.Approver.Username + " after " + st.Release.Message})
}

// leaveAborted returns to Idle once live reads confirm that the failed template was replaced.
func (d *decider) leaveAborted() {
	if (d.in.Target.UID == "" || d.awaitObserved()) && d.ensureLive() {
		d.forgetCanary()
	}
}

// stableWait returns the wait for stable pods while another revision serves.
func (o *observation) stableWait(serves, remedy string) Waiting {
	stable, has, n := o.st.Stable.Revision, o.stablePods(), o.in.Target.Replicas
	return Waiting{
		Reason:  WaitStable,
		Message: fmt.Sprintf("pods of stable %s, which has %d of %d: until then %s keeps serving; %s", o.name(stable), has, n, o.name(serves), remedy),
		Summary: fmt.Sprintf("Stable %s has %d of %s, so %s keeps serving", o.name(stable), has, words.Count(n, "pod"), o.name(serves)),
		Remedy:  words.Capitalize(remedy),
	}
}

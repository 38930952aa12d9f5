package decide

import "github.com/weir-dev/weir/apis/v1alpha1"

// awaitResume keeps a release where it is while it is paused or has a problem.
func (d *decider) awaitResume() {
	// Even now, a Service may be edited or recreated, and stable may fail or recover. Its pin must not keep
	// the canary from serving in an outage.
	if d.fallback().isActive() || d.shielded && d.fallback() != fallbackNone && !d.mayBelongToOther() {
		d.updateFallback()
		d.interrupt(d.prohibition())
	}
	isPinned := d.ensure(goal{services: d.pins(), awaitsEndpoints: d.switched, why: whyPinned})
	isShared := d.switched && AllowedWeight(d.st) > 0 || d.servesBesideStable()
	if isPinned && isShared && d.hasSurplus() {
		d.ensureSize(routesKept) // Pod counts set the share, and the weight was edited down or a fallback has ended.
	}
	if d.switched && d.st.Release.VerifiedAt != nil && d.needsSwitch() {
		d.resetClock() // No selector moves up during the wait, so the step has lost its exposure.
	}
	if !d.mayBelongToOther() {
		d.shrinkWithheld()
		d.strategy.hold(holdWhileWaiting)
	}
	d.verifyPausedStep()
	d.waiting = d.suspension()
	d.stopDeadline()
}

// verifyPausedStep starts the clock of a step whose exposure is complete. Some checks of the analysis begin only then.
func (d *decider) verifyPausedStep() {
	isPausedInStep := d.stage == v1alpha1.StageProgressing && d.suspension().Reason == WaitPaused
	if !isPausedInStep || d.st.Release.VerifiedAt != nil || d.in.Rollout.Spec.Analysis == nil {
		return
	}

	hasPods := d.available > 0 && d.available >= d.desiredSize() && !d.hasSurplus()
	if !hasPods || !d.isApplied() || len(d.effects) > 0 {
		return
	}

	if d.awaitPreview() && d.awaitQuiet() && d.awaitExposed() {
		d.startClock()
	}
}

// servesBesideStable reports whether a Service that no route splits selects the canary's pods beside all stable ones.
func (o *observation) servesBesideStable() bool {
	return !o.switched && !o.inPlace && o.sharesServices() && o.stableAvailable > 0 && !o.mayBelongToOther()
}

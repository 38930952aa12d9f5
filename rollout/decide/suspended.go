package decide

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
	d.waiting = d.suspension()
	d.stopDeadline()
}

// servesBesideStable reports whether a Service that no route splits selects the canary's pods beside all stable ones.
func (o *observation) servesBesideStable() bool {
	return !o.switched && !o.inPlace && o.sharesServices() && o.stableAvailable > 0 && !o.mayBelongToOther()
}

package decide

import "github.com/weir-dev/weir/apis/v1alpha1"

// A version gets a share of the requests only if it has the pods for it, unless nothing else may serve.

// canCarry reports whether pods are at least half of those that a weight needs.
func (o *observation) canCarry(pods, weight int32) bool {
	return pods >= half(sizeFor(weight, o.in.Target.Replicas, true))
}

// isStableTooSmall reports whether stable lacks the pods to take over from g, which may be nil. If the two compete for
// room, stable would never get them.
func (o *observation) isStableTooSmall(g *podGroup) bool {
	s := o.stable
	if o.st.Stable.Revision == "" {
		s = o.sole
	}

	switch {
	case !g.serves(), !s.serves(), !o.isManaged(), o.takesPlaces(), s.LacksRoom, s.Refused:
		return false
	}
	return g.Available > s.Available && !o.canCarry(s.Available, v1alpha1.FullWeight)
}

// isCanaryTooSmall reports whether the canary has some pods, but too few for a share that stable could take.
func (o *observation) isCanaryTooSmall() bool {
	if o.available == 0 || !o.shielded || o.takesPlaces() {
		return false
	}
	weight := o.switchedWeight(0)
	if o.stage == v1alpha1.StageAdopting {
		weight = v1alpha1.FullWeight
	} else if r := o.in.Route; r != nil {
		weight = min(r.Weight, o.st.Record.DesiredWeight)
	}
	return !o.canCarry(o.available, weight) && o.canCarry(o.stableAvailable, v1alpha1.FullWeight)
}

// fallbackAfterEnd returns the fallback of a release that is about to end. A failure or an abort gives stable all
// requests if it has any pod. After a push, the canary serves until another version can take over, but a revert gives
// it no more.
func (o *observation) fallbackAfterEnd(cause v1alpha1.Cause) string {
	r := &o.st.Record
	keepsShare := !o.pinsAll || r.DesiredWeight == v1alpha1.FullWeight
	switch {
	case isFailure(cause) && o.fallback() == fallbackCanary && o.isStableTooSmall(o.canary):
		return ""
	case cause == v1alpha1.CauseSuperseded && o.hasOutgrownFallback():
		return o.canary.Hash
	case r.StandIn != "", r.Lowered, !o.ownsCanary(), o.isUnapprovedFallback(), !o.isStableTooSmall(o.canary):
	case cause != v1alpha1.CauseSuperseded && cause != v1alpha1.CauseReverted, r.DesiredWeight == 0 && !o.sharedCallers:
	case keepsShare, cause == v1alpha1.CauseSuperseded && o.mayBeFallback() && o.canCarry(o.available, v1alpha1.FullWeight):
		return o.canary.Hash
	}
	return r.StandIn
}

// hasOutgrownFallback reports whether the canary has traffic, and may replace an earlier one that has fewer pods.
func (o *observation) hasOutgrownFallback() bool {
	hasEarlier := o.fallback() == fallbackEarlier && !o.takesPlaces()
	lacksTraffic := o.shielded && o.st.Record.Lowered || o.pinsAll && o.st.Record.DesiredWeight == 0
	return hasEarlier && !lacksTraffic && o.mayBeFallback() && o.available > o.fallbackGroup().orEmpty().Available
}

// isCanaryGrowing reports whether a scale-up explains the canary's missing pods. It loses no traffic while they start.
func (o *observation) isCanaryGrowing() bool {
	c := o.canary
	if o.stage.GoesUp() && o.isSuspended() && !c.lacksPods() {
		return false // It is not scaled up until the release goes on.
	}
	isStuck := c.Obstacle != "" || c.Stuck != "" && !c.MayBeSlow
	return c.Available >= o.old.Canary.AvailableReplicas && !c.Faltering && !isStuck
}

// stablePods is like stableAvailable, but also counts pods that cannot take over yet.
func (o *observation) stablePods() int32 { return o.stable.orEmpty().Available }

package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// A load balancer may take the propagation delay to follow a route, or to use a new endpoint. It may drop
// a removed endpoint at once, or use it for just as long. So Weir adds, waits, shifts, waits and removes.
//
// Functions named ...At return when the load balancer is sure to have followed. Without a delay, the
// record is empty, and they return the zero time.

// never is the end of a delay that has not begun.
func never() time.Time { return time.Unix(1<<40, 0) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func (d *decider) hasCome(t time.Time) bool { return !d.in.Now.Before(t) }

func (d *decider) followedAt(s v1alpha1.ObservedState) time.Time {
	switch {
	case s.Value == "":
		return time.Time{}
	case s.Since == nil:
		return never()
	default:
		return s.Since.Add(d.delay)
	}
}

// selectedAt is for one revision behind a Service.
func (d *decider) selectedAt(s v1alpha1.ObservedSelector, revision string) time.Time {
	switch {
	case s.Kept == revision:
		return time.Time{}
	case s.Value == revision || s.Value == both:
		return d.followedAt(s.ObservedState)
	default:
		return never()
	}
}

// selectorsAt is for all changes of the given Services.
func (d *decider) selectorsAt(services []Backend) (at time.Time) {
	for i := range services {
		if s, _ := selectorIn(&d.propagation, services[i].Name); services[i].Exists {
			at = latest(at, d.followedAt(s.ObservedState))
		}
	}
	return at
}

// allPodsAt is for all available pods of a revision, and firstPodAt for at least one.
func (d *decider) allPodsAt(revision string) time.Time {
	if pods, _ := podsIn(&d.propagation, revision); pods.Since != nil {
		return pods.Since.Add(d.delay)
	}
	return time.Time{}
}

func (d *decider) firstPodAt(revision string) time.Time {
	if pods, _ := podsIn(&d.propagation, revision); pods.Kept > 0 {
		return time.Time{}
	}
	return d.allPodsAt(revision)
}

// servesAt is for a revision that is to serve all callers of a Service, which selects it already.
func (d *decider) servesAt(b *Backend, revision string) time.Time {
	at := d.firstPodAt(revision)
	if revision == d.st.Canary.Revision && d.fallback() != fallbackCanary {
		at = d.allPodsAt(revision)
	}
	if s, found := selectorIn(&d.propagation, b.Name); found {
		return latest(at, d.selectedAt(s, revision))
	}
	return at
}

// adoptionAt is for the start of Adopting, which no pause or Freeze stops. Without spec.traffic, the canary
// has only half of the requests until then, so its pods are awaited before.
func (d *decider) adoptionAt() time.Time {
	if d.shielded || d.stateful {
		return time.Time{}
	}
	return d.allPodsAt(d.st.Canary.Revision)
}

func (d *decider) countInUse(pods v1alpha1.ObservedPods) int32 {
	if pods.Since == nil || d.hasCome(pods.Since.Add(d.delay)) {
		return pods.Available
	}
	return pods.Kept
}

// inUse returns the available pods of a group that the load balancer has had time to use.
func (d *decider) inUse(g *podGroup) int32 {
	if d.delay == 0 {
		return g.Available
	}
	pods, _ := podsIn(&d.propagation, g.Hash)
	return min(g.Available, d.countInUse(pods))
}

// What the load balancer needs time for.
const (
	toUsePods        = "use the new pods"
	toFollowRoutes   = "follow the routes"
	toFollowServices = "follow the Services"
)

// skipsWaits reports whether the canary has gone with its workload, or no pod is left to take requests while a wait
// would keep a canary running at zero replicas, or would delay a fix or a deletion.
func (d *decider) skipsWaits() bool {
	isScaledDown := d.in.Target.Replicas == 0 && (d.observed || d.active == 0) // A scale-up may yet come first.
	switch {
	case d.hasNothingToProtect(), isScaledDown && !d.isWorkloadLost() && d.runsCanary():
		return true
	case d.stage.GoesUp() || slices.ContainsFunc(d.groups, func(g podGroup) bool { return g.Available > 0 }):
		return false
	default:
		return d.deleting || d.in.Target.Replicas > 0 && d.hasNewTemplate()
	}
}

// awaitPropagation reports whether a time has come. The wait does not use up the progress deadline.
func (d *decider) awaitPropagation(until time.Time, what string) bool {
	if d.hasCome(until) || d.skipsWaits() {
		return true
	}
	if d.isPropagating = true; until.Equal(never()) {
		d.pollConfirmation()
		return d.await(WaitEndpoints, "the data plane to "+what)
	}
	if deadline, end := d.st.Release.Deadline, micro(until.Add(d.timeout)); deadline != nil && d.stage.GoesUp() && deadline.Before(end) {
		d.edit().Release.Deadline = end
	}
	d.wake(until)
	what = "the load balancer to " + what
	return d.awaitAs(Waiting{Reason: WaitPropagation, Message: what + ", until " + words.Clock(until), Summary: "Waiting for " + what, Until: until})
}

// pollConfirmation polls for the confirmation with which a delay begins.
func (d *decider) pollConfirmation() {
	if !d.in.Fresh && d.lacksUserService() {
		d.readLiveIfIdle() // The caches omit a Service that has lost its pin.
	}
	d.wake(d.in.Now.Add(removalInterval))
}

// awaitKnownTime is like awaitTime, for a time that may be never.
func (d *decider) awaitKnownTime(t time.Time) bool { return !t.Equal(never()) && d.awaitTime(t) }

// awaitBackendsRemoved waits until the load balancer has the restored routes, unless their canary Services stay.
func (d *decider) awaitBackendsRemoved() bool {
	goes := func(b Backend) bool { return b.Exists && !b.Beside && !d.keepsCanaryService(&b) }
	return !slices.ContainsFunc(d.canaryServices, goes) || d.awaitPropagation(d.followedAt(d.propagation.Backends), toFollowRoutes)
}

// awaitWeights waits until the load balancer has the weights of the routes.
func (d *decider) awaitWeights() bool {
	at := d.followedAt(d.propagation.Weights)
	if at.Equal(never()) {
		if d.mayBeRaised() {
			d.fenceRoutes("outdated writes must not reach the routes")
		}
		if !d.awaitRoutes("the data plane to accept the routes") {
			return false
		}
	}
	return d.awaitPropagation(at, toFollowRoutes)
}

// ensureSplit adds the canary to the routes at weight 0, and reports whether the step may go on. A cloud
// registers only the pods of a Service that a route names, and gives a readiness gate only to later pods.
func (d *decider) ensureSplit() bool {
	r, backends := d.in.Route, d.propagation.Backends
	switch {
	case d.delay == 0, !d.routed, d.isRejected(), d.hasTooFewReplicas(), d.lacksCanaryService():
		return true
	case d.stableAvailable == 0 && (d.available == 0 || r.exposes() && !d.fallback().isActive()):
		return true // In an outage, pods come first.
	case backends.Value == backendsRemoved && d.canary != nil && d.available == 0:
		return true // The data plane may reject a Service without endpoints.
	case backends.Value != backendsAdded && d.selectorsAt(d.canaryServices).Equal(never()):
		return d.awaitPropagation(never(), toFollowServices)
	case backends.Value != backendsAdded && r.Accepted:
		d.do(Effect{Kind: EffectSetWeight, Raise: true, Why: "the load balancer must know the canary before it gets traffic"})
		return d.await(WaitExposure, "the data plane to accept the routes")
	case d.canary != nil:
		return true
	case backends.Value != backendsAdded || backends.Since == nil:
		return d.awaitAccepted()
	default:
		return d.awaitPropagation(backends.Since.Add(d.delay/4), "add the canary's Services") // That needs no health check.
	}
}

// awaitCanaryInUse waits until the load balancer could send the canary's pods more traffic.
func (d *decider) awaitCanaryInUse() bool {
	if d.delay > 0 && d.canary.Size > d.desiredSize() {
		return false // The surplus pods go first, or they would get requests as they terminate.
	}
	var at time.Time
	for i := range d.canaryServices {
		at = latest(at, d.servesAt(&d.canaryServices[i], d.st.Canary.Revision))
	}
	if d.propagation.Backends.Value == backendsAdded {
		at = latest(at, d.followedAt(d.propagation.Backends))
	}
	return d.awaitPropagation(at, toUsePods)
}

// awaitExposed waits until users get the exposure of the step, so that its clock can start.
func (d *decider) awaitExposed() bool {
	if d.st.Release.VerifiedAt != nil {
		return true
	}
	if d.in.Preview != nil && !d.awaitPropagation(d.firstPodAt(d.st.Canary.Revision), toUsePods) {
		return false // Smoke tests may call the preview through the load balancer.
	}
	if d.routed {
		return d.awaitWeights()
	}
	return d.awaitPropagation(d.selectorsAt(d.userServices), toFollowServices) &&
		(d.st.Record.DesiredWeight == 0 || d.awaitPropagation(d.allPodsAt(d.st.Canary.Revision), toUsePods))
}

// awaitShifted waits until the load balancer has followed the weights and the user's Services.
func (d *decider) awaitShifted() bool {
	return d.awaitWeights() && d.awaitPropagation(d.selectorsAt(d.userServices), toFollowServices)
}

// awaitUnused waits until the load balancer can do without the pods of a group, which may be nil.
func (d *decider) awaitUnused(g *podGroup) bool {
	if g == nil || g.Size == 0 || g.Available == 0 {
		return true
	}
	return d.awaitShifted() && (d.busiest == nil || d.awaitPropagation(d.firstPodAt(d.busiest.Hash), toUsePods))
}

// awaitRoutedServices waits until the user's Services can take over the canary's weight.
func (d *decider) awaitRoutedServices() bool {
	at, canary := time.Time{}, d.st.Canary.Revision
	for i := range d.userServices {
		b := &d.userServices[i]
		if b.Exists && !b.Beside && (b.Revision == canary || d.stableAvailable == 0 && selectsAll(b.Revision)) {
			at = latest(at, d.servesAt(b, canary))
		}
	}
	return !d.in.Route.exposes() || d.available == 0 || d.awaitPropagation(at, toFollowServices)
}

// ensureDrained moves the canary's weight to the user's Services, and reports whether the routes may be
// restored. AWS deletes a target group that leaves a route without draining it.
func (d *decider) ensureDrained() bool {
	switch {
	case d.delay == 0 || !d.in.Route.exposes():
		return d.awaitWeights()
	case !d.in.Fresh:
		return d.awaitLiveRead()
	}
	if !d.awaitRoutedServices() {
		return false
	}
	d.do(Effect{Kind: EffectSetWeight, Why: "the user's Services take over"})
	return d.await(WaitExposure, "the data plane to accept the routes")
}

// movesThroughBoth reports whether a selector selects both versions on its way from one to the other.
func (d *decider) movesThroughBoth() bool { return d.switched || d.delay > 0 }

func selectsAll(pin string) bool { return pin == "" || pin == both }

// delayPin returns a Service's next position toward a revision, or "" while it must stay. It gives up pods
// that serve only when the load balancer uses their successors.
func (d *decider) delayPin(b *Backend, revision string) string {
	losesPods := slices.ContainsFunc(d.groups, func(g podGroup) bool {
		return g.Hash != revision && g.Size > 0 && g.Available > 0 && (selectsAll(b.Revision) || b.Revision == g.Hash)
	})
	var at time.Time
	switch {
	case d.delay == 0, selectsAll(revision), !losesPods:
	case b.Apart && d.stage == v1alpha1.StageAdopting && d.in.Route.exposes():
		at = d.followedAt(d.propagation.Weights) // It cannot select both, so it switches while the routes bypass it.
	case b.Apart, b.MissesCanary:
	case d.stage == v1alpha1.StageRollingBack && d.available > 0 && d.canary.Size > 0 && d.canary.ByWeir && !d.hasReplacedPods() &&
		revision != d.canary.Hash && b.Revision != d.canary.Hash && d.isRunByWeir(b.Revision):
		return "" // A former fallback serves until the canary is gone, which would get requests, too.
	case !selectsAll(b.Revision):
		return both
	default:
		at = d.servesAt(b, revision)
	}
	if d.hasCome(at) {
		return revision
	}
	d.pinsAt = latest(d.pinsAt, at)
	return ""
}

// explainDelayedPins names the load balancer as the reason why selectors do not move.
func (d *decider) explainDelayedPins() {
	switch reason := d.waiting.Reason; {
	case d.pinsAt.IsZero():
	case d.stage == v1alpha1.StageAdopting && d.followedAt(d.propagation.Weights).Equal(never()):
		d.awaitWeights()
	case reason == WaitPin || reason == WaitEndpoints:
		d.awaitPropagation(d.pinsAt, toFollowServices)
	case d.pinsAt.Equal(never()):
		d.isPropagating = true
		d.pollConfirmation()
	default:
		d.isPropagating = !d.awaitTime(d.pinsAt)
	}
}

// commit records that the promotion can no longer be aborted.
func (d *decider) commit() {
	if d.st.Release.Reversible {
		d.edit().Release.Reversible = false
	}
}

package decide

import "cmp"

// A goal is the state of routes, Services and pods that a stage asks for. What it leaves out stays as it is.
type goal struct {
	routes routeState
	// routeToken and canaryToken are the lowest fencing tokens that the routes and the canary may have.
	routeToken, canaryToken int64

	// services change before any weight grows or pod goes, and wait is the wait until then. If awaitsEndpoints is true,
	// the EndpointSlices must follow. If version is set, they need only list that version, of which it is the name.
	services        []selector
	wait            Waiting
	awaitsEndpoints bool
	version         string

	// size is the number of canary pods.
	size *int32
	// raised lists the Services that give the canary more traffic. Like routesRaised, they need it to have from
	// minPods to maxPods pods.
	raised           []selector
	minPods, maxPods int32

	// diverted lists the canary Services that a data plane may still use after the routes are closed.
	diverted []selector
	// unused lists the pods to remove, in order. So does leftovers, but the goal is reached while those are still in use.
	unused, leftovers []*podGroup
	// finalServices change when the pods are gone and the routes are restored.
	finalServices []selector

	// followed lists what the load balancer must have followed in the end.
	followed []change
	// why is the reason in the log.
	why string
}

// routeState is what a goal asks of the routes.
type routeState int

const (
	routesKept     routeState = iota // They stay as they are.
	routesCapped                     // They send the canary no more than the limits allow.
	routesSplit                      // They name the canary Services.
	routesRaised                     // They send the canary exactly what the limits allow.
	routesClosed                     // They send the canary nothing, at once.
	routesRestored                   // They are as the user wrote them, once the user's Services can take over.
	routesCleared                    // They are as the user wrote them, and have no token. They must be closed already.
)

// A selector is what a goal asks of one Service.
type selector struct {
	service   *Backend
	isPreview bool
	// revision is a hash, both, or "" for all pods. In that case, fits is the revision whose ports an incompatible
	// Service gets.
	revision, fits string
	// isDeleted is true if Weir's Service must not exist.
	isDeleted bool
	// isStale is true if the Service must be written even if it has the revision, and isBlocked if it must not be yet.
	isStale, isBlocked bool
	// isStranded is true if it leads to no pod, so that no other write may delay it.
	isStranded bool
	// isBypassed is true if it cannot select both versions, and so switches while the routes send it nothing.
	isBypassed bool
}

// differs reports whether the Service is not yet as s asks.
func (s selector) differs() bool {
	if s.isDeleted {
		return s.service.Exists
	}
	return !s.service.Exists || s.service.Revision != s.revision || s.isStale
}

// ensure adds the next writes toward a goal to the decision, and reports whether the goal is reached.
func (d *decider) ensure(g goal) bool {
	c := converge(d.serving(), d.limits(), &g)
	for _, e := range c.effects {
		switch e.Kind {
		case effectResize:
			d.strategy.size(e.Size, e.Why)
		case EffectPin:
			d.recordPin(e.Name, e.Revision)
			d.do(e)
		default:
			d.do(e)
		}
	}
	d.wake(c.wakeAt)
	d.needLive, d.prefersLive = d.needLive || c.needLive, d.prefersLive || c.prefersLive
	d.pinsAt, d.isPropagating = c.selectorsMoveAt, d.isPropagating || c.isPropagating
	d.postponeDeadline(c.followsAt)
	d.waiting = cmp.Or(c.waiting, d.waiting)
	if c.waitsFor(WaitPods) {
		d.awaitPods() // converge does not know why they are missing, and gives no message.
	}
	return c.isReached
}

// selectEach returns a copy of s for each of the Services that matches.
func selectEach(services []*Backend, matches func(*Backend) bool, s selector) (list []selector) {
	for _, b := range filter(services, matches) {
		s.service = b
		list = append(list, s)
	}
	return list
}

package decide

import (
	"slices"
	"time"
)

const (
	awaitsAcceptance   = "the data plane to accept the routes"
	awaitsNoTraffic    = "the data plane to stop sending traffic to the canary"
	awaitsRouteAsItWas = "the data plane to accept the restored routes"
)

// acceptInterval is how often to poll a data plane that sends no event when it accepts a route.
const acceptInterval = time.Second

// cutWeight takes from the canary what it must not have, and fences the routes.
func (c *converger) cutWeight() {
	if c.route == nil {
		return
	}
	r, weight, rules := *c.route, c.weight, c.rules
	if c.routes == routesClosed {
		weight, rules = 0, ""
	} else if c.isDeferred {
		r.Stray = false // Session rules count as stray while Lowered is set, but they stay with the weight.
	}
	isLimited := c.routes == routesCapped || c.routes == routesClosed
	// The wait for the last weight begins only when no older write can raise it.
	isFinal := c.routes == routesClosed || c.routes == routesRestored
	isUnsettled := isFinal && r.mayBeRaised(c.record) && c.followedAt(c.propagation.Weights).Equal(never())
	if isLimited && r.exceeds(weight, rules) || r.Stamp < c.routeToken || isUnsettled {
		c.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: rules, Why: c.why})
	}
}

// splitRoutes adds the canary to the routes at weight 0. A cloud registers only the pods of a Service that a route
// names, and gives a readiness gate only to later pods.
func (c *converger) splitRoutes() bool {
	backends := c.propagation.Backends
	isAdded, next := backends.Value == backendsAdded, addedBackends
	switch {
	case c.routes != routesSplit:
		return true
	case backends.Value == backendsRemoved && c.canary != nil && c.available == 0:
		return true // The data plane may reject a Service without endpoints.
	case !isAdded && c.selectorsAt(c.canaryServices).Equal(never()):
		next = canarySelectors
	case !isAdded && c.route.Accepted:
		c.do(Effect{Kind: EffectSetWeight, Raise: true, Why: "the load balancer must know the canary before it gets traffic"})
		return c.await(WaitExposure, awaitsAcceptance)
	case c.canary != nil:
		return true
	case !isAdded || backends.Since == nil:
		return c.awaitDataPlane(awaitsAcceptance)
	}
	return c.awaitBalancer(next)
}

// raiseWeight brings the routes to the allowed weight and routing rules, once the canary can serve them.
func (c *converger) raiseWeight() bool {
	if c.routes != routesRaised {
		return true
	}
	r := c.route
	isCarried := r.carries(c.weight, c.rules)
	isUnready := func(b *Backend) bool { return !b.Beside && (!b.Exists || b.ReadyCanary == 0) }
	switch isExact := isCarried && !r.Loose; {
	case !r.Accepted:
		return c.awaitDataPlane(awaitsAcceptance)
	case r.exceeds(c.weight, c.rules):
	case isExact && r.isOutdated(c.record):
		c.do(Effect{Kind: EffectSetWeight, Weight: c.weight, Extras: c.rules, Why: whyFenced})
	case isExact:
		return true
	case c.available < c.minPods:
		return c.await(WaitPods, "")
	case c.canary.Stamp < c.record.TermSeq:
		return c.awaitCanaryToken() // resizeCanary does not fence an oversized canary.
	case slices.ContainsFunc(c.canaryServices, isUnready):
		return c.await(WaitEndpoints, "the canary's Services to have ready endpoints")
	case !isCarried && c.delay > 0 && c.canary.Size > c.maxPods:
		return false // The surplus pods go first, or they would get requests as they terminate.
	default:
		if !isCarried && !c.awaitBalancer(canaryBackends) {
			return false
		}
		c.do(Effect{Kind: EffectSetWeight, Weight: c.weight, Extras: c.rules, Size: c.minPods, Raise: true, Why: c.why})
	}
	return c.await(WaitExposure, awaitsAcceptance)
}

// awaitClosed waits until the data plane has processed the weight 0. One that does not confirm routes may still get
// endpoints, so its requests are diverted.
func (c *converger) awaitClosed() bool {
	if c.routes != routesClosed || c.route == nil {
		return true
	}
	if !c.route.Split && !slices.Contains(c.followed, routeWeights) {
		return true
	}
	if !c.awaitRoutes(awaitsNoTraffic) {
		c.writeServices(c.diverted, 0)
		return false
	}
	return !c.hasCome(c.followedAt(c.propagation.Weights)) || c.divertServices()
}

// restoreRoutes restores the routes. Behind a load balancer, the canary's weight first moves to the user's Services,
// because AWS deletes a target group that leaves a route without draining it.
func (c *converger) restoreRoutes() bool {
	r, isCleared := c.route, c.routes == routesCleared
	isDiverted := func(b *Backend) bool { return b.Exists && b.Revision != c.canaryRevision }
	switch {
	case r == nil, c.routes != routesRestored && !isCleared:
		return true
	case !r.Split && (!isCleared || r.HighestStamp == 0):
		return c.awaitRoutes(awaitsRouteAsItWas)
	case isCleared && (r.Rejected || !slices.ContainsFunc(c.canaryServices, isDiverted)):
	case c.delay == 0 || !r.exposes():
		if !c.awaitBalancer(routeWeights) {
			return false
		}
	case !c.isFresh:
		c.needLive = true
		return false
	default:
		if !c.awaitBalancer(routedSelectors) {
			return false
		}
		c.do(Effect{Kind: EffectSetWeight, Why: "the user's Services take over"})
		return c.await(WaitExposure, awaitsAcceptance)
	}
	c.do(Effect{Kind: EffectRestoreRoute, Why: c.why})
	return c.await(WaitExposure, awaitsRouteAsItWas)
}

// awaitRoutes waits until the data plane has processed the routes. It polls, because only live reads show
// that a data plane is gone.
func (c *converger) awaitRoutes(what string) bool {
	if c.route == nil || c.route.Processed {
		return true
	}
	if !c.isFresh && !c.since.IsZero() && c.now.Sub(c.since) >= shortWait {
		c.needLive = true
	}
	c.wake(c.now.Add(problemInterval))
	return c.awaitDataPlane(what)
}

// awaitDataPlane waits for an answer about the routes. It returns false.
func (c *converger) awaitDataPlane(what string) bool {
	if c.route.Unannounced {
		c.wake(c.now.Add(acceptInterval))
	}
	return c.awaitBecause(WaitExposure, what, c.route.Message)
}

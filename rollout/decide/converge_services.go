package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// writeServices moves Services toward their selectors, and reports whether the user's are there. If pods is positive,
// the writes give the canary more traffic, and require that it has that many.
func (c *converger) writeServices(list []selector, pods int32) bool {
	done := true
	for _, s := range list {
		switch b := s.service; {
		case !s.differs():
		case !s.isOfUser():
			c.writeOwnService(s)
		default:
			done = done && !b.Exists && b.Beside
			c.moveSelector(s, pods)
		}
	}
	return done
}

// writeOwnService writes a canary Service or the preview Service.
func (c *converger) writeOwnService(s selector) {
	e := Effect{Kind: EffectEnsureBackend, Name: s.service.Name, Revision: s.revision, Why: c.why}
	switch {
	case s.isPreview && s.isDeleted:
		e.Kind = EffectDeletePreview
	case s.isPreview:
		e.Kind = EffectShowPreview
	case s.isDeleted:
		e.Kind, e.Revision = EffectDeleteBackend, s.service.Revision
	case c.routes == routesClosed && !c.route.Processed && slices.Contains(c.diverted, s): // It may still get requests.
		if e.Revision = c.delayPin(s, s.revision); e.Revision == "" {
			return
		}
	}
	c.do(e)
}

// moveSelector moves one of the user's Services to its next position.
func (c *converger) moveSelector(s selector, pods int32) {
	switch b := s.service; {
	case !b.Exists && c.isComplete: // Only live reads show that it was recreated.
		c.wake(c.now.Add(servicePollInterval))
	case s.isBlocked:
	case s.revision == "":
		c.do(Effect{Kind: EffectUnpin, Name: b.Name, Revision: s.fits, Independent: s.isStranded, Why: c.why})
	default:
		e := Effect{Kind: EffectPin, Name: b.Name, Size: pods, Raise: pods > 0, TokenOnly: s.revision == b.Revision && !b.Outdated, Why: c.why}
		if c.delay > 0 {
			e.From = cmp.Or(b.Revision, both)
		}
		if e.Revision = c.delayPin(s, c.nextPin(b, s.revision)); e.Revision != "" {
			c.do(e)
		}
	}
}

// nextPin returns a Service's next position toward a revision, or "" while its EndpointSlices lag.
func (c *converger) nextPin(b *Backend, revision string) string {
	switch canary := c.canaryRevision; {
	case !c.switched, b.Apart, revision == both, revision == b.Revision:
	case b.Revision == both:
		if b.Seen != both && b.Seen != revision {
			return ""
		}
	case canary != "" && (revision == canary || b.Revision == canary):
		return both
	}
	return revision
}

// delayPin is like nextPin behind a load balancer. A Service gives up pods that serve only when their successors are in use.
func (c *converger) delayPin(s selector, revision string) string {
	b := s.service
	isLost := func(g *podGroup) bool { return g.Hash != revision && g.serves() && b.selects(g.Hash) }
	var at time.Time
	switch {
	case c.delay == 0, selectsAll(revision), !slices.ContainsFunc(c.groups, isLost):
	case s.isBypassed:
		at = c.followedAt(c.propagation.Weights)
	case b.Apart, b.MissesCanary:
	case c.isWithdrawn && c.passesCanary(b.Revision, revision):
		return "" // A former fallback serves until the canary is gone.
	case !selectsAll(b.Revision):
		return both
	default:
		at = c.servesAt(b, revision)
	}
	if c.hasCome(at) {
		return revision
	}
	c.selectorsMoveAt = latest(c.selectorsMoveAt, at)
	return ""
}

// passesCanary reports whether the canary would get requests while a Service moves from an earlier canary to other pods.
func (c *converger) passesCanary(from, to string) bool {
	if g := c.canary; !g.serves() || !g.ByWeir {
		return false
	}
	return from != c.canary.Hash && to != c.canary.Hash && c.isRunByWeir(from)
}

// awaitEndpoints waits until the EndpointSlices of the user's Services match their selectors, and no pin is delayed.
func (c *converger) awaitEndpoints() bool {
	if !c.awaitsEndpoints {
		return true
	}
	if c.version != "" {
		b := find(c.services, func(s selector) bool { return s.service.Exists && s.service.Seen != s.revision && s.isOfUser() }).service
		return b == nil || c.await(WaitPin, fmt.Sprintf("EndpointSlices of Service %s to list only %s", b.Name, c.version))
	}
	if b := find(c.userServices, func(b *Backend) bool { return b.Exists && b.Seen != b.Revision }); b != nil {
		return c.await(WaitPin, fmt.Sprintf("EndpointSlices of Service %s to show which version it selects", b.Name))
	}
	return c.selectorsMoveAt.IsZero() || c.skipsWaits || c.await(WaitPin, "the Services to move") // See explainDelayedPins.
}

func (s selector) isOfUser() bool { return !s.service.Canary && !s.isPreview }

// raiseSelectors gives the canary more traffic without a route.
func (c *converger) raiseSelectors() bool {
	switch {
	case len(c.raised) == 0:
		return true
	case c.available < max(c.minPods, 1) || c.canary.Pods > c.maxPods:
		return c.await(WaitPods, "") // Surplus pods would get more than the allowed share, and too few would be overloaded.
	}
	c.writeServices(c.raised, c.minPods)
	return c.await(WaitEndpoints, "the EndpointSlices of the Services to show the new version")
}

// divertServices points canary Services at the pods that stay, and waits for their endpoints.
func (c *converger) divertServices() bool {
	if slices.ContainsFunc(c.diverted, selector.differs) && !c.awaitBalancer(routeWeights) {
		return false
	}
	c.writeServices(c.diverted, 0)
	lags := func(s selector) bool { return s.differs() || s.service.Seen != s.revision }
	return !slices.ContainsFunc(c.diverted, lags) || c.await(WaitPin, "the canary's Services to select the stable version")
}

// releaseServices changes the final Services. It deletes those of the canary last, when no route leads to them.
func (c *converger) releaseServices() bool {
	if len(c.finalServices) == 0 {
		return true
	}
	if !c.awaitBalancer(routeWeights) {
		return false
	}
	c.writeServices(filter(c.finalServices, func(s selector) bool { return !s.isDeleted }), 0)
	wasRouted := func(s selector) bool { return s.isDeleted && !s.service.Beside }
	if slices.ContainsFunc(c.finalServices, wasRouted) && !c.awaitBalancer(routeBackends) {
		return false
	}
	c.writeServices(c.finalServices, 0)
	return c.awaitAs(c.wait)
}

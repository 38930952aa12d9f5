package decide

// Callers that bypass the routes normally stay with the stable version until the promotion. In an incident, they
// would fail throughout the last soak time. So once a release on a shortcut has the full weight, the user's Services
// select its pods too.

// maySelectCanary reports whether one of the user's Services may select the canary, although routes lead to it.
func (o *observation) maySelectCanary(b *Backend) bool {
	if !o.routed || !o.endsIncident() || o.fallback().isActive() {
		return false
	}

	if o.delay > 0 {
		return false // Such a load balancer would lose requests if a Service moved in one write.
	}

	return b.Exists && !b.Apart && !b.MissesCanary && !b.Outdated
}

// takeOtherCallers moves the user's Services to the canary, while a step with the full weight waits for its gates.
func (d *decider) takeOtherCallers() {
	if d.st.Release.VerifiedAt == nil {
		return
	}

	g := goal{minPods: d.desiredSize(), maxPods: d.desiredSize(), why: "callers that bypass the routes leave the stable version too"}
	for _, b := range filter(d.userServices, d.maySelectCanary) {
		if b.Revision != d.st.Canary.Revision {
			g.raised = append(g.raised, selector{service: b, revision: d.st.Canary.Revision})
		}
	}
	if len(g.raised) == 0 {
		return
	}

	gate := d.waiting
	d.ensure(g)
	d.waiting = gate // The step does not wait for this.
}

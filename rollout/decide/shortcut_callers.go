package decide

import "github.com/weir-dev/weir/apis/v1alpha1"

// Callers that bypass the routes normally stay with the stable version until the promotion. In an incident, they
// would fail throughout the last soak time. So once a release on a shortcut has the full weight, the user's Services
// select its pods too.

// mayTakeOtherCallers reports whether the release does that at its last step. A load balancer with a propagation
// delay would lose requests if a Service moved in one write.
func (o *observation) mayTakeOtherCallers() bool {
	hasShortcut := shortcutOf(&o.st.Release, o.in.Rollout.Spec.Analysis) != shortcutNone

	return hasShortcut && o.routed && o.delay == 0 && !o.rolls
}

// maySelectCanary reports whether one of the user's Services may select the canary now, although routes lead to it.
func (o *observation) maySelectCanary(b *Backend) bool {
	fitsCanary := b.Exists && !b.Apart && !b.MissesCanary && !b.Outdated
	if !fitsCanary || !o.mayTakeOtherCallers() || !o.stage.GoesUp() || o.fallback().isActive() {
		return false
	}

	// A write to the routes requires that the Services select the stable version.
	return AllowedWeight(o.st) == v1alpha1.FullWeight && o.isApplied() && !o.in.Route.Loose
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

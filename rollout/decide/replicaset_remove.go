package decide

import "slices"

// removePods removes the ReplicaSets that a goal leaves no use for, once nothing leads to them.
func (c *converger) removePods() bool {
	if len(c.unused) > 0 && !c.divertServices() {
		return false
	}
	before := len(c.effects)
	remove := func(g *podGroup) {
		if g.ByWeir {
			c.do(Effect{Kind: EffectDeleteCanary, Name: g.Name, Revision: g.Hash, Why: c.why})
		} else {
			c.do(Effect{Kind: EffectExpelSet, Name: g.Name, Revision: c.stableRevision, Why: c.why})
		}
	}
	for _, g := range c.leftovers {
		if !g.serves() || c.awaitTime(c.replacedAt()) {
			remove(g)
		}
	}
	for _, g := range c.unused {
		if c.deselect(g) && c.awaitBalancer(c.beforeRemoval(g)...) {
			remove(g)
		}
	}
	if len(c.unused) == 0 {
		return len(c.effects) == before
	}
	return !c.isPropagating && c.await(WaitRemoval, "the canary's ReplicaSet to be deleted")
}

// deselect moves the user's Services off a canary, and reports whether their EndpointSlices have followed.
func (c *converger) deselect(g *podGroup) bool {
	if !g.ByWeir || !g.serves() && !c.movesThroughBoth() {
		return true
	}
	return c.writeServices(c.widenedFrom(g), 0) && !slices.ContainsFunc(c.userServices, func(b *Backend) bool { return b.Seen == g.Hash && !b.PinnedByOther })
}

package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

// converge returns the next writes toward a goal. It knows no stage, cause or Freeze. Its order keeps requests from
// backends that cannot serve them: it adds, waits, shifts, waits and removes. Each step reports whether the next may run.
func converge(s serving, l limits, g *goal) convergence {
	c := converger{serving: s, limits: l, goal: g}
	c.from, c.selectorsMoveAt = s.now, s.pinsAt
	for _, step := range []func() bool{
		c.cutAndSelect, c.awaitEndpoints, c.splitRoutes, c.resizeCanary, c.raiseWeight, c.raiseSelectors,
		c.awaitClosed, c.removePods, c.restoreRoutes, c.releaseServices,
	} {
		if !step() {
			return c.convergence
		}
	}
	c.isReached = c.awaitBalancer(g.followed...)
	return c.convergence
}

// convergence is the result of converge.
type convergence struct {
	actions
	requeue
	isReached bool
	// isPropagating is true if it waits for the load balancer, and followsAt is the end of that wait if it is known.
	isPropagating bool
	followsAt     time.Time
	// selectorsMoveAt is the new value of objects.pinsAt.
	selectorsMoveAt time.Time
}

// converger holds the state of one call to converge.
type converger struct {
	serving
	limits
	*goal
	convergence
}

// effectResize stands for the writes with which a strategy gives the canary Size pods and a new token.
const effectResize EffectKind = "Resize"

// cutAndSelect makes the writes that wait for no other. A Service that cannot move does not keep routes from closing.
func (c *converger) cutAndSelect() bool {
	c.cutWeight()
	if c.ownsCanary() && c.canary.Stamp < c.canaryToken {
		c.awaitCanaryToken()
	}
	isCut := len(c.effects) == 0
	isSelected := c.writeServices(c.services, 0)
	if c.routes == routesClosed {
		isSelected = len(c.effects) == 0
	}
	return isCut && isSelected || c.awaitAs(cmp.Or(c.wait, c.waiting))
}

const whyFenced = "outdated writes must not reach it"

// resizeCanary scales the canary. With routes, it shrinks only after they are decreased and fenced, and the weight
// need not wait for that.
func (c *converger) resizeCanary() bool {
	g, r := c.canary, c.route
	if c.size == nil || g == nil && *c.size == 0 {
		return true
	}
	size, newest := *c.size, max(c.record.TermSeq, c.record.ReleaseSeq)
	if !c.routed {
		newest = max(newest, c.record.ExposureSeq)
	}
	switch {
	case g == nil, g.Size < size && g.Stamp >= c.record.TermSeq:
		c.do(Effect{Kind: effectResize, Size: size, Why: c.why})
		return c.await(WaitPods, "")
	case g.Size <= size && g.Stamp >= newest:
		return true
	case g.Size <= size:
		c.awaitCanaryToken()
		return g.Size == size
	case !c.routed:
	case r == nil || !r.Processed || r.exceeds(allowedBy(c.record)):
		return true
	case size == 0 && c.stableAvailable == 0 && c.workloadSize > 0:
		return true // These may be the only pods that serve.
	case r.isOutdated(c.record):
		c.do(Effect{Kind: EffectSetWeight, Weight: c.weight, Extras: c.rules, Why: whyFenced})
		return true
	}
	if c.awaitBalancer(c.beforeRemoval(g)...) {
		c.do(Effect{Kind: effectResize, Size: size, Why: "fewer pods are needed"})
	}
	return c.routed
}

// awaitCanaryToken fences the canary without changing its size. It returns false.
func (c *converger) awaitCanaryToken() bool {
	c.do(Effect{Kind: effectResize, Size: c.canary.Size, Why: whyFenced})
	return c.await(WaitExposure, c.byKind("the canary's ReplicaSet to be updated", "the StatefulSet to be updated"))
}

// awaitBalancer waits until the load balancer has followed the changes, one after the other.
func (c *converger) awaitBalancer(changes ...change) bool {
	for _, one := range changes {
		until, what := c.changeAt(one)
		isUnconfirmed := until.Equal(never())
		if one == routeWeights && isUnconfirmed && !c.awaitRoutes(awaitsAcceptance) {
			return false
		}
		if c.hasCome(until) || c.skipsWaits {
			continue
		}
		if c.isPropagating = true; isUnconfirmed {
			c.pollConfirmation(c.lacksUserService())
			return c.await(WaitEndpoints, "the data plane to "+what)
		}
		c.wake(until)
		c.followsAt, what = latest(c.followsAt, until), "the load balancer to "+what
		return c.awaitAs(Waiting{Reason: WaitPropagation, Message: what + ", until " + words.Clock(until), Summary: "Waiting for " + what, Until: until})
	}
	return true
}

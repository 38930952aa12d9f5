package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A load balancer may take the propagation delay to follow a route, or to use a new endpoint. It may drop
// a removed endpoint at once, or use it for just as long. So Weir adds, waits, shifts, waits and removes.
//
// Functions named ...At return when the load balancer is sure to have followed. Without a delay, the
// record is empty, and they return the zero time.

// never is the end of a delay that has not begun.
func never() time.Time { return time.Unix(1<<40, 0) }

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func (o *objects) hasCome(t time.Time) bool { return !o.now.Before(t) }

func (o *objects) followedAt(s v1alpha1.ObservedState) time.Time {
	switch {
	case s.Value == "":
		return time.Time{}
	case s.Since == nil:
		return never()
	default:
		return s.Since.Add(o.delay)
	}
}

// selectedAt is for one revision behind a Service.
func (o *objects) selectedAt(s v1alpha1.ObservedSelector, revision string) time.Time {
	switch {
	case s.Kept == revision:
		return time.Time{}
	case s.Value == revision || s.Value == both:
		return o.followedAt(s.ObservedState)
	default:
		return never()
	}
}

// selectorsAt is for all changes of the given Services.
func (o *objects) selectorsAt(services []*Backend) (at time.Time) {
	for _, b := range services {
		if b.Exists {
			at = latest(at, o.followedAt(selectorIn(&o.propagation, b.Name).ObservedState))
		}
	}
	return at
}

// allPodsAt is for all available pods of a revision, and firstPodAt for at least one.
func (o *objects) allPodsAt(revision string) time.Time {
	if pods := podsIn(&o.propagation, revision); pods.Since != nil {
		return pods.Since.Add(o.delay)
	}
	return time.Time{}
}

func (o *objects) firstPodAt(revision string) time.Time {
	if pods := podsIn(&o.propagation, revision); pods.Kept > 0 {
		return time.Time{}
	}
	return o.allPodsAt(revision)
}

// beforeAdoption returns what must precede Adopting, which no pause or Freeze stops. Without spec.traffic, the canary
// has only half of the requests until then, so its pods are awaited before.
func (o *observation) beforeAdoption() []change {
	if o.shielded || o.stateful {
		return nil
	}
	return []change{canaryPods}
}

// withBackends adds the restored routes to some changes, unless their canary Services stay.
func (o *observation) withBackends(changes ...change) []change {
	if slices.ContainsFunc(o.canaryServices, func(b *Backend) bool { return b.isRouted() && !o.keepsCanaryService(b) }) {
		return append(changes, routeBackends)
	}
	return changes
}

func (o *objects) countInUse(pods v1alpha1.ObservedPods) int32 {
	if pods.Since == nil || o.hasCome(pods.Since.Add(o.delay)) {
		return pods.Available
	}
	return pods.Kept
}

// inUse returns the available pods of a group that the load balancer has had time to use.
func (o *objects) inUse(g *podGroup) int32 {
	if o.delay == 0 {
		return g.Available
	}
	return min(g.Available, o.countInUse(podsIn(&o.propagation, g.Hash)))
}

// postponeDeadline keeps a wait for the load balancer from using up the progress deadline.
func (d *draft) postponeDeadline(until time.Time) {
	if deadline := d.st.Release.Deadline; deadline != nil && d.stage.GoesUp() && deadline.Time.Before(until.Add(d.timeout).Truncate(time.Microsecond)) {
		d.edit().Release.Deadline = micro(until.Add(d.timeout))
	}
}

// awaitExposed waits until users get the exposure of the step, so that its clock can start.
func (d *decider) awaitExposed() bool {
	if d.st.Release.VerifiedAt != nil {
		return true
	}
	g := goal{followed: []change{userSelectors}}
	if d.routed {
		g.followed = []change{routeWeights}
	} else if d.st.Record.DesiredWeight > 0 {
		g.followed = append(g.followed, canaryPods)
	}
	if d.in.Preview != nil { // Smoke tests may call the preview through the load balancer.
		g.followed = slices.Insert(g.followed, 0, firstCanaryPod)
	}
	return d.ensure(g)
}

// movesThroughBoth reports whether a selector selects both versions on its way from one to the other.
func (o *objects) movesThroughBoth() bool { return o.switched || o.delay > 0 }

func selectsAll(pin string) bool { return pin == "" || pin == both }

// explainDelayedPins names the load balancer as the reason why selectors do not move.
func (d *decider) explainDelayedPins() {
	switch reason := d.waiting.Reason; {
	case d.pinsAt.IsZero():
	case d.stage == v1alpha1.StageAdopting && d.followedAt(d.propagation.Weights).Equal(never()):
		d.ensure(goal{followed: []change{routeWeights}})
	case reason == WaitPin || reason == WaitEndpoints:
		d.ensure(goal{followed: []change{delayedSelectors}})
	case d.pinsAt.Equal(never()):
		d.isPropagating = true
		d.pollConfirmation(d.lacksUserService())
	default:
		d.isPropagating = !d.awaitTime(d.pinsAt)
	}
}

// commit records that the promotion can no longer be aborted.
func (d *draft) commit() {
	if d.st.Release.Reversible {
		d.edit().Release.Reversible = false
	}
}

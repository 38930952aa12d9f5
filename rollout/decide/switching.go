package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Without a route, the selector of a Service carries the weight. It has three positions: the
// stable version at weight 0, both versions up to 99 percent, and the canary at 100. It moves one
// position at a time, and moves on only when the EndpointSlices have followed. So some endpoints
// survive every change, and no proxy is ever left without any.
//
// pins moves selectors down and waits for no pod. ensureSwitched moves them up.

// both is the position between the two versions.
const both = v1alpha1.PinBoth

// allowedPin returns the highest position that the status allows for a Service.
func (o *observation) allowedPin(b *Backend) string {
	switch weight := AllowedWeight(o.st); {
	case weight == 0 || !o.stage.GoesUp() || b.Beside || o.fallback() == fallbackCanary:
		return o.base()
	case weight == v1alpha1.FullWeight:
		return o.st.Canary.Revision
	case b.Apart:
		return o.base() // An incompatible Service cannot select both revisions.
	default:
		return both
	}
}

// cappedPin returns the position of a Service, capped at allowedPin.
func (o *observation) cappedPin(b *Backend) string {
	allowed := o.allowedPin(b)
	// A Service that has lost its pin selects both versions already.
	stripped := b.Revision == "" && o.available > 0 && o.canary.Size <= o.desiredSize()
	switch {
	case o.staysOnCanary(b):
		return b.Revision
	case allowed == b.Revision || allowed == o.base():
		return allowed
	case !b.Apart && (stripped || b.isPinnedTo(o.st.Canary.Revision)):
		return both
	default:
		return o.base()
	}
}

// staysOnCanary reports whether a Service goes on selecting the canary of an interrupted step.
func (o *observation) staysOnCanary(b *Backend) bool {
	return o.defersDecrease() && o.fallback() != fallbackCanary && b.isPinnedTo(o.st.Canary.Revision)
}

// mustRestoreFirst reports whether an interrupted step has to resume before it has all its pods. Until it does,
// a canary that a Service selects may not be scaled up.
func (o *observation) mustRestoreFirst() bool {
	return o.switched && slices.ContainsFunc(o.userServices, o.staysOnCanary) && o.canary.Size < o.desiredSize()
}

// isUnfenced reports whether a write from an older status or process could still move a Service.
func (o *observation) isUnfenced(b *Backend) bool {
	return !b.Beside && b.Stamp < max(o.st.Record.ExposureSeq, o.st.Record.TermSeq)
}

// isSwitched reports whether the EndpointSlices of all Services show the allowed position.
func (o *observation) isSwitched() bool {
	return !slices.ContainsFunc(o.userServices, func(b *Backend) bool {
		allowed := o.allowedPin(b)
		return allowed != o.base() && (b.Revision != allowed || b.Seen != allowed)
	})
}

// needsSwitch reports whether only ensureSwitched can bring a Service to the allowed position.
func (o *observation) needsSwitch() bool {
	return slices.ContainsFunc(o.userServices, func(b *Backend) bool { return o.cappedPin(b) != o.allowedPin(b) })
}

// ensureSwitched moves the Services up to the allowed position, and reports whether they are there.
func (d *decider) ensureSwitched() bool {
	if d.isSwitched() {
		return true
	}
	if !d.ensureSize(routesKept) {
		return !d.isPropagating && d.awaitPods()
	}
	g := goal{minPods: d.desiredSize(), maxPods: d.desiredSize(), why: d.stepText()}
	for _, b := range d.userServices {
		if allowed := d.allowedPin(b); allowed != d.base() {
			g.raised = append(g.raised, selector{service: b, revision: allowed, isBlocked: b.Revision == both && b.ReadyCanary == 0 && d.in.Fresh})
		}
	}
	return d.ensure(g)
}

// widenedFrom returns the selectors that move Services off pods that are to be removed.
func (s serving) widenedFrom(g *podGroup) (list []selector) {
	for _, b := range s.userServices {
		switch {
		case b.Revision != g.Hash, b.PinnedByOther:
		case s.movesThroughBoth():
			list = append(list, selector{service: b, revision: both})
		case b.Apart:
			list = append(list, selector{service: b, fits: s.stableRevision})
		default:
			list = append(list, selector{service: b})
		}
	}
	return list
}

// switchedWeight returns the canary's highest share behind any Service, given its share of the pods.
func (o *observation) switchedWeight(ofPods int32) int32 {
	weight := int32(0)
	for _, b := range filter(o.userServices, (*Backend).isRouted) {
		switch {
		case selectsAll(b.Revision):
			weight = ofPods
		case b.Revision == o.st.Canary.Revision:
			return v1alpha1.FullWeight
		}
	}
	return weight
}

func (o *observation) switchedText() string {
	n, size := o.in.Target.Replicas, o.desiredSize()
	switch weight, preview := AllowedWeight(o.st), o.st.Traffic.PreviewService; {
	case weight == v1alpha1.FullWeight:
		return "100% of the traffic (keeping " + words.Count(n, "old pod") + " for a rollback)"
	case weight > 0 && slices.ContainsFunc(o.userServices, func(b *Backend) bool { return !b.Beside && !b.Apart }):
		return fmt.Sprintf("%d of %d pods", size, size+n)
	case preview != "" && size > 0:
		return "0% of the traffic (the new version answers at " + preview + ")"
	default:
		return "0% of the traffic"
	}
}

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
// ensurePinned moves selectors down and waits for no pod. ensureSwitched moves them up.

// both is the position between the two versions.
const both = v1alpha1.PinBoth

// allowedPin returns the highest position that the status allows for a Service.
func (d *decider) allowedPin(b *Backend) string {
	switch weight := AllowedWeight(d.st); {
	case weight == 0 || !d.stage.GoesUp() || b.Beside || d.fallback() == fallbackCanary:
		return d.base()
	case weight == v1alpha1.FullWeight:
		return d.st.Canary.Revision
	case b.Apart:
		return d.base() // An incompatible Service cannot select both revisions.
	default:
		return both
	}
}

// cappedPin returns the position of a Service, capped at allowedPin.
func (d *decider) cappedPin(b *Backend) string {
	allowed := d.allowedPin(b)
	// A Service that has lost its pin selects both versions already.
	stripped := b.Revision == "" && d.available > 0 && d.canary.Size <= d.desiredSize()
	switch {
	case d.staysOnCanary(b):
		return b.Revision
	case allowed == b.Revision || allowed == d.base():
		return allowed
	case !b.Apart && (stripped || b.Revision == both || b.Revision == d.st.Canary.Revision):
		return both
	default:
		return d.base()
	}
}

// staysOnCanary reports whether a Service goes on selecting the canary of an interrupted step.
func (d *decider) staysOnCanary(b *Backend) bool {
	return d.defersDecrease() && d.fallback() != fallbackCanary && (b.Revision == both || b.Revision == d.st.Canary.Revision)
}

// mustRestoreFirst reports whether an interrupted step has to resume before it has all its pods. Until it does,
// a canary that a Service selects may not be scaled up.
func (d *decider) mustRestoreFirst() bool {
	return d.switched && slices.ContainsFunc(d.userServices, func(b Backend) bool { return d.staysOnCanary(&b) }) &&
		d.canary.Size < d.desiredSize()
}

// isUnfenced reports whether a write from an older status or process could still move a Service.
func (d *decider) isUnfenced(b *Backend) bool {
	return !b.Beside && b.Stamp < max(d.st.Record.ExposureSeq, d.st.Record.TermSeq)
}

// nextPin returns a Service's next position toward a revision, or "" while its EndpointSlices lag.
func (d *decider) nextPin(b *Backend, revision string) string {
	switch canary := d.st.Canary.Revision; {
	case b.Apart || revision == both || revision == b.Revision:
		return revision
	case b.Revision == both && b.Seen != both && b.Seen != revision:
		return ""
	case b.Revision != both && canary != "" && (revision == canary || b.Revision == canary):
		return both
	default:
		return revision
	}
}

// isSwitched reports whether the EndpointSlices of all Services show the allowed position.
func (d *decider) isSwitched() bool {
	return !slices.ContainsFunc(d.userServices, func(b Backend) bool {
		allowed := d.allowedPin(&b)
		return allowed != d.base() && (b.Revision != allowed || b.Seen != allowed)
	})
}

// needsSwitch reports whether only ensureSwitched can bring a Service to the allowed position.
func (d *decider) needsSwitch() bool {
	return slices.ContainsFunc(d.userServices, func(b Backend) bool { return d.cappedPin(&b) != d.allowedPin(&b) })
}

// ensureSwitched moves the Services up to the allowed position, and reports whether they are there.
func (d *decider) ensureSwitched() bool {
	if d.isSwitched() {
		return true
	}
	// Surplus pods would get more than the allowed share, and too few would be overloaded.
	size := d.desiredSize()
	if !d.ensureSize() || size == 0 || d.available < size || d.canary.Pods > size {
		return !d.isPropagating && d.awaitPods()
	}
	for i := range d.userServices {
		b := &d.userServices[i]
		if allowed := d.allowedPin(b); allowed != d.base() && allowed != b.Revision && (b.Revision != both || b.ReadyCanary > 0 || !d.in.Fresh) {
			d.pin(b, Effect{Revision: allowed, Size: size, Raise: true, Why: d.stepText()})
		}
	}
	return d.await(WaitEndpoints, "the EndpointSlices of the Services to show the new version")
}

// ensureDeselected moves Services off pods that are to be removed, and reports whether that is done.
func (d *decider) ensureDeselected(s *podGroup) bool {
	done := true
	for i := range d.userServices {
		b := &d.userServices[i]
		if b.Revision == s.Hash {
			d.pin(b, Effect{Revision: both, Why: "the pods that it selects are about to go"})
		}
		done = done && b.Revision != s.Hash && b.Seen != s.Hash
	}
	return done
}

// switchedWeight returns the canary's highest share behind any Service, given its share of the pods.
func (d *decider) switchedWeight(ofPods int32) int32 {
	weight := int32(0)
	for i := range d.userServices {
		switch b := &d.userServices[i]; {
		case !b.Exists || b.Beside:
		case b.Revision == "" || b.Revision == both:
			weight = ofPods
		case b.Revision == d.st.Canary.Revision:
			return v1alpha1.FullWeight
		}
	}
	return weight
}

func (d *decider) switchedText() string {
	n, size := d.in.Target.Replicas, d.desiredSize()
	switch weight, preview := AllowedWeight(d.st), d.st.Traffic.PreviewService; {
	case weight == v1alpha1.FullWeight:
		return "100% of the traffic (keeping " + words.Count(n, "old pod") + " for a rollback)"
	case weight > 0 && slices.ContainsFunc(d.userServices, func(b Backend) bool { return !b.Beside && !b.Apart }):
		return fmt.Sprintf("%d of %d pods", size, size+n)
	case preview != "" && size > 0:
		return "0% of the traffic (the new version answers at " + preview + ")"
	default:
		return "0% of the traffic"
	}
}

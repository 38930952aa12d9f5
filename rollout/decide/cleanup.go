package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ensureClear cleans up after a release, and reports whether that is done. The order (traffic, pods,
// routes, Services) ensures that no request goes to a missing backend.
func (d *decider) ensureClear() bool {
	r := d.in.Route
	routes := r != nil && (r.Split || r.HighestStamp > 0)
	if !routes && !d.needsCleanup && !d.hasServices() {
		return true
	}
	if !d.in.Fresh {
		return d.awaitLiveRead()
	}
	if !d.ensureUnexposed() || r != nil && r.Split && !d.awaitProcessed(awaitsNoTraffic) {
		return false
	}
	return d.strategy.discard(discardAllCanaries) && d.clearRoutes() && d.strategy.discard(discardHandover)
}

// ensureUnexposed takes the traffic from a canary that has no release, and reports whether the routes give it none.
func (d *decider) ensureUnexposed() bool {
	if r := d.in.Route; r == nil || !r.Split || !r.exposes() {
		return true
	}
	if !d.in.Fresh {
		return d.awaitLiveRead()
	}
	d.do(Effect{Kind: EffectSetWeight, Weight: 0, Why: "no release is under way"})
	return d.await(WaitExposure, awaitsNoTraffic)
}

const (
	awaitsNoTraffic    = "the data plane to stop sending traffic to the canary"
	awaitsRouteAsItWas = "the data plane to accept the restored routes"
)

// hasServices reports whether any Service still needs cleanup.
func (d *decider) hasServices() bool {
	for i := range d.in.Backends {
		b := &d.in.Backends[i]
		if b.PinnedByOther || d.keepsCanaryService(b) && b.Revision == d.keptRevision(b) {
			continue
		}
		if b.Exists && (b.Canary || b.Revision != "" && b.Revision != d.restingPin(b)) {
			return true
		}
	}
	return d.in.Preview != nil && d.in.Preview.Revision != "" && !d.staysClosed(d.in.Preview)
}

// awaitProcessed is like awaitRoutes. Without confirmations, it also waits for the canary Services to be
// repointed, once the load balancer should have left them.
func (d *decider) awaitProcessed(what string) bool {
	if !d.awaitRoutes(what) {
		d.divertCanaryServices()
		return false
	}
	return what != awaitsNoTraffic || !d.awaitKnownTime(d.followedAt(d.propagation.Weights)) || d.ensureKeptServices()
}

// awaitRoutes waits until the data plane has processed the routes. It polls, because only live reads show
// that a data plane is gone.
func (d *decider) awaitRoutes(what string) bool {
	r := d.in.Route
	if r == nil || r.Processed {
		return true
	}
	if since := d.waitsSince(); !d.in.Fresh && !since.IsZero() && d.in.Now.Sub(since) >= shortWait {
		d.needLive = true
	}
	if r.Unannounced {
		d.wake(d.in.Now.Add(acceptInterval))
	}
	d.wake(d.in.Now.Add(problemInterval))
	return d.awaitBecause(WaitExposure, what, r.Message)
}

// clearRoutes restores the routes, then restores the user's Services and deletes the canary Services.
func (d *decider) clearRoutes() bool {
	if r := d.in.Route; r != nil && (r.Split || r.HighestStamp > 0) {
		isDiverted := slices.ContainsFunc(d.canaryServices, func(b Backend) bool { return b.Exists && b.Revision != d.st.Canary.Revision })
		if isDiverted && !d.awaitWeights() {
			return false
		}
		d.do(Effect{Kind: EffectRestoreRoute, Why: "its release is over"})
		return d.await(WaitExposure, awaitsRouteAsItWas)
	}
	if !d.hasServices() {
		// Until the data plane drops the canary's weight, the next release's pods would inherit it.
		return d.stage != v1alpha1.StageRollingBack || d.awaitProcessed(awaitsRouteAsItWas) && d.awaitWeights()
	}
	if !d.awaitProcessed(awaitsRouteAsItWas) || !d.awaitWeights() {
		return false
	}
	d.ensureRestingPins()
	d.unpinPreview()
	d.ensureKeptServices()
	for i := range d.canaryServices {
		if b := &d.canaryServices[i]; b.Exists && !d.keepsCanaryService(b) {
			if !d.awaitBackendsRemoved() {
				return false
			}
			d.do(Effect{Kind: EffectDeleteBackend, Name: b.Name, Revision: b.Revision, Why: "its release is over"})
		}
	}
	return d.await(WaitRemoval, "the Services to be restored")
}

// The preview Service is not a route backend, so it does not count as exposure. During a release it
// selects only the canary, even before there are pods. A rollback points it at stable before the pods
// are removed. Between releases it selects all of the workload's pods, so it also works without Weir.

// ensurePreview maintains the preview Service between releases, and reports whether it is current. The
// name is recorded before the create, so that the Service can be found after the spec changes.
func (d *decider) ensurePreview() bool { return d.ensurePreviewOf("") }

// ensurePreviewOf is like ensurePreview, but a Service that it creates selects the given revision.
func (d *decider) ensurePreviewOf(revision string) bool {
	want, v := d.in.Rollout.Spec.PreviewServiceName(), d.in.Preview
	if v != nil && v.Exists && v.Name != want {
		d.do(Effect{Kind: EffectDeletePreview, Name: v.Name, Why: "the spec does not ask for it any more"})
		return d.await(WaitRemoval, "the former preview Service to be deleted")
	}
	if d.st.Traffic.PreviewService != want {
		d.edit().Traffic.PreviewService = want
	}
	if want == "" || v != nil && v.Name == want && v.Exists {
		return true
	}
	d.do(Effect{Kind: EffectShowPreview, Name: want, Revision: revision, Why: "the spec asks for a preview"})
	return d.await(WaitPin, "the preview Service to be created")
}

// unpinPreview makes the preview Service select all of the workload's pods.
func (d *decider) unpinPreview() {
	if v := d.in.Preview; v != nil && v.Revision != "" && !d.staysClosed(v) {
		d.do(Effect{Kind: EffectShowPreview, Name: v.Name, Why: "no release is under way"})
	}
}

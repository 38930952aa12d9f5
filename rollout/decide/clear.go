package decide

import "github.com/weir-dev/weir/rollout/words"

// ensureClear takes away what a release leaves behind, in such an order that no
// request meets a backend that is not there: traffic, pods, routes, Services. It
// is true when nothing is left.
func (d *decider) ensureClear() bool {
	r := d.in.Route
	routes := r != nil && (r.Split || r.HighestStamp > 0)
	if !routes && !d.needsCleanup && !d.hasServices() {
		return true
	}
	if !d.in.Fresh {
		return d.awaitLiveRead()
	}
	if r != nil && r.Split {
		if r.exposes() {
			d.do(Effect{Kind: EffectSetWeight, Weight: 0, Why: "no release is under way"})
			return d.await(WaitExposure, awaitsNoTraffic)
		}
		if !d.awaitProcessed(awaitsNoTraffic) {
			return false
		}
	}
	return d.strategy.discard(discardAllCanaries) && d.clearRoutes() && d.strategy.discard(discardHandover)
}

// What the data plane is waited for.
const (
	awaitsNoTraffic    = "the data plane to stop sending traffic to the canary"
	awaitsRouteAsItWas = "the data plane to accept the restored routes"
)

// hasServices reports whether a Service is not as it was before the release.
func (d *decider) hasServices() bool {
	for i := range d.in.Backends {
		b := &d.in.Backends[i]
		if d.keepsTwin(b) && b.Revision == d.twinRevision(b) {
			continue
		}
		if b.Exists && (b.Canary || b.Revision != "" && b.Revision != d.home(b)) {
			return true
		}
	}
	return d.in.Preview != nil && d.in.Preview.Revision != ""
}

// awaitProcessed waits until the data plane has taken note of the routes as they
// are, for what that is to bring. One that is gone never will, which
// only live reads show, and no event. Where that is only assumed, traffic has left the canary
// when its Services select other pods.
func (d *decider) awaitProcessed(what string) bool {
	r := d.in.Route
	if r == nil || r.Processed {
		return what != awaitsNoTraffic || d.ensureKeptTwins()
	}
	if since := d.waitsSince(); !d.in.Fresh && !since.IsZero() && d.in.Now.Sub(since) >= shortWait {
		d.needLive = true
	}
	if r.Unannounced {
		d.wake(d.in.Now.Add(acceptInterval))
	}
	d.wake(d.in.Now.Add(problemInterval))
	return d.await(WaitExposure, what+words.Because(r.Message))
}

// clearRoutes gives the routes back as the user wrote them, then the user's
// Services, and deletes the canary's.
func (d *decider) clearRoutes() bool {
	if r := d.in.Route; r != nil && (r.Split || r.HighestStamp > 0) {
		d.do(Effect{Kind: EffectRestoreRoute, Why: "its release is over"})
		return d.await(WaitExposure, awaitsRouteAsItWas)
	}
	if !d.hasServices() {
		return true
	}
	if !d.awaitProcessed(awaitsRouteAsItWas) {
		return false
	}
	d.ensureHome()
	d.widenPreview()
	d.ensureKeptTwins()
	for i := range d.twins {
		if b := &d.twins[i]; b.Exists && !d.keepsTwin(b) {
			d.do(Effect{Kind: EffectDeleteBackend, Name: b.Name, Revision: b.Revision, Why: "its release is over"})
		}
	}
	return d.await(WaitRemoval, "the Services to be restored")
}

// The preview Service shows the new version to those who ask for it by name. It is
// no backend of a route, so nothing of it is exposure: what counts is that it shows
// what people take it for. As long as a release is under way it selects the canary
// alone, from before there is a pod, and so never answers with the stable version;
// before the canary's pods are taken away it turns to stable; and at rest it
// selects whatever the workload runs, so that it works without Weir, too. The
// promotion adopts the pods that it selects, and widens it after that.

// ensurePreview sees that at rest the preview Service is there, under the name that
// the spec has now. Its name is recorded before it is made, so that it can be found
// when the spec has another. It is true when nothing is left to do.
func (d *decider) ensurePreview() bool {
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
	d.do(Effect{Kind: EffectShowPreview, Name: want, Why: "the spec asks for a preview"})
	return d.await(WaitPin, "the preview Service to be created")
}

// widenPreview makes the preview Service select whatever the workload runs.
func (d *decider) widenPreview() {
	if v := d.in.Preview; v != nil && v.Revision != "" {
		d.do(Effect{Kind: EffectShowPreview, Name: v.Name, Why: "no release is under way"})
	}
}

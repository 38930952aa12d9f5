package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ensureClear cleans up after a release, and reports whether that is done as far as it can be.
func (d *decider) ensureClear() bool {
	if !d.in.Route.isMarked() && !d.needsCleanup && !d.hasServices() {
		return true
	}
	if !d.in.Fresh {
		return d.awaitLiveRead()
	}
	if !d.awaitTakeover() || !d.ensure(d.closedGoal(whyOver)) {
		return false
	}
	if d.lastServer() != nil {
		return d.strategy.discard(discardHandover) && d.ensure(goal{followed: []change{routeWeights}})
	}
	return d.clear()
}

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
	return d.openPreview() != nil
}

const whyOver = "its release is over"

// closedGoal returns the goal that the routes send the canary nothing.
func (o *observation) closedGoal(why string) goal {
	g := goal{routes: routesClosed, diverted: o.keptServices(), wait: Waiting{Reason: WaitExposure, Message: awaitsNoTraffic}, why: why}
	if r := o.in.Route; r != nil && !r.Processed {
		g.diverted = o.divertedServices()
	}
	return g
}

// clear removes all that a release has left behind closed routes, and reports whether that is done.
func (d *decider) clear() bool {
	return d.strategy.discard(discardAllCanaries) && d.ensure(d.clearedGoal()) && d.strategy.discard(discardHandover)
}

// clearedGoal returns the goal that no canary is left, and that the routes and Services are as between releases.
func (d *decider) clearedGoal() goal {
	g := goal{diverted: d.keptServices(), unused: d.canaries(), wait: Waiting{Reason: WaitRemoval, Message: "the Services to be restored"}, why: whyOver}
	if d.hasServices() {
		deleted := selectEach(d.canaryServices, func(b *Backend) bool { return b.Exists && !d.keepsCanaryService(b) }, selector{isDeleted: true})
		g.finalServices = slices.Concat(d.restingPins(), d.openPreview(), g.diverted, deleted)
	}
	// Until the data plane drops the canary's weight, the next release's pods would inherit it.
	if d.in.Route.isMarked() || d.hasServices() || d.stage == v1alpha1.StageRollingBack {
		g.routes, g.followed = routesCleared, []change{routeWeights}
	}
	return g
}

// canaries returns the pods that Weir runs beside the workload. Those of this release come first, or they would get
// the requests of the others.
func (o *observation) canaries() (list []*podGroup) {
	list = filter(o.groups, func(g *podGroup) bool { return g.ByWeir && g != o.canary })
	if o.ownsCanary() && !o.stateful {
		return slices.Insert(list, 0, o.canary)
	}
	return list
}

// The preview Service is not a route backend, so it does not count as exposure. During a release it
// selects only the canary, even before there are pods. A rollback points it at stable before the pods
// are removed. Between releases it selects all of the workload's pods, so it also works without Weir.

// ensurePreview maintains the preview Service between releases, and reports whether it is current. A new one selects
// the given revision. Its name is recorded first, so that it can be found after the spec changes.
func (d *decider) ensurePreview(revision string) bool {
	want, v := d.in.Rollout.Spec.PreviewServiceName(), d.in.Preview
	if v != nil && v.Exists && v.Name != want {
		d.ensure(goal{services: []selector{{service: v, isPreview: true, isDeleted: true}}, why: "the spec does not ask for it any more"})
		return d.await(WaitRemoval, "the former preview Service to be deleted")
	}
	if d.st.Traffic.PreviewService != want {
		d.edit().Traffic.PreviewService = want
	}
	if want == "" || v != nil && v.Name == want && v.Exists {
		return true
	}
	d.ensure(goal{services: []selector{previewOf(&Backend{Name: want}, revision)}, why: "the spec asks for a preview"})
	return d.await(WaitPin, "the preview Service to be created")
}

// openPreview returns the selector with which the preview Service selects all of the workload's pods, if it needs one.
func (o *observation) openPreview() []selector {
	if v := o.in.Preview; v != nil && v.Revision != "" && !o.staysClosed(v) {
		return []selector{previewOf(v, "")}
	}
	return nil
}

func previewOf(b *Backend, revision string) selector {
	return selector{service: b, isPreview: true, revision: revision}
}

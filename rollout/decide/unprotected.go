package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Access lists the canary and preview Services that a mesh guards less than the user's Services.
type Access struct {
	// Unprotected are those that bypass a policy. Each also has a Problem.
	Unprotected []string
	// Mislabeled are those that name another waypoint than their original.
	Mislabeled []string
	// LastExposed is the latest time at which the routes may have given the canary weight.
	LastExposed time.Time
}

// minCloseDelay is the least time for proxies to follow a weight of 0.
const minCloseDelay = 5 * time.Second

// protectServices keeps callers from bypassing a policy through Weir's Services. A weight of 0 is not
// enough, because they can call such a Service by name. It selects no pod until the problem is solved,
// and the stages then restore it. All other effects come first.
func (d *decider) protectServices() {
	if len(d.effects) > 0 || d.needLive || d.deleting || d.mayBelongToOther() {
		return
	}
	protect := func(b *Backend) {
		s := selector{service: b, isPreview: !b.Canary, revision: b.Revision, isStale: true}
		isOpen := b.Exists && d.isUnprotected(b) && b.Revision != PendingRevision
		if isOpen && d.waiting.Reason == WaitProblem && (!b.Canary || d.awaitCanaryUnused()) {
			s.revision = PendingRevision
			d.ensure(goal{services: []selector{s}, why: "it bypasses a policy, so it must select no pod"})
		} else if b.Exists && slices.Contains(d.in.Access.Mislabeled, b.Name) {
			d.ensure(goal{services: []selector{s}, why: "it needs the waypoint of the user's Service"})
		}
	}
	if v := d.in.Preview; v != nil {
		protect(v)
		if v.Revision == PendingRevision && len(d.in.Problems) == 0 && d.stage == v1alpha1.StageAborted && d.keepsPods() {
			d.ensure(goal{services: d.previewOffCanary(), why: whyOver}) // No cleanup restores it while failed pods are kept.
		}
	}
	for _, b := range d.canaryServices {
		protect(b)
	}
}

func (o *observation) isUnprotected(b *Backend) bool {
	return slices.Contains(o.in.Access.Unprotected, b.Name)
}

// staysClosed reports whether a Service selects no pod, and would bypass a policy if it did.
func (o *observation) staysClosed(b *Backend) bool {
	return b.Revision == PendingRevision && o.isUnprotected(b)
}

// awaitCanaryUnused reports whether the data plane has had time to stop routing to the canary Services.
// If not, it asks for another reconcile.
func (d *draft) awaitCanaryUnused() bool {
	if r := d.in.Route; r != nil && (r.exposes() || !r.Processed) {
		d.wake(d.in.Now.Add(minCloseDelay))
		return false
	}
	return d.awaitTime(d.in.Access.LastExposed.Add(max(minCloseDelay, d.delay)))
}

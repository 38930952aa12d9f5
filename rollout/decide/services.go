package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// During a release with spec.traffic, all of the user's Services are pinned to stable, so that unrouted
// callers do not reach the canary. A Service is incompatible if a push has given it ports or labels that
// only the new revision has. It is pinned to stable with any provider, while the template is held.

// Poll intervals for a deleted Service, with and without a canary. The caches miss its recreation.
const (
	servicePollInterval     = 500 * time.Millisecond
	idleServicePollInterval = 5 * time.Second
)

// base returns the revision that serves the traffic that the canary does not get.
func (o *observation) base() string {
	s := o.replacement
	if s == nil && o.stage.GoesUp() && !o.stable.wantsPods() {
		s = o.sole // It has no available pod, but a fix cannot start until the Services are pinned.
	}
	if !o.fallback().isActive() && s != nil {
		return s.Hash // The workload has moved to another revision by itself.
	}
	return cmp.Or(o.st.Record.StandIn, o.st.Stable.Revision)
}

func (o *observation) baseText() string {
	if !o.fallback().isActive() {
		return "the stable version"
	}
	return o.name(o.st.Record.StandIn)
}

// needsPin reports whether a Service must be pinned to base. A pinned Service follows base until the
// release ends, or it could be left on terminating pods. Nothing is pinned to a fallback without pods.
func (o *observation) needsPin(b *Backend) bool {
	if o.isPinUseless(b) || o.fallback().isActive() && !o.fallbackGroup().isUp() {
		return false
	}
	was := b.Revision != "" && (o.stage.GoesUp() || o.stage == v1alpha1.StageRollingBack)
	return b.Apart || o.pinsAll || was
}

// pins returns the selectors that keep the user's Services on base, or within the limits if they carry the weight.
func (o *observation) pins() (list []selector) {
	base := o.base()
	for _, b := range filter(o.userServices, o.needsPin) {
		s, isUnfenced := selector{service: b, revision: base}, false
		if o.switched && b.Exists {
			s.revision, isUnfenced = o.cappedPin(b), o.isUnfenced(b)
		}
		if b.Revision == o.st.Canary.Revision && o.maySelectCanary(b) {
			s.revision = b.Revision
		}
		isFence := isUnfenced && s.revision == b.Revision
		s.isStale, s.isBlocked = b.Outdated || isUnfenced, s.revision == base && !isFence && !o.mayPinToBase(b)
		list = append(list, s)
	}
	return list
}

// mayPinToBase reports whether base is the fallback, or the workload runs nothing else.
func (o *observation) mayPinToBase(b *Backend) bool {
	switch base := o.base(); {
	case b.Mixed, base == "":
		return false
	case o.fallback().isActive(), o.active == 0, o.runsOnly(base):
		return true
	case o.stage != v1alpha1.StageRollingBack, o.stableAvailable == 0 && o.replacement == nil:
		return false
	}
	// Always move away from a rolled-back revision, even while the workload rolls out a third one.
	return b.isPinnedTo(o.st.Canary.Revision) || o.isRunByWeir(b.Revision)
}

// runsOnly reports whether all pods that the workload wants have a hash.
func (o *objects) runsOnly(hash string) bool { return o.sole != nil && o.sole.Hash == hash }

const whyPinned = "its callers get only what the release allows"

// ensurePinned pins the user's Services. A lost pin blocks the gates but does not reset the clock: a tool that
// removes pins every minute would stall the step.
func (d *decider) ensurePinned() { d.ensure(goal{services: d.pins(), why: whyPinned}) }

// lacksUserService reports whether one of the user's Services is missing from the input.
func (o *objects) lacksUserService() bool {
	return slices.ContainsFunc(o.userServices, func(b *Backend) bool { return !b.Exists })
}

// isRunByWeir reports whether Weir controls the pods of a revision.
func (o *objects) isRunByWeir(revision string) bool {
	return slices.ContainsFunc(o.groups, func(s *podGroup) bool { return s.ByWeir && s.Hash == revision })
}

// pinnedGoal returns the goal that the user's Services and their EndpointSlices are pinned.
func (o *observation) pinnedGoal() goal {
	g := goal{services: o.pins(), awaitsEndpoints: true, why: whyPinned}
	if !o.switched && !slices.ContainsFunc(o.userServices, o.maySelectCanary) {
		g.version = o.baseText()
	}
	switch b := find(o.userServices, (*Backend).isMissing); {
	case b != nil && o.in.Fresh:
		g.wait = Waiting{
			Reason: WaitPin, Message: fmt.Sprintf("the deleted Service %s to be recreated", b.Name),
			Remedy: "Create the Service again, or remove what refers to it",
		}
	case o.in.Target.Replicas == 0:
		g.wait = Waiting{Reason: WaitScaledToZero, Message: "the workload to be scaled up from zero"}
	default:
		g.wait = Waiting{Reason: WaitPin, Message: "the Services to select only " + o.baseText()}
	}
	return g
}

// restingPin returns the revision to pin a Service to when no canary needs isolating, or "" for no pin.
func (d *decider) restingPin(b *Backend) string {
	switch {
	case d.stage != v1alpha1.StageAdopting:
	case !b.Apart && d.needsPin(b) && !d.hasReplacedPods():
		return d.successor()
	case d.in.Target.Replicas == 0 && d.mostAvailable() == "": // No pod serves, and a pin would block the adoption.
	case b.Apart && !d.runsAlone():
		return cmp.Or(d.successor(), d.mostAvailable(), b.Revision)
	}
	switch stable := d.st.Stable.Revision; {
	case !d.isHolding(), b.Mixed:
	case b.Apart, (d.isWaiting() || d.runsCanary()) && d.needsPin(b):
		return stable
	case d.stage == v1alpha1.StageIdle && b.Revision == stable:
		return stable
	}
	return ""
}

// isHolding reports whether a new template is held while only stable runs.
func (o *observation) isHolding() bool {
	t, stable := &o.in.Target, o.st.Stable.Revision
	return o.stage != v1alpha1.StageAdopting && o.isManaged() && o.held &&
		t.Revision != stable && o.runsOnly(stable)
}

// isWaiting reports whether a release cannot start. The caches then miss changes to unmarked Services.
func (d *decider) isWaiting() bool {
	return d.stage == v1alpha1.StageIdle && (d.isPaused() || d.next.Revision != "")
}

// runsAlone reports whether, after a handover, only pods of the workload's template are available.
func (o *observation) runsAlone() bool {
	if !o.handedOver || o.sole == nil || o.sole.Revision != o.in.Target.Revision {
		return false
	}
	return !slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g != o.sole && g.isUp() })
}

// mostAvailable returns the revision with the most available pods, or "". The canary wins a tie.
func (o *observation) mostAvailable() string {
	best, available := "", int32(0)
	// After a bypass, the canary serves only until the workload has a pod.
	if o.available > 0 && (o.bypass == nil || o.busiest == nil && o.in.Target.Replicas > 0) {
		best, available = o.canary.Hash, o.available
	}
	if s := o.busiest; s.orEmpty().Available > available {
		return s.Hash
	}
	return best
}

// restingPins returns the selectors that move each of the user's Services to its restingPin.
func (d *decider) restingPins() (list []selector) {
	for _, b := range d.userServices {
		if b.Exists && !b.PinnedByOther {
			s := selector{service: b, revision: d.restingPin(b), isStale: b.Outdated}
			if b.Apart {
				s.fits, s.isBypassed = d.remaining(), d.stage == v1alpha1.StageAdopting && d.in.Route.exposes()
			}
			list = append(list, s)
		}
	}
	return list
}

// mayBelongToOther reports whether the workload and its Services may belong to another Rollout.
func (o *observation) mayBelongToOther() bool {
	return o.unmanaged || slices.ContainsFunc(o.in.Problems, func(p Problem) bool { return p.Field == "spec.workloadRef.name" })
}

// keepServicesOnStable keeps the user's Services on stable while a template waits, and reports whether they are.
func (d *decider) keepServicesOnStable() bool {
	if d.mayBelongToOther() {
		return true
	}
	if !d.strategy.hold(holdWhileWaiting) {
		return false
	}
	if !d.isHolding() || d.lastServer() != nil {
		return true
	}
	gone := d.lacksUserService()
	if gone {
		d.wake(d.in.Now.Add(idleServicePollInterval))
	}
	if (gone || d.isWaiting()) && !d.ensureLive() { // The caches miss a Service that was just edited or created.
		return false
	}
	return d.ensure(goal{services: d.restingPins(), why: "a template waits"}) || d.await(WaitPin, "the Services to select only the stable version")
}

// rememberPorts records the target ports of the user's Services while they are known to fit stable.
// After a push has changed a Service, the status is the only source of its old ports.
func (d *draft) rememberPorts() {
	stable, ports := d.st.Stable.Revision, &d.st.Traffic.Ports
	begins := d.st.Release.Number != d.old.Release.Number
	if stable != d.old.Stable.Revision {
		*ports = nil
	}
	alone := d.stage == v1alpha1.StageIdle && stable != "" && d.in.Target.Revision == stable
	begins = begins && d.stage.GoesUp() && !slices.ContainsFunc(d.userServices, func(b *Backend) bool { return b.Apart })
	if !d.in.Fresh || !alone && !begins {
		return
	}
	*ports = nil
	for _, b := range d.userServices {
		for _, port := range b.Ports {
			*ports = append(*ports, b.Name+":"+port)
		}
	}
	*ports = (*ports)[:min(len(*ports), maxPorts)]
}

// remaining returns the revision that an unpinned Service must fit: the workload's template, or stable
// if a deleted Rollout leaves the workload there.
func (o *observation) remaining() string {
	t, stable, policy := &o.in.Target, o.st.Stable.Revision, o.deletionPolicy()
	if !o.deleting || !o.held || !o.runsOnly(stable) {
		return t.Revision
	}
	if o.nextRollout() != "" {
		return t.Revision // Unpinning forgets what users wrote, and the next Rollout may promote that version.
	}
	// Keep in sync with applyDeletionPolicy.
	if o.pausedByOthers || policy == v1alpha1.DeletionKeepPaused || o.hasFailed() && policy != v1alpha1.DeletionRelease {
		return stable
	}
	return t.Revision
}

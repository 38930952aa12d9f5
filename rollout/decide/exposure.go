package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// AllowedWeight returns the canary weight that a status allows, in parts per 10,000.
func AllowedWeight(status *v1alpha1.RolloutStatus) int32 {
	weight, _ := allowedBy(&status.Record)
	return weight
}

// allowedBy returns the weight and the ID of the routing rules that a record allows.
func allowedBy(r *v1alpha1.Record) (weight int32, rules string) {
	if r.Lowered {
		return 0, ""
	}
	return r.DesiredWeight, r.DesiredExtras
}

func (o *observation) allowed() (weight int32, rules string) { return allowedBy(&o.st.Record) }

// lacksCanaryService reports whether a routed Service has no canary Service.
func (o *objects) lacksCanaryService() bool {
	return slices.ContainsFunc(o.canaryServices, (*Backend).isMissing)
}

// isApplied reports whether the exposure is exactly what the status allows. Until the step is verified,
// it also requires accepted routes with session affinity or, without routes, available pods. After that,
// only a different exposure or a rejection interrupts the step.
func (o *observation) isApplied() bool {
	r, c, verified := o.in.Route, o.canary, o.st.Release.VerifiedAt != nil
	weight, rules := o.allowed()
	switch {
	case o.st.Record.Lowered:
		return false
	case o.switched && !verified && !o.isSwitched():
		return false
	case !o.routed:
		size := o.desiredSize()
		return size == 0 || c.hasToken(o.st.Record.ExposureSeq) && (verified || c.Size == size && c.Available >= size)
	case !r.carries(weight, rules):
		return false
	case weight == 0 && rules == "":
		return !r.hasStaleToken(&o.st.Record) && (r.Processed || verified)
	default:
		return r.Stamp >= o.st.Record.ExposureSeq && !r.Rejected && (r.Accepted && !r.Loose || verified)
	}
}

// expose brings the canary to its size and then to its weight, with at most one increase.
func (d *decider) expose() {
	if d.mustRestoreFirst() && !d.restore() {
		return
	}
	if !d.ensureSize(d.routesForPods()) || d.st.Record.Lowered && !d.restore() {
		return
	}
	switch {
	case d.routed && d.in.Route.Rejected:
		d.awaitRejection()
	case d.routed:
		d.ensure(goal{routes: routesRaised, minPods: d.needed(d.allowed()), maxPods: d.desiredSize(), why: d.stepText()})
	case d.available < d.desiredSize():
		d.awaitPods()
	case d.switched:
		d.ensureSwitched()
	}
}

// ensureSize scales the canary, and reports whether the caller may go on to set the weight.
func (d *decider) ensureSize(routes routeState) bool {
	return d.ensure(goal{routes: routes, size: new(d.desiredSize()), why: d.stepText()})
}

// routesForPods returns what the routes must be before the canary gets its pods.
func (o *observation) routesForPods() routeState {
	hasOwnShare := o.in.Route.exposes() && !o.fallback().isActive()
	switch {
	case o.delay == 0, !o.routed, o.isRejected(), o.hasTooFewReplicas(), o.lacksCanaryService():
		return routesKept
	case o.stableAvailable == 0 && (o.available == 0 || hasOwnShare):
		return routesKept // In an outage, pods come first.
	default:
		return routesSplit
	}
}

// ensureCanaryFenced fences the canary against older processes, and reports whether that is done.
func (d *decider) ensureCanaryFenced() bool {
	return d.ensure(goal{canaryToken: d.st.Record.TermSeq})
}

// ensurePods scales the canary, and reports whether all required pods are available.
func (d *decider) ensurePods() bool {
	size, has := d.desiredSize(), d.canary.orEmpty().Size
	required := d.requiredSize()
	if has < required || has > size {
		d.expose()
	}
	if has < required || d.available < required {
		return (d.canary != nil || !d.isPropagating) && d.awaitPods()
	}
	if d.st.Release.VerifiedAt != nil {
		d.stopDeadline()
	}
	return true
}

func (d *decider) awaitPods() bool {
	d.ensureDeadline()
	switch obstacle := d.obstacle(); {
	case obstacle != "" && d.canary.Injected.Container != "":
		return d.awaitInjector()
	case obstacle != "" && d.in.Now.Before(d.roomExpected()):
		d.wake(d.roomExpected())
		return d.awaitAs(Waiting{Reason: WaitPods, Message: "old pods to terminate and leave room", Until: d.roomExpected()})
	case obstacle != "" && d.canary.Blocker != nil:
		return d.awaitAs(*d.canary.Blocker)
	case obstacle != "":
		return d.await(WaitObstacle, obstacle)
	case d.canary.orEmpty().MayBeSlow:
		return d.awaitBecause(WaitPods, "canary pods to be available", d.canary.Stuck)
	case d.canary.orEmpty().Stuck != "":
		return d.awaitAs(Waiting{
			Reason: WaitStuck, Message: "canary pods to be available: " + d.canary.Stuck,
			Summary: d.title(d.st.Canary.Revision) + " cannot start", Cause: d.canary.Stuck,
		})
	default:
		return d.await(WaitPods, fmt.Sprintf("canary pods to be available, %d of %d so far", d.available, d.desiredSize()))
	}
}

// awaitPreview waits until the preview Service has a ready canary endpoint.
func (d *decider) awaitPreview() bool {
	if v := d.in.Preview; v == nil || v.ReadyCanary > 0 || d.desiredSize() == 0 {
		return true
	}
	return d.await(WaitEndpoints, "the preview Service to have ready endpoints")
}

// restore allows the exposure again once the canary's pods are back, and reports whether it did.
func (d *decider) restore() bool {
	if d.st.Exposure.Rejection != "" {
		return d.awaitRejection()
	}
	if d.hasTooFewReplicas() {
		return d.await(WaitScaledToZero, d.scaleUpText())
	}
	if d.awaitsStart() {
		return d.await(WaitPods, "pods of the stable version to start")
	}
	if d.isShielded() {
		if d.st.Record.Asleep && d.stableAvailable > 0 {
			d.edit().Record.Asleep = false // A later loss of the stable pods is an outage.
		}
		return d.awaitGate(d.ban())
	}
	if d.available < d.needed(d.st.Record.DesiredWeight, d.st.Record.DesiredExtras) && !d.mustRestoreFirst() {
		return d.awaitPods()
	}
	st := d.edit()
	st.Record.Lowered, st.Record.Asleep, st.Record.Early = false, false, false
	// Drop a decrease that the guard has repeated because its first write failed.
	d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.Kind == EffectSetWeight })
	d.ensureCapped()
	st.Record.ExposureSeq = st.Record.Seq
	d.ensureDeadline()
	kind, why := EventNormal, "The canary can serve again, so the step restarts"
	switch {
	case st.Release.Command.Action == v1alpha1.ActionPromote && d.harm() == nil:
		why = "The canary serves again, because it is being promoted"
	case d.harm() == nil:
	case d.shielded:
		why = "The canary gets its traffic back although it looks harmful, because stable" + d.shortageText()
	case d.isSkewed():
		why = "The canary serves despite version skew, because stable" + d.shortageText()
	default:
		kind, why = EventWarning, "The release stays held because the canary looks harmful, but any pods that it has serve again"
	}
	d.event(kind, "ExposureRestored", "RaiseExposure", why)
	return true
}

// needed returns the number of available pods that a weight and routing rules require.
func (o *observation) needed(weight int32, rules string) int32 {
	if !o.routed {
		return o.desiredSize() // A fixed pod count does not grow with the workload.
	}
	n := o.in.Target.Replicas
	need := sizeFor(weight, n, true)
	if s := o.step(); rules != "" && rules == s.rules.ID() {
		need = max(need, s.rulesSize(n))
	}
	return need
}

// restoreSessions restores session affinity rules that were removed from a route.
func (d *decider) restoreSessions() {
	if d.ensureFenced() {
		d.expose()
	}
	if d.available >= d.desiredSize() {
		d.await(WaitExposure, "the session rules to be restored in the routes")
	}
}

// ensureFenced fences the canary and the routes against older processes, and reports whether that is done.
func (d *decider) ensureFenced() bool {
	fenced := d.ensureCanaryFenced()
	if r := d.in.Route; r.isSplit() {
		fenced = d.ensure(goal{routeToken: d.st.Record.TermSeq, why: "a new process has taken over"}) && fenced
	}
	return fenced || d.await(WaitExposure, "the new controller process to take over the release")
}

// obstacle returns the cluster fault that keeps canary pods from running, or "".
func (o *observation) obstacle() string {
	switch c := o.canary; {
	case c == nil || c.Available >= o.requiredSize():
		return ""
	case c.LacksRoom && c.Stuck != "" && o.hasReplacedPods():
		return "" // Room comes only if the pods that have some become available.
	case c.Obstacle == "" && c.Faltering && o.isStableWorse():
		return "pods to be ready again; most stable pods are down too, so the new version is not at fault"
	default:
		return c.Obstacle
	}
}

// hasSurplus reports whether the canary has more pods than it should.
func (o *observation) hasSurplus() bool { return o.canary.orEmpty().Size > o.desiredSize() }

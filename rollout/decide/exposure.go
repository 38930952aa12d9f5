package decide

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// AllowedWeight returns the canary weight that a status allows, in parts per 10,000.
func AllowedWeight(status *v1alpha1.RolloutStatus) int32 {
	if status.Record.Lowered {
		return 0
	}
	return status.Record.DesiredWeight
}

// allowed returns the weight and the ID of the routing rules that the status allows.
func (d *decider) allowed() (weight int32, rules string) {
	if d.st.Record.Lowered {
		return 0, ""
	}
	return d.st.Record.DesiredWeight, d.st.Record.DesiredExtras
}

// ceiling is like allowed, but returns what the routes may keep.
func (d *decider) ceiling() (weight int32, rules string) {
	if d.defersDecrease() {
		return d.st.Record.DesiredWeight, d.st.Record.DesiredExtras
	}
	return d.allowed()
}

// defersDecrease reports whether an interrupted step keeps the traffic that it still has, because the canary
// has the only available pods by now.
func (d *decider) defersDecrease() bool {
	return d.st.Record.Lowered && d.stage.GoesUp() && d.available > 0 && d.stableAvailable == 0 && d.isOnlyServer() && !d.hasTooFewReplicas() &&
		!d.isRejected() && !d.lacksCanaryService()
}

// lacksCanaryService reports whether a routed Service has no canary Service.
func (d *decider) lacksCanaryService() bool {
	return slices.ContainsFunc(d.canaryServices, func(b Backend) bool { return !b.Exists && !b.Beside })
}

// isApplied reports whether the exposure is exactly what the status allows. Until the step is verified,
// it also requires accepted routes with session affinity or, without routes, available pods. After that,
// only a different exposure or a rejection interrupts the step.
func (d *decider) isApplied() bool {
	r, c, verified := d.in.Route, d.canary, d.st.Release.VerifiedAt != nil
	weight, rules := d.allowed()
	switch {
	case d.st.Record.Lowered:
		return false
	case d.switched && !verified && !d.isSwitched():
		return false
	case !d.routed:
		size := d.desiredSize()
		return size == 0 || c != nil && c.Token >= d.st.Record.ExposureSeq && (verified || c.Size == size && c.Available >= size)
	case !r.carries(weight, rules):
		return false
	case weight == 0 && rules == "":
		return !d.hasStaleRouteToken() && (r.Processed || verified)
	default:
		return r.Stamp >= d.st.Record.ExposureSeq && !r.Rejected && (r.Accepted && !r.Loose || verified)
	}
}

// carries reports whether every rule has exactly the given weight and routing rules.
func (r *Route) carries(weight int32, rules string) bool {
	return r != nil && r.Weight == weight && r.LowestWeight == weight &&
		!r.Stray && r.Extras == rules && (rules == "" || r.Whole)
}

// hasStaleRouteToken reports whether the routes' token predates the last change of exposure in this release.
func (d *decider) hasStaleRouteToken() bool {
	r := &d.st.Record
	return r.ExposureSeq > r.ReleaseSeq && d.in.Route.Stamp < r.ExposureSeq
}

// isOutdated reports whether a write from an older status or process could still change the routes.
func (d *decider) isOutdated() bool {
	r := d.in.Route
	return d.hasStaleRouteToken() || r.Split && r.Stamp < max(d.st.Record.TermSeq, d.st.Record.ExposureSeq)
}

// expose brings the canary to its size and then to its weight, with at most one increase.
func (d *decider) expose() {
	if d.mustRestoreFirst() && !d.restore() {
		return
	}
	if !d.ensureSplit() || !d.ensureSize() || d.st.Record.Lowered && !d.restore() {
		return
	}
	switch {
	case d.routed:
		d.applyWeight()
	case d.available < d.desiredSize():
		d.awaitPods()
	case d.switched:
		d.ensureSwitched()
	}
}

// ensureSize scales the canary, and reports whether the caller may go on to set the weight.
func (d *decider) ensureSize() bool {
	size, c, rec := d.desiredSize(), d.canary, &d.st.Record
	newest := max(rec.TermSeq, rec.ReleaseSeq)
	if !d.routed {
		newest = max(newest, rec.ExposureSeq)
	}
	switch {
	case c == nil && size == 0:
		return true
	case c == nil, c.Size < size && c.Token >= rec.TermSeq:
		d.strategy.size(size, d.stepText())
		return d.awaitPods()
	case c.Size > size:
		d.shrink(size)
		return d.routed
	case c.Token < newest:
		d.fenceCanary()
		return c.Size == size
	default:
		return true
	}
}

// isCanaryUnfenced reports whether a write from an older process could still change the canary.
func (d *decider) isCanaryUnfenced() bool {
	c := d.canary
	return c != nil && c.ByWeir && c.Token < d.st.Record.TermSeq
}

// ensureCanaryFenced fences the canary against older processes, and reports whether that is done.
func (d *decider) ensureCanaryFenced() bool {
	if d.isCanaryUnfenced() {
		d.fenceCanary()
		return false
	}
	return true
}

// writeCanaryToken updates the canary's fencing token without changing its size.
func (d *decider) writeCanaryToken(why string) { d.strategy.size(d.canary.Size, why) }

func (d *decider) fenceCanary() {
	d.writeCanaryToken("outdated writes must not reach it")
	d.await(WaitExposure, d.byKind("the canary's ReplicaSet", "the StatefulSet")+" to be updated")
}

// shrink scales the canary down. With routes, it first waits until they are decreased and fenced.
func (d *decider) shrink(size int32) {
	if r := d.in.Route; d.routed {
		if weight, rules := d.allowed(); r == nil || !r.Processed || r.exceeds(weight, rules) || size == 0 && d.stableAvailable == 0 && d.in.Target.Replicas > 0 {
			return // While stable is down, these may be the only pods that serve.
		}
		if d.isOutdated() {
			d.fenceRoutes("outdated writes must not reach the routes")
			return
		}
	}
	if d.awaitUnused(d.canary) {
		d.strategy.size(size, "fewer pods are needed")
	}
}

// fenceRoutes caps the routes at the allowed exposure and updates their fencing token.
func (d *decider) fenceRoutes(why string) {
	weight, rules := d.ceiling()
	d.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: rules, Why: why})
}

// ensurePods scales the canary, and reports whether all required pods are available.
func (d *decider) ensurePods() bool {
	size, has := d.desiredSize(), int32(0)
	if d.canary != nil {
		has = d.canary.Size
	}
	required := d.requiredSize()
	if has < required || has > size {
		d.expose()
	}
	if has < required || d.available < required {
		return (d.canary != nil || !d.isPropagating) && d.awaitPods()
	}
	if d.st.Release.VerifiedAt != nil && d.st.Release.Deadline != nil {
		d.edit().Release.Deadline = nil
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
	case d.canary != nil && d.canary.MayBeSlow:
		return d.awaitBecause(WaitPods, "canary pods to be available", d.canary.Stuck)
	case d.canary != nil && d.canary.Stuck != "":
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
		return d.awaitGate(d.harm())
	}
	if d.available < d.needed(d.st.Record.DesiredWeight, d.st.Record.DesiredExtras) && !d.mustRestoreFirst() {
		return d.awaitPods()
	}
	st := d.edit()
	st.Record.Lowered, st.Record.Asleep = false, false
	// Drop a decrease that the guard has repeated because its first write failed.
	d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.Kind == EffectSetWeight })
	if weight, rules := d.allowed(); d.in.Route.exceeds(weight, rules) {
		d.fenceRoutes("the route carries more than is allowed")
	}
	st.Record.ExposureSeq = st.Record.Seq
	d.ensureDeadline()
	kind, why := EventNormal, "The canary can serve again, so the step restarts"
	switch {
	case d.harm() == nil:
	case d.shielded:
		why = "The canary gets its traffic back although it looks harmful, because stable has no available pod"
	case d.isSkewed():
		why = "The canary serves despite version skew, because stable has no available pod"
	default:
		kind, why = EventWarning, "The release stays held because the canary looks harmful, but any pods that it has serve again"
	}
	d.event(kind, "ExposureRestored", "RaiseExposure", why)
	return true
}

// needed returns the number of available pods that a weight and routing rules require.
func (d *decider) needed(weight int32, rules string) int32 {
	if !d.routed {
		return d.desiredSize() // A fixed pod count does not grow with the workload.
	}
	n := d.in.Target.Replicas
	need := sizeFor(weight, n, true)
	if s := d.step(); rules != "" && rules == s.rules.ID() {
		need = max(need, s.rulesSize(n))
	}
	return need
}

// acceptInterval is how often to poll a data plane that sends no event when it accepts a route.
const acceptInterval = time.Second

// awaitAccepted waits for routes that are not accepted yet. It returns false.
func (d *decider) awaitAccepted() bool {
	if d.in.Route.Unannounced {
		d.wake(d.in.Now.Add(acceptInterval))
	}
	return d.awaitBecause(WaitExposure, "the data plane to accept the routes", d.in.Route.Message)
}

// applyWeight brings the routes to the allowed weight and routing rules.
func (d *decider) applyWeight() {
	r := d.in.Route
	weight, rules := d.allowed()
	exact := r.carries(weight, rules) && !r.Loose
	ready := true
	for i := range d.canaryServices {
		ready = ready && (d.canaryServices[i].Beside || d.canaryServices[i].Exists && d.canaryServices[i].ReadyCanary > 0)
	}
	switch {
	case r.Rejected:
		d.awaitRejection()
	case !r.Accepted:
		d.awaitAccepted()
	case r.exceeds(weight, rules):
		d.await(WaitExposure, "the data plane to accept the routes")
	case exact && d.isOutdated():
		d.fenceRoutes("outdated writes must not reach the routes")
		d.await(WaitExposure, "the data plane to accept the routes")
	case exact:
	case d.available < d.needed(weight, rules):
		d.awaitPods()
	case d.canary.Token < d.st.Record.TermSeq:
		d.fenceCanary() // ensureSize does not fence an oversized canary.
	case !ready:
		d.await(WaitEndpoints, "the canary's Services to have ready endpoints")
	default:
		if !r.carries(weight, rules) && !d.awaitCanaryInUse() {
			return
		}
		d.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: rules, Size: d.needed(weight, rules), Raise: true, Why: d.stepText()})
		d.await(WaitExposure, "the data plane to accept the routes")
	}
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
	fenced := true
	if d.isCanaryUnfenced() {
		d.writeCanaryToken("a new process has taken over")
		fenced = false
	}
	if r := d.in.Route; r != nil && r.Split && r.Stamp < d.st.Record.TermSeq {
		d.fenceRoutes("a new process has taken over")
		fenced = false
	}
	return fenced || d.await(WaitExposure, "the new controller process to take over the release")
}

// obstacle returns the cluster fault that keeps canary pods from running, or "".
func (d *decider) obstacle() string {
	switch c := d.canary; {
	case c == nil || c.Available >= d.requiredSize():
		return ""
	case c.LacksRoom && c.Stuck != "" && d.hasReplacedPods():
		return "" // Room comes only if the pods that have some become available.
	case c.Obstacle == "" && c.Faltering && d.isStableWorse():
		return "pods to be ready again; most stable pods are down too, so the new version is not at fault"
	default:
		return c.Obstacle
	}
}

package decide

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// AllowedWeight is the weight that the canary may have by a Rollout's record, in parts
// per 10,000.
func AllowedWeight(status *v1alpha1.RolloutStatus) int32 {
	if status.Record.Lowered {
		return 0
	}
	return status.Record.DesiredWeight
}

// allowed is the weight that the canary may have now, and the name of the extras beside it.
func (d *decider) allowed() (weight int32, extras string) {
	if d.st.Record.Lowered {
		return 0, ""
	}
	return d.st.Record.DesiredWeight, d.st.Record.DesiredExtras
}

// isInForce reports whether the exposure is exactly what is allowed. Before the
// clock of the step runs it must also be accepted by the data plane, or without
// routes the pods must be there. Later neither a new generation of the route
// that keeps the weight, nor rules for sessions that are gone, nor missing pods
// interrupt it, but a rejection does.
func (d *decider) isInForce() bool {
	r, c, verified := d.in.Route, d.canary, d.st.Release.VerifiedAt != nil
	weight, extras := d.allowed()
	switch {
	case d.st.Record.Lowered:
		return false
	case d.switched && !verified && !d.isSwitched():
		return false
	case !d.routed:
		size := d.desiredSize()
		return size == 0 || c != nil && c.Stamp >= d.st.Record.ExposureSeq && (verified || c.Size == size && c.Available >= size)
	case !r.carries(weight, extras):
		return false
	case weight == 0 && extras == "":
		return !d.isUnsealed() && (r.Processed || verified)
	default:
		return r.Stamp >= d.st.Record.ExposureSeq && !r.Rejected && (r.Accepted && !r.Loose || verified)
	}
}

// carries reports whether every rule sends the canary exactly a weight and extras.
func (r *Route) carries(weight int32, extras string) bool {
	return r != nil && r.Weight == weight && r.LowestWeight == weight &&
		!r.Stray && r.Extras == extras && (extras == "" || r.Whole)
}

// isUnsealed reports whether a write of an older record may still raise the routes: the
// exposure was changed since the release began, and they were not stamped since.
func (d *decider) isUnsealed() bool {
	r := &d.st.Record
	return r.ExposureSeq > r.ReleaseSeq && d.in.Route.Stamp < r.ExposureSeq
}

// isOutdated reports whether a write of an older record or of an older process could
// still reach the routes.
func (d *decider) isOutdated() bool {
	r := d.in.Route
	return d.isUnsealed() || r.Split && r.Stamp < max(d.st.Record.TermSeq, d.st.Record.ExposureSeq)
}

// expose brings the canary to its size and then to its weight, one raise at
// most, and says what it waits for.
func (d *decider) expose() {
	if !d.ensureSize() || d.st.Record.Lowered && !d.restore() {
		return
	}
	switch {
	case d.routed:
		d.weigh()
	case d.available < d.desiredSize():
		d.awaitPods()
	case d.switched:
		d.ensureSwitched()
	}
}

// ensureSize brings the canary's set to its size. It is true when it has that size.
func (d *decider) ensureSize() bool {
	size, c, rec := d.desiredSize(), d.canary, &d.st.Record
	newest := max(rec.TermSeq, rec.ReleaseSeq)
	if !d.routed {
		newest = max(newest, rec.ExposureSeq)
	}
	switch {
	case c == nil && size == 0:
		return true
	case c == nil, c.Size < size && c.Stamp >= rec.TermSeq:
		d.strategy.size(size, d.stepText())
		return d.awaitPods()
	case c.Size > size:
		d.shrink(size)
		return d.routed
	case c.Stamp < newest:
		d.sealCanary()
		return c.Size == size
	default:
		return true
	}
}

// writeCanaryToken updates the canary's fencing token without changing its size.
func (d *decider) writeCanaryToken(why string) { d.strategy.size(d.canary.Size, why) }

// sealCanary keeps older writes from the canary's set.
func (d *decider) sealCanary() {
	d.writeCanaryToken("outdated writes must not reach it")
	d.await(WaitExposure, "the canary's ReplicaSet to be updated")
}

// shrink takes pods of the canary away: without routes always, else when the data plane sends
// the canary no more than is allowed, and no older write can make it send more.
func (d *decider) shrink(size int32) {
	if r := d.in.Route; d.routed {
		if weight, extras := d.allowed(); r == nil || !r.Processed || r.exceeds(weight, extras) || size == 0 && d.stableAvailable == 0 && d.in.Target.Replicas > 0 {
			return // While stable has no pod these may be all that serves.
		}
		if d.isOutdated() {
			d.stampRoutes("outdated writes must not reach the routes")
			return
		}
	}
	d.strategy.size(size, "fewer pods are needed")
}

// stampRoutes leaves the routes what is allowed, and keeps older writes from them.
func (d *decider) stampRoutes(why string) {
	weight, extras := d.allowed()
	d.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: extras, Why: why})
}

// ensurePods brings the canary to exactly its pods. It is true when they are available.
func (d *decider) ensurePods() bool {
	size, has := d.desiredSize(), int32(0)
	if d.canary != nil {
		has = d.canary.Size
	}
	if has != size {
		d.expose()
	}
	if has < size || d.available < size {
		return d.awaitPods()
	}
	if d.st.Release.VerifiedAt != nil && d.st.Release.Deadline != nil {
		d.edit().Release.Deadline = nil
	}
	return true
}

// awaitPods waits for pods of the canary.
func (d *decider) awaitPods() bool {
	d.ensureDeadline()
	switch obstacle := d.obstacle(); {
	case obstacle != "":
		return d.await(WaitObstacle, obstacle)
	case d.canary != nil && d.canary.Stuck != "":
		return d.await(WaitStuck, "canary pods to be available: "+d.canary.Stuck)
	default:
		return d.await(WaitPods, fmt.Sprintf("canary pods to be available, %d of %d so far", d.available, d.desiredSize()))
	}
}

// awaitPreview waits for an endpoint of the preview Service, once the canary
// has its pods: only then has a step something to show.
func (d *decider) awaitPreview() bool {
	if v := d.in.Preview; v == nil || v.ReadyCanary > 0 || d.desiredSize() == 0 {
		return true
	}
	return d.await(WaitEndpoints, "the preview Service to have ready endpoints")
}

// restore ends a lowering when the pods are back. It is true when it has ended.
func (d *decider) restore() bool {
	if d.st.Exposure.Rejection != "" {
		return d.awaitRejection()
	}
	if d.in.Target.Replicas == 0 {
		return d.await(WaitScaledToZero, "the workload to be scaled up from zero")
	}
	if d.awaitsStart() {
		d.wake(d.st.Release.StableDownSince.Add(downFor))
		return d.await(WaitPods, "pods of the stable version to start")
	}
	if d.available < d.needed(d.st.Record.DesiredWeight, d.st.Record.DesiredExtras) {
		return d.awaitPods()
	}
	st := d.edit()
	st.Record.Lowered, st.Record.Asleep = false, false
	// The guard may have asked for the lowering again, if its first write did not land.
	d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.Kind == EffectSetWeight })
	if weight, extras := d.allowed(); d.in.Route.exceeds(weight, extras) {
		d.stampRoutes("the route carries more than is allowed")
	}
	st.Record.ExposureSeq = st.Record.Seq
	d.ensureDeadline()
	d.event(EventNormal, "ExposureRestored", "RaiseExposure", "The canary has pods again, so the step restarts")
	return true
}

// needed is the number of available pods that a weight and extras need.
func (d *decider) needed(weight int32, extras string) int32 {
	if !d.routed {
		return d.desiredSize() // A step that names a number of pods has no more, however large the workload has grown.
	}
	n := d.in.Target.Replicas
	need := sizeFor(weight, n, true)
	if s := d.step(); extras != "" && extras == s.extras.ID() {
		need = max(need, s.extrasSize(n))
	}
	return need
}

// acceptInterval is how often a data plane is asked that does not tell by itself what
// it has accepted.
const acceptInterval = time.Second

// weigh brings the routes to the weight and the extras that are allowed.
func (d *decider) weigh() {
	r := d.in.Route
	weight, extras := d.allowed()
	exact := r.carries(weight, extras) && !r.Loose
	ready := true
	for i := range d.twins {
		ready = ready && (d.twins[i].Beside || d.twins[i].Exists && d.twins[i].ReadyCanary > 0)
	}
	switch {
	case r.Rejected:
		d.awaitRejection()
	case !r.Accepted:
		if r.Unannounced {
			d.wake(d.in.Now.Add(acceptInterval))
		}
		d.await(WaitExposure, "the data plane to accept the routes"+words.Because(r.Message))
	case r.exceeds(weight, extras):
		d.await(WaitExposure, "the data plane to accept the routes")
	case exact && d.isOutdated():
		d.stampRoutes("outdated writes must not reach the routes")
		d.await(WaitExposure, "the data plane to accept the routes")
	case exact:
	case d.available < d.needed(weight, extras):
		d.awaitPods()
	case d.canary.Stamp < d.st.Record.TermSeq:
		d.sealCanary() // One that is too large may have to stay so.
	case !ready:
		d.await(WaitEndpoints, "the canary's Services to have ready endpoints")
	default:
		d.do(Effect{Kind: EffectSetWeight, Weight: weight, Extras: extras, Size: d.needed(weight, extras), Raise: true, Why: d.stepText()})
		d.await(WaitExposure, "the data plane to accept the routes")
	}
}

// restoreSessions puts back the session rules that somebody has removed from a route.
func (d *decider) restoreSessions() {
	if d.ensureSealed() {
		d.expose()
	}
	if d.available >= d.desiredSize() {
		d.await(WaitExposure, "the session rules to be restored in the routes")
	}
}

// ensureSealed stamps the objects of the release that no write of this process has
// touched yet, so that no write of an older process can reach them once the
// release goes on. It is true when all are stamped.
func (d *decider) ensureSealed() bool {
	sealed := true
	if c := d.canary; c != nil && c.ByWeir && c.Stamp < d.st.Record.TermSeq {
		d.writeCanaryToken("a new process has taken over")
		sealed = false
	}
	if r := d.in.Route; r != nil && r.Split && r.Stamp < d.st.Record.TermSeq {
		d.stampRoutes("a new process has taken over")
		sealed = false
	}
	return sealed || d.await(WaitExposure, "the new controller process to take over the release")
}

// shareOff says in words that the measured share of this step is not the
// allowed one, beyond chance and a tenth of it. Empty when it agrees or nobody
// knows.
//
// Who matches, and what is mirrored, comes on top of the weight. With sessions that is the
// share of the users, each of whom sends requests of their own number: that the data plane has
// accepted the weight has to do then, and the measured share is only shown.
func (d *decider) shareOff(m *Measured) string {
	since := d.st.Release.VerifiedAt
	weight, extras := d.allowed()
	known := d.routed && weight > 0 && weight < v1alpha1.FullWeight && extras == "" && !d.sessions
	if !known || m.Total < 100 || m.Start.Before(since.Time) {
		return ""
	}
	want := float64(weight) / float64(v1alpha1.FullWeight)
	if d.stableAvailable > 0 {
		want = float64(d.effectiveWeight(weight, d.available)) / float64(v1alpha1.FullWeight)
	}
	got := float64(m.Canary) / float64(m.Total)
	if math.Abs(got-want) <= 5*math.Sqrt(want*(1-want)/float64(m.Total))+want/10 {
		return ""
	}
	return fmt.Sprintf("the measured share to be %s, it is %s", v1alpha1.FormatWeight(int32(want*1e4)), v1alpha1.FormatWeight(int32(got*1e4)))
}

// obstacle says what keeps pods of the canary from running that is not the version's doing;
// empty if nothing does.
func (d *decider) obstacle() string {
	switch c := d.canary; {
	case c == nil || c.Available >= d.desiredSize():
		return ""
	case c.Obstacle == "" && c.Faltering && d.isStableWorse():
		return "pods to be ready again; most stable pods are down too, so the new version is not at fault"
	default:
		return c.Obstacle
	}
}

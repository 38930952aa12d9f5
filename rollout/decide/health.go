package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file finds out, in any stage, whether the service has no pods or too few. The cached counts show a
// shortage. Pods are read only if it lasts, to tell a fault from a normal start.

// Health is what the pods of all revisions show. Live reads set it if [LacksPods] or [PodsWatchedSince] ask for it.
type Health struct {
	// HasReadyPod is true if a pod is ready, even if it is not available yet.
	HasReadyPod bool
	// Cause says why Pod is not ready. Either may be empty.
	Pod, Cause string
	// IsFault is true if a normal start does not explain the missing pods.
	IsFault bool
	// StartBy is when the pods that start normally should be ready, or zero if there are none.
	StartBy time.Time
	// ScaleUpBy is like StartBy, but does not count the time that pods wait for a node, a volume or an image.
	ScaleUpBy time.Time
	// CanaryCannotStart and CanaryCrashes say why a canary pod that has never served does not run.
	CanaryCannotStart, CanaryCrashes string
	// Failing says what would fail the release of the promoted revision, apart from Input.Failures.
	Failing string
}

const (
	// StartTime is how long a pod may take to become ready, unless its probes allow more.
	StartTime = 2 * time.Minute
	// outageAfter is how long no pod must be available before the service is down. It lets a container restart.
	outageAfter = 10 * time.Second
	// shortageAfter is how long most pods must be unavailable before the service is degraded.
	shortageAfter = 2 * time.Minute
	// shortageEndsAfter is how long the pods must be back, and recoveredAfter is the same once their lack has
	// been reported. A pod in a crash loop may be ready for a while.
	shortageEndsAfter = 30 * time.Second
	recoveredAfter    = 2 * time.Minute
	// healthInterval limits live reads of unhealthy workloads. Above manyPods, checkInterval does.
	healthInterval = 10 * time.Second
	manyPods       = 100
)

// LacksPods reports whether most pods are unavailable. It needs only Rollout, Target, Sets and StatefulSet.
func LacksPods(in *Input) bool {
	_, serving := countAvailable(in)
	return serving < in.Target.Replicas-serving
}

// healthMemory times a lack of pods without status updates. Its loss only shifts or repeats a report.
type healthMemory struct {
	// noPodSince and shortSince are when all and most pods became unavailable. backSince is when they returned.
	noPodSince, shortSince, backSince time.Time
	// outageIn is when Degraded became True, as of the last status with an outage.
	outageIn time.Time
	// size is the number of replicas before the shortage, or of the pods that have served since if that is more.
	size        int32
	isSizeKnown bool
	// cannotStartSince is when Health.CanaryCannotStart was first set.
	cannotStartSince time.Time
	// isUnread is true if a pod has been unavailable during the watch, and since the last live read.
	isUnread bool
	// last is from the last live read, at readAt. Its StartBy outlasts the pods, for the gap between two of them.
	last   Health
	readAt time.Time
}

// after returns the memory with an input added.
func (m healthMemory) after(in *Input) healthMemory {
	available, serving := countAvailable(in)
	st := &in.Rollout.Status
	lacks, startBy, isRecorded := LacksPods(in), m.last.StartBy, isShortageRecorded(st)
	if m.size = max(m.size, serving); !lacks {
		m.size, m.isSizeKnown = in.Target.Replicas, in.Target.UID != ""
	}
	if stateOf(st) == v1alpha1.ReasonServiceDown {
		m.outageIn = conditionOf(st, v1alpha1.ConditionDegraded).LastTransitionTime.Time
	}
	// After a slow start, the other pods get time to follow the first.
	isReturning := available > 0 && !m.noPodSince.IsZero() && in.Now.Sub(m.noPodSince) >= shortageAfter
	if !isRecorded && (isReturning || !m.backSince.IsZero() && in.Now.Sub(m.backSince) >= shortageEndsAfter) {
		m.shortSince = time.Time{}
	}
	m.noPodSince = trueSince(lacks && available == 0, m.noPodSince, in.Now)
	m.shortSince = trueSince(lacks || (isRecorded || !m.shortSince.IsZero()) && in.Target.Replicas > 0, m.shortSince, in.Now)
	m.backSince = trueSince(!lacks && !m.shortSince.IsZero(), m.backSince, in.Now)
	m.isUnread = (m.isUnread || available < in.Target.Replicas) && !watchedPromotion(in.Rollout, in.Now).IsZero()
	switch isWatched := !PodsWatchedSince(in.Rollout, in.Now).IsZero(); {
	case in.hasPods() && (lacks || isWatched):
		m.last, m.readAt, m.isUnread = in.Health, in.Now, m.isUnread && !isWatched
		if lacks && m.last.StartBy.IsZero() {
			m.last.StartBy = startBy
		}
	case !lacks:
		m.last = Health{}
	}
	m.cannotStartSince = trueSince(m.last.CanaryCannotStart != "", m.cannotStartSince, in.Now)
	return m
}

// trueSince returns since when something has been true, or zero if it is not.
func trueSince(isTrue bool, since, now time.Time) time.Time {
	if !isTrue {
		return time.Time{}
	}
	return cmp.Or(since, now)
}

// serviceHealth is a decision's view of the pods.
type serviceHealth struct {
	healthMemory
	// isDown is true if no pod is available, and isShort if most are not or have only just returned.
	// A normal start is neither.
	isDown, isShort bool
	// failing says how the promoted revision's pods fail, if they do.
	failing string
}

// isStarting reports whether no pod is available, but that is no outage yet.
func (h *serviceHealth) isStarting() bool { return !h.noPodSince.IsZero() && !h.isDown }

// monitor watches the pods and the metrics of the version that serves, in any stage.
type monitor struct{ *draft }

// checkHealth decides whether the service is down or degraded, and reports a change.
func (d display) checkHealth() {
	h, m := &d.health, monitor{d.out}
	h.healthMemory = d.podHealth
	if d.in.Target.UID == "" || d.unmanaged || d.deleting && !d.finalizer {
		return
	}
	h.isDown = m.checkOutage()
	h.isShort = !h.shortSince.IsZero() && d.assess().Reason != v1alpha1.ReasonServiceDown && m.checkShortage()
	h.failing = m.watchPods()
	d.reportHealth()
}

// wasDown reports whether the recorded state is ServiceDown.
func (o *observation) wasDown() bool {
	return stateOf(o.old) == v1alpha1.ReasonServiceDown
}

// checkOutage reports whether the service is down.
func (m monitor) checkOutage() bool {
	h := &m.podHealth
	switch {
	case h.noPodSince.IsZero():
		return false
	case m.wasDown():
		m.readPods(checkInterval)
		return true
	}
	if !m.awaitTime(h.noPodSince.Add(outageAfter)) || !m.readPods(healthInterval) || h.last.HasReadyPod {
		return false
	}
	switch isOverdue := m.awaitTime(h.noPodSince.Add(max(m.timeout, StartTime))); {
	case h.last.IsFault || isOverdue:
		return true
	case m.st.Stable.Revision == "": // The first version has no users yet, and no node has its image.
		return false
	case h.last.StartBy.Before(h.noPodSince) && h.last.Pod == "":
		return m.awaitTime(h.noPodSince.Add(StartTime))
	default:
		return m.awaitTime(h.last.StartBy) && m.awaitScaleUp()
	}
}

// awaitScaleUp reports whether a scale-up does not explain the missing pods, or no longer does.
func (m monitor) awaitScaleUp() bool {
	h := &m.podHealth
	_, serving := countAvailable(m.in)
	return !h.isSizeKnown || serving < h.size-serving ||
		m.awaitTime(h.last.ScaleUpBy.Add(m.in.Target.MinReady)) || m.awaitTime(h.shortSince.Add(m.timeout))
}

// isShortageRecorded reports whether a status says that most or all pods are unavailable.
func isShortageRecorded(st *v1alpha1.RolloutStatus) bool {
	return conditionOf(st, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonPodsUnavailable
}

// hasReleaseEndedSince reports whether a promotion or a rollback has ended at or after a time.
func (o *observation) hasReleaseEndedSince(t time.Time) bool {
	h := o.st.History
	return len(h) > 0 && h[0].EndTime != nil && !h[0].EndTime.Time.Before(t.Truncate(time.Second))
}

// checkShortage reports whether a service that is up lacks most of its pods, or may lose them again.
func (m monitor) checkShortage() bool {
	h, was := &m.podHealth, isShortageRecorded(m.old)
	switch {
	case !h.backSince.IsZero():
		return was && !m.hasReleaseEndedSince(h.backSince) && !m.awaitTime(h.backSince.Add(recoveredAfter))
	case was:
		m.readPods(checkInterval)
		return true
	case !h.noPodSince.IsZero(), m.st.Record.StandIn != m.old.Record.StandIn: // A new fallback is not counted yet.
		return false
	default:
		return m.awaitTime(h.shortSince.Add(shortageAfter)) && m.readPods(checkInterval) &&
			(h.last.IsFault || m.awaitTime(h.last.StartBy.Add(m.in.Target.MinReady)) && m.awaitScaleUp())
	}
}

// readPods reports whether the pods were read, and then polls them at an interval, because they get stuck
// without a watch event. Otherwise it asks for live reads, at a limited rate.
func (d *draft) readPods(interval time.Duration) bool {
	if d.in.Fresh {
		if at := d.in.Now.Add(interval); d.pollAt.IsZero() || at.Before(d.pollAt) {
			d.pollAt = at
		}
		return true
	}
	if interval = healthInterval; d.in.Target.Replicas > manyPods && d.podHealth.noPodSince.IsZero() {
		interval = checkInterval
	}
	if d.awaitTime(d.podHealth.readAt.Add(interval)) {
		d.prefersLive = true
	}
	return false
}

// followsOutage reports whether the service was unhealthy before the release began, which may then be the fix.
func (o *observation) followsOutage() bool {
	c, start := conditionOf(o.old, v1alpha1.ConditionDegraded), o.st.Release.StartTime
	return o.beganDown() || start != nil && wasUnhealthy(o.old) && !c.LastTransitionTime.After(start.Time)
}

// lastPodTimeout replaces the progress deadline for a revision that has taken the last pod and cannot start.
const lastPodTimeout = 45 * time.Second

// kubeletRetryTime lets the kubelet repeat a failed pull or start, however long the first attempt took.
const kubeletRetryTime = 20 * time.Second

// lastPodCause returns why the canary keeps the service down, if a rollback can end that, or "".
func (o *observation) lastPodCause(h *Health) string {
	c, spec := o.canary, &o.in.Rollout.Spec
	if c == nil || o.podHealth.noPodSince.IsZero() || h.HasReadyPod || o.in.Rollout.Spec.Paused || !o.takesPlaces() ||
		o.holdsFailedPods() || o.st.Record.Lowered && c.Stuck == "" {
		return ""
	}
	switch {
	case c.Injected.Container != "": // A stable pod would get it too.
	case h.CanaryCannotStart != "":
		return h.CanaryCannotStart
	case c.Refused:
		return c.Stuck
	case spec.ProgressDeadline == "" && !o.followsOutage(): // Otherwise it may be waiting for a dependency.
		return h.CanaryCrashes
	}
	return ""
}

// lastPodFailure is like lastPodCause, but returns "" until the canary has had its time.
func (d *draft) lastPodFailure() string {
	c, why := d.canary, d.lastPodCause(&d.in.Health)
	if why == "" || d.in.Health.CanaryCannotStart != "" && !d.awaitTime(d.podHealth.cannotStartSince.Add(kubeletRetryTime)) {
		return ""
	}
	if c.Stalled.IsZero() || !d.awaitTime(c.Stalled.Add(lastPodTimeout)) || !d.awaitTime(d.podHealth.noPodSince.Add(outageAfter)) {
		return ""
	}
	return "it took the last pod and could not start: " + why
}

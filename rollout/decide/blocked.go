package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// A cluster fault blocks a release but never fails it (see overdue). This file reports such faults.

const (
	// podsInterval is how often pods that do not start are read. Many causes show only in their events.
	podsInterval = 30 * time.Second
	// unansweredFor is when a slow controller counts as blocking. Cloud load balancers often need a minute.
	unansweredFor = 2 * time.Minute
	// workloadField is the Field of a problem that keeps a workload from being released in steps.
	workloadField = "spec.workloadRef"
)

// awaitsController reports whether a wait is for the data plane or a controller of Kubernetes.
func awaitsController(stage v1alpha1.Stage, reason WaitReason, in *Input) bool {
	switch {
	case stage == v1alpha1.StageIdle:
		return reason == WaitWorkload && in.Target.ObservedGeneration < in.Target.Generation
	case !stage.GoesUp() && stage != v1alpha1.StageAdopting:
		return false
	case reason == WaitPods:
		return slices.ContainsFunc(podGroups(in), func(s podGroup) bool { return s.ByWeir && s.Pods < s.Size && !s.Refused })
	default:
		return reason == WaitExposure || reason == WaitPin || reason == WaitEndpoints || reason == WaitWorkload
	}
}

// explainWait looks for a cluster fault behind the current wait.
func (d *decider) explainWait() {
	m, c, reason := &d.in.Memory, d.canary, d.waiting.Reason
	switch {
	case d.repeatsFailure():
		d.await(WaitWrite, "the cluster to accept a write")
	case m.HasFailure() && !d.in.Fresh:
		d.readLiveIfIdle()
	case awaitsController(d.stage, reason, d.in):
		since := m.waitingSince
		if since.IsZero() || m.exposureSeq != d.st.Record.ExposureSeq {
			since = d.in.Now
		}
		d.wake(since.Add(unansweredFor))
		d.isUnanswered = d.in.Now.Sub(since) >= unansweredFor
	}
	switch {
	case reason != WaitPods && reason != WaitStuck && reason != WaitObstacle, c == nil || c.Available >= c.Size:
	case d.in.Fresh:
		d.pollAt = d.in.Now.Add(podsInterval)
	case c.Refused || d.in.Now.Sub(m.readAt) >= podsInterval:
		d.readLiveIfIdle()
	default:
		d.pollAt = m.readAt.Add(podsInterval)
	}
}

// repeatsFailure reports whether the decision repeats an effect that has failed for failingFor.
func (d *decider) repeatsFailure() bool {
	m := &d.in.Memory
	return m.HasFailure() && d.in.Now.Sub(m.failingSince) >= failingFor && slices.ContainsFunc(d.effects, m.isFailing)
}

// readLiveIfIdle asks for live reads, unless they would delay a write.
func (d *decider) readLiveIfIdle() {
	d.needLive = d.needLive || d.st == d.old && len(d.effects) == 0
}

// isBlockedByCluster reports whether a cluster fault blocks the release.
func (d *decider) isBlockedByCluster() bool {
	return d.isUnanswered || d.waiting.Reason == WaitObstacle || d.waiting.Reason == WaitWrite
}

// blockedNote returns what the Ready condition adds about a fault of the cluster, or "".
func (d *decider) blockedNote() string {
	const blameless = ". This does not count against the version"
	switch {
	case d.waiting.Reason == WaitWrite:
		return ". Weir keeps trying. If a policy or a quota refuses the write, exempt Weir's ServiceAccount from the policy or raise the quota. The error is: " + d.in.Memory.message
	case d.waiting.Reason == WaitObstacle && d.canary.LacksRoom && !d.stateful:
		return blameless + ". " + d.roomText()
	case d.isBlockedByCluster():
		return blameless
	default:
		return d.onlyPodNote()
	}
}

// heldVersionNote returns advice for a held template that cannot be released in steps, or "".
func (d *decider) heldVersionNote(p *Problem) string {
	t, stable := &d.in.Target, d.st.Stable.Revision
	if p.Field != workloadField || !d.held || d.pausedByOthers || stable == "" || t.Revision == stable {
		return ""
	}
	return ". The new version is held. " + d.skipStepsText() + ", or delete the Rollout"
}

// skipStepsText explains how to ship a version that Weir cannot release.
func (d *decider) skipStepsText() string {
	if queued := d.queued(); queued != "" { // letgo would roll out the untested queued revision.
		return "To release revision " + queued + " instead, run " + words.Command("abort", d.reference())
	}
	return "To roll the version out without steps, run " + words.Command("letgo", d.reference())
}

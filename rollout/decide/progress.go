package decide

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// progress measures how long a wait has lasted. It is kept in memory, because most waits end before any
// status shows them.
type progress struct {
	key progressKey
	// began is when the wait began, and moved when it last came closer to its end.
	began, moved time.Time
	// fewest is the lowest result of podsToGo at this number of replicas. A pod that keeps failing and
	// returning does not lower it.
	fewest, replicas int32
	// restarting is the pod that a restart replaces next.
	restarting string
	// restarts outlasts the waits of a step.
	restarts restarts
}

// progressKey identifies a wait.
type progressKey struct {
	stage                v1alpha1.Stage
	reason               WaitReason
	revision             string
	step                 int32
	release, exposureSeq int64
}

// after returns the progress after a decision with the given status and wait.
func (p progress) after(in *Input, st *v1alpha1.RolloutStatus, reason WaitReason) progress {
	r, old, toGo := &st.Release, &in.Rollout.Status, podsToGo(in, st)
	restarts := p.restarts.after(in, st, reason)
	key := progressKey{r.Stage, WaitPods, wantedRevision(in, st), r.StepIndex, r.Number, st.Record.ExposureSeq}
	// Each write of an autoscaler briefly interrupts a wait for pods, but does not end it.
	if t := &in.Target; key != p.key || reason != WaitWorkload || t.ObservedGeneration >= t.Generation {
		key.reason = timedReason(in, st, reason)
	}
	switch {
	case key != p.key:
		since, restarted := in.Now, p.began.IsZero()
		if restarted && old.Wait.Since != nil && old.Wait.Reason == shownReason(st, reason) && isSameStep(old, st) {
			// The clock of the former leader may be ahead.
			since = slices.MinFunc([]time.Time{old.Wait.Since.Time, in.Now}, time.Time.Compare)
		}
		// Unless the status is Held, pods may have made progress that it does not show.
		if p = (progress{key: key, began: since, moved: in.Now, fewest: toGo}); stateOf(old) == v1alpha1.ReasonHeld {
			p.moved = since
		}
	case p.replicas != in.Target.Replicas:
		p.fewest = toGo
	case toGo < p.fewest && (key.reason == WaitPods || reason == WaitWorkload || reason == WaitPods):
		p.fewest, p.moved = toGo, in.Now
	case reason == WaitNothing && in.Fresh && in.Restart.Pod != p.restarting:
		p.moved = in.Now
	}
	if p.replicas, p.restarts = in.Target.Replicas, restarts; in.Fresh {
		p.restarting = in.Restart.Pod
	}
	return p
}

// isRepairing reports whether Weir replaces pods that may have the configuration of a reverted version.
func isRepairing(st *v1alpha1.RolloutStatus) bool {
	return st.Record.RestartSince != nil && st.Release.RestartAt != nil
}

func isSameStep(a, b *v1alpha1.RolloutStatus) bool {
	return a.Release.Number == b.Release.Number && a.Release.Stage == b.Release.Stage && a.Release.StepIndex == b.Release.StepIndex
}

// timedReason returns WaitWorkload for all waits for a controller, and WaitPods for all waits for pods.
// Waits that take turns, as when another tool undoes Weir's writes, thus have one age.
func timedReason(in *Input, st *v1alpha1.RolloutStatus, reason WaitReason) WaitReason {
	switch t, stage := &in.Target, st.Release.Stage; reason {
	case WaitNothing:
		return WaitReason(shownReason(st, reason))
	case WaitExposure, WaitPin, WaitEndpoints, WaitLiveRead, WaitNewerRead, "":
		return WaitWorkload
	case WaitWorkload:
		if t.ObservedGeneration >= t.Generation && !stage.GoesUp() && stage != v1alpha1.StageAdopting {
			return WaitPods // The workload returns to the stable version.
		}
	case WaitPods:
		if slices.ContainsFunc(podGroups(in), func(g *podGroup) bool { return g.ByWeir && g.Pods < g.Size && !g.Refused }) {
			return WaitWorkload // Nobody has created them.
		}
	case WaitStuck, WaitHandOver, WaitRemoval, WaitFirst, WaitHoldBypassed, WaitDeletion:
		return WaitPods
	case WaitScaledToZero:
		if t.Replicas > 0 {
			return WaitPods // The workload runs, but is too small for the step.
		}
	default:
	}
	return reason
}

// wantedRevision returns the revision whose pods are to replace the others.
func wantedRevision(in *Input, st *v1alpha1.RolloutStatus) string {
	switch stage := st.Release.Stage; {
	case stage.GoesUp(), stage == v1alpha1.StageAdopting && in.Target.Revision != st.Stable.Revision:
		return st.Canary.Revision
	case stage == v1alpha1.StageRollingBack, stage == v1alpha1.StageAborted, isTemplateHeld(in):
		return st.Stable.Revision
	default:
		return in.Target.Revision
	}
}

// timedWait returns the wait as the table of states needs it: since its last progress, and until the pods
// have had the time that their settings allow.
func (d *description) timedWait() v1alpha1.WaitStatus {
	p := d.progress()
	if gap := d.gapStart(); !gap.IsZero() && gap.Before(p.moved) {
		p.moved = gap
	}

	until := p.moved
	if p.key.reason == WaitPods {
		until = latest(p.moved.Add(d.timeout+deadlineGrace), d.waiting.Until)
	}
	for pod := range d.in.StatefulSet.all {
		if pod.isToGo(d.in, d.st) || pod == d.in.StatefulSet.lastCondemned() {
			until = latest(until, pod.Deleted.Add(unansweredFor))
		}
	}
	return v1alpha1.WaitStatus{
		Reason: v1alpha1.WaitReason(p.key.reason), Since: &metav1.Time{Time: p.moved}, Until: &metav1.Time{Time: until}, Predecessor: d.waiting.Predecessor,
	}
}

// gapStart returns since when the awaited metrics are known to be missing, or zero. A soak time or a scaling of the
// workload may have hidden part of the gap behind another wait.
func (d *description) gapStart() time.Time {
	v, next := d.stepVerdict(), &d.st.Next
	switch {
	case d.waiting.Reason != WaitMissingData:
	case next.Since != nil:
		return latest(d.in.DownSource.Since, next.Since.Time)
	case v != nil && !v.MissingSince.IsZero():
		return latest(v.MissingSince, v.StepStart)
	}
	return time.Time{}
}

func (d *description) progress() progress {
	return d.in.Memory.progress.after(d.in, d.st, d.waiting.Reason)
}

// heldAt returns when the wait needs a person unless it makes progress, or zero if its age does not matter.
func (d *description) heldAt() time.Time { return conditions.HeldAt(new(d.timedWait())) }

// isStalled reports whether the wait has made no progress for too long.
func (d *description) isStalled() bool {
	at := d.heldAt()
	return !at.IsZero() && !d.in.Now.Before(at)
}

// inheritWait keeps the Held state of an earlier process until this one can tell whether its cause is gone.
func (d *decider) inheritWait() {
	old := d.old
	if stateOf(old) != v1alpha1.ReasonHeld || !isSameStep(old, d.st) || old.ObservedGeneration != d.in.Rollout.Generation {
		return
	}
	lacksVerdict := d.waiting.Reason == WaitAnalysis && d.verdict == nil && old.Release.VerifiedAt.Equal(d.st.Release.VerifiedAt)
	takesOverWith := func(kind EffectKind) bool {
		return old.Record.Term != d.in.Term && slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind == kind })
	}
	switch reason := WaitReason(old.Wait.Reason); reason {
	case WaitWrite:
		d.isInherited = len(d.effects) > 0 && !d.in.Memory.hasSucceeded && d.waiting.Reason != WaitWrite
	case WaitObstacle, WaitStable, WaitPods, WaitStuck, WaitRemoval, WaitWorkload:
		// A new process gets a verdict and fences the Services before it looks at the pods.
		d.isInherited = lacksVerdict || takesOverWith(EffectPin)
	case WaitMissingData, WaitTimedOut, WaitShare:
		d.isInherited = lacksVerdict || takesOverWith(EffectPin) // A step without traffic has its Services pinned.
	case WaitPredecessor:
		// In a step, a new process fences the partition and gets a verdict before it looks at the predecessors.
		d.isInherited = d.stage.GoesUp() && (lacksVerdict || takesOverWith(EffectSetPartition))
	default:
	}
	if d.isInherited = d.isInherited || old.Wait.Reason != "" && takesOverWith(EffectFencePod); d.isInherited {
		d.await(WaitReason(old.Wait.Reason), old.WaitingFor)
	}
}

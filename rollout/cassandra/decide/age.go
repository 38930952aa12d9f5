package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// date returns w without its texts, and with the times that decide when it needs a person.
func (d *decider) date(w *wait) v1alpha1.WaitStatus {
	s := v1alpha1.WaitStatus{Reason: v1alpha1.WaitReason(w.reason), Since: gate.Second(d.in.Now), Gate: w.gate, Pods: w.pods, Obstacle: w.obstacle}
	if w.reason == WaitNothing { // Its age would pass for that of a down node.
		s.Since = nil
		return s
	}
	before := d.continued(w)
	if before != nil {
		s.Since = before.Since
	}
	if s.Reason == v1alpha1.WaitMissingData && !w.arose.IsZero() && w.arose.Before(s.Since.Time) {
		s.Since = gate.Second(w.arose) // A soak time has hidden the start of the gap.
	}
	until := w.until
	if w.reason == WaitRing || w.reason == WaitBack || w.reason == WaitRegion {
		until = d.timeout(w, s.Since.Time, before)
	}
	if !until.IsZero() {
		s.Until = gate.Second(until)
	}
	return s
}

// continued returns the earlier wait whose age w takes over, or nil.
func (d *decider) continued(w *wait) *v1alpha1.WaitStatus {
	switch last := &d.in.LastWait; {
	case d.hasAdvanced():
		return nil
	case w.continues(last):
		return last
	case w.reason == WaitWorkload && last.Reason != "": // The end of the stored wait may not have been written.
		return nil
	case w.continues(&d.old.Wait):
		return &d.old.Wait
	}
	return nil
}

// hasAdvanced reports whether this decision moves the release, or begins or ends a restart.
func (d *decider) hasAdvanced() bool {
	if d.st == d.old {
		return false
	}
	was, is := &d.old.Release, &d.st.Release
	return was.Number != is.Number || was.Stage != is.Stage || was.StepIndex != is.StepIndex || d.old.Datacenter != d.st.Datacenter ||
		!slices.EqualFunc(d.old.RestartingNodes(), d.st.RestartingNodes(), func(a, b v1alpha1.RestartingNode) bool { return a.PodUID == b.PodUID })
}

// continues reports whether w and an earlier wait count as one. Obstacles that follow each other do, or a
// ring that is never healthy for long would not be reported.
func (w *wait) continues(before *v1alpha1.WaitStatus) bool {
	blocking := []WaitReason{WaitRing, WaitBack, WaitRegion, WaitHeld}
	was := WaitReason(before.Reason)
	switch {
	case before.Since == nil:
		return false
	case was == w.reason:
		return before.Gate == w.gate
	case was == WaitHold || w.reason == WaitHold: // A node that fails restarts the soak time.
		return was == WaitRing || w.soak > 0
	case !slices.Contains(blocking, was) || !slices.Contains(blocking, w.reason):
		return false
	case was == WaitBack && w.reason == WaitRegion, was == WaitRegion && w.reason == WaitBack:
		return false // The deadline of a restart stops while a region is lost.
	}
	return was != WaitHeld && w.reason != WaitBack || w.mayHaveCauseOf(before)
}

// mayHaveCauseOf reports whether the trouble behind an earlier wait is not known to be over. After a restart,
// the controller needs several polls to prove a fault again.
func (w *wait) mayHaveCauseOf(before *v1alpha1.WaitStatus) bool {
	switch was, is := ring.Kind(before.Obstacle.Type), ring.Kind(w.obstacle.Type); {
	case was == WarmingUp || before.Reason == v1alpha1.WaitHold:
		return false
	case w.isFault || was == is:
		return true
	default:
		return (is == ring.NotConnected || is == ring.NodeUnknown) && was != ring.NodeDown && before.Obstacle != v1alpha1.RingObstacle{}
	}
}

// timeout returns when a wait for the ring needs a person: minutes after a fault is proven, and otherwise at
// the progress deadline. before is the wait that it continues, or nil.
func (d *decider) timeout(w *wait, since time.Time, before *v1alpha1.WaitStatus) time.Time {
	spec := &d.in.Rollout.Spec
	deadline, pause := spec.ProgressDeadline.Or(defaultProgressDeadline), spec.PauseAfterNode.Or(0)
	for i := range d.in.Sets {
		pause = max(pause, d.in.Sets[i].MinReady)
	}
	times := []time.Time{since.Add(deadline).Add(pause).Add(w.soak), w.until}
	if w.reason == WaitBack { // The old pod and the new one each have a deadline.
		times[0] = since.Add(deadline).Add(deadline)
	}
	if w.isFault {
		times = append(times, conditions.HeldAt(&v1alpha1.WaitStatus{Reason: v1alpha1.WaitReason(w.reason), Since: gate.Second(d.in.Now)}))
	}
	// An edit may have extended the deadline.
	if before != nil && w.mayHaveCauseOf(before) && (w.isFault || d.old.ObservedGeneration == d.in.Rollout.Generation) {
		if before.Reason == v1alpha1.WaitHeld {
			return d.in.Now
		}
		if before.Until != nil {
			times = append(times, before.Until.Time)
		}
	}
	return slices.MinFunc(slices.DeleteFunc(times, time.Time.IsZero), time.Time.Compare)
}

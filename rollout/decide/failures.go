package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// PodFailure is a restart, eviction or refusal of a canary pod, excluding cluster causes such as drains.
type PodFailure struct {
	// Time is when the pod failed, by the node's clock.
	Time time.Time
	// Counts is true if the revision caused the failure. Other failures only restart the step.
	Counts bool
	// Message names the pod and gives the kubelet's reason.
	Message string
}

const (
	// maxFailures is the number of failures that ends a release.
	maxFailures = 3
	// failureInterval is the period in which failures count as one. When a dependency goes down, the
	// canary's pods may crash a moment before the stable pods show the same.
	failureInterval = 10 * time.Second
)

// countFailures adds new pod failures to the status, where they outlast the pods and the controller. A
// failure during a step restarts the step.
func (d *draft) countFailures() {
	if !d.canary.hasToken(d.st.Record.ReleaseSeq) {
		return
	}
	all, since, interrupted := d.st.Release.PodFailures, d.st.Release.VerifiedAt, false
	for _, f := range d.in.Failures {
		if addFailure(&all, f) {
			interrupted = interrupted || since != nil && (f.Counts || !f.Time.Before(since.Truncate(time.Second)))
		}
	}
	if all == d.st.Release.PodFailures {
		return
	}
	d.edit().Release.PodFailures = all
	if interrupted && all.Count < maxFailures {
		d.resetClock()
		d.event(EventWarning, "PodFailed", "RestartStep", "The step restarts because "+all.Message)
	}
}

// addFailure adds a failure to all, and reports whether it is new.
func addFailure(all *v1alpha1.PodFailures, f PodFailure) bool {
	at, last := gate.Second(f.Time), all.LastTime
	if last != nil && !at.After(last.Time) {
		return false
	}
	if f.Counts && (all.Count == 0 || at.Truncate(failureInterval).After(last.Time)) {
		all.Count++
	}
	all.LastTime, all.Message = at, words.Clip(f.Message, maxFinding)
	return true
}

// awaitQuiet waits out the second of the last failure, so that any later failure has a newer timestamp.
func (d *decider) awaitQuiet() bool {
	last := d.st.Release.PodFailures.LastTime
	return last == nil || d.awaitTime(last.Add(time.Second)) || d.await(WaitPods, "canary pods to stay up")
}

// crash returns a crash that ends the release, or nil. It ignores pods of earlier releases.
func (o *observation) crash() *Crash {
	if c := o.canary; c.hasToken(o.st.Record.ReleaseSeq) && c.Crash != nil && c.Crash.Suffices() {
		return c.Crash
	}
	return nil
}

// Suffices reports whether a crash ends a release: a single restart does not.
func (c *Crash) Suffices() bool {
	return c.Restarts >= maxFailures || c.Reason == "CrashLoopBackOff" || c.Reason == "OOMKilled"
}

func (c *Crash) text() string {
	return fmt.Sprintf("container %s of canary pod %s does not stay up (%s, %s)%s",
		c.Container, c.Pod, c.Reason, words.Count(c.Restarts, "restart"), words.Because(c.Message))
}

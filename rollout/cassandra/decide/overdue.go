package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// defaultProgressDeadline is how long a restart may take before Weir reports it.
const defaultProgressDeadline = 30 * time.Minute

// isOverdue reports whether a part of a restart that began at some time has lasted too long.
func (d *decider) isOverdue(begun time.Time) bool { return !d.in.Now.Before(d.deadline(begun)) }

func (d *decider) deadline(begun time.Time) time.Time {
	return begun.Add(d.in.Rollout.Spec.ProgressDeadline.Or(defaultProgressDeadline))
}

// awaitNewPod waits for the old pod to go and the next to be created, and asks for a person after the deadline.
func (d *decider) awaitNewPod(n *node) {
	since := d.in.Now
	if f := d.fact(n); f != nil && !f.GoneSince.IsZero() {
		since = f.GoneSince
	}
	d.wake(d.deadline(since))
	switch {
	case !d.isOverdue(since):
		d.await(WaitBack, n.title()+" to restart", n.title()+" is restarting.")
	case n.pod != nil:
		d.await(WaitHeld, "the pod of "+n.title()+" to end", fmt.Sprintf(
			"The pod of %s has been terminating since %s. Weir does not force it. Look at its machine and its finalizers.", n.title(), words.Clock(since)))
	default:
		d.await(WaitHeld, "a pod for "+n.title(), fmt.Sprintf(
			"%s has been down since %s, and has no pod. A quota or a policy may refuse it: see the events of StatefulSet %s.", n.title(), words.Clock(since), n.set.Name))
	}
}

// awaitReturn says why a node is not back yet, and asks for a person after the deadline.
func (d *decider) awaitReturn(n *node, r *v1alpha1.RestartingNode, why *ring.Obstacle) {
	retry := words.Command("retry", d.reference())
	if !d.stage().UnderWay() {
		retry = words.Command("restart", d.reference()+" --node "+n.name+" --datacenter "+n.set.Datacenter)
	}
	begun, up := r.DownSince.Time, time.Time{} // up is since when the others get to know that it is back.
	switch f := d.fact(n); {
	case f == nil:
	case f.IsUp():
		up = f.Since // Since Weir has seen it, which is later if its region was lost.
	case f.ChangedAt.After(begun):
		begun = f.ChangedAt // It was down before Weir restarted it.
	}
	d.wake(d.deadline(begun))
	if n.pod.CannotStart != "" {
		why.Message += " In its pod, " + n.pod.CannotStart + "."
	}
	switch {
	case why.Lasting:
		d.await(WaitHeld, why.Short, why.Text()+" Then run "+retry+".")
	case d.isOverdue(begun) && !d.in.Now.Before(up.Add(shortWait)):
		d.await(WaitHeld, why.Short, fmt.Sprintf("%s has been restarting since %s. It may be replaying its commit log, so Weir does not stop it. %s To give it a new pod, run %s.",
			n.title(), words.Clock(begun), why.Text(), retry))
	case why.Kind == ring.NotConnected && why.Remedy != "": // A cut is no ordinary part of a restart.
		d.awaitRing(why, why.Text())
	default:
		d.waiting = Waiting{Reason: WaitBack, Short: why.Short, Message: why.Text(), Since: up}
	}
}

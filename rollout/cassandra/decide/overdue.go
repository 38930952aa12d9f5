package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// defaultProgressDeadline is how long a restart may take before Weir reports it.
const defaultProgressDeadline = 30 * time.Minute

// checkOverdue reports whether a restart phase that started at begun has missed its deadline. It
// schedules a reconcile for the deadline.
func (d *decider) checkOverdue(n *node, begun time.Time) bool {
	d.wake(d.deadline(n, begun))
	return !d.in.Now.Before(d.deadline(n, begun))
}

func (d *decider) deadline(n *node, begun time.Time) time.Time {
	if r := d.restartOf(n); r != nil {
		begun = begun.Add(time.Duration(r.UnreachableSeconds) * time.Second)
	}
	return begun.Add(d.in.Rollout.Spec.ProgressDeadline.Or(defaultProgressDeadline))
}

// watchRegions stops the deadlines of the restarting nodes while a region is unreachable.
func (d *decider) watchRegions() {
	isLost := d.lost() != nil
	if d.st.Restarting == nil || isLost == (d.st.Restarting.UnreachableSince != nil) {
		return
	}
	all := d.st.RestartingNodes()
	for i := range all {
		if r := &all[i]; isLost {
			r.UnreachableSince = gate.Second(d.in.Now)
		} else if r.UnreachableSince != nil {
			r.UnreachableSeconds += int64(max(0, d.in.Now.Sub(r.UnreachableSince.Time)) / time.Second)
			r.UnreachableSince = nil
		}
	}
	d.setRestarting(all)
}

// awaitNewPod waits for the pod of n to be replaced. After the deadline, it reports the release as blocked.
func (d *decider) awaitNewPod(n *node) {
	since := d.in.Now
	if f := d.fact(n); f != nil && !f.GoneSince.IsZero() {
		since = f.GoneSince
	}
	isOverdue := d.checkOverdue(n, since)
	switch lost := d.restartOf(n).LostPods; {
	case !isOverdue && lost != nil && d.checkOverdue(n, lost.Since.Time):
		d.await(WaitHeld, n.title()+" to restart", fmt.Sprintf(
			"%s has been restarting since %s, and someone else has deleted its pod. Look at the pod's events.", n.title(), words.Clock(lost.Since.Time)))
	case !isOverdue:
		d.await(WaitBack, n.title()+" to restart", n.title()+" is restarting.")
	case n.pod != nil:
		d.await(WaitHeld, "the pod of "+n.title()+" to end", fmt.Sprintf(
			"The pod of %s has been terminating since %s. Weir does not force it. Look at its machine and its finalizers.", n.title(), words.Clock(since)))
	default:
		d.await(WaitHeld, "a pod for "+n.title(), fmt.Sprintf(
			"%s has been down since %s, and has no pod. A quota or a policy may refuse it: see the events of StatefulSet %s.", n.title(), words.Clock(since), n.set.Name))
	}
}

// awaitReturn explains why n is not back yet. After the deadline, it reports the release as blocked.
func (d *decider) awaitReturn(n *node, r *v1alpha1.RestartingNode, why *ring.Obstacle) {
	retry := words.Command("retry", d.reference())
	if !d.stage().UnderWay() {
		retry = words.Command("restart", d.reference()+" --node "+n.name+" --datacenter "+n.set.Datacenter)
	}
	begun, up := r.DownSince.Time, time.Time{} // up is when the node came up.
	switch f := d.fact(n); {
	case f == nil:
	case f.IsUp():
		up = f.Since // This is late if the region was unreachable.
	case r.LostPods != nil:
		begun = r.LostPods.Since.Time
	case f.ChangedAt.After(begun):
		begun = f.ChangedAt // The node was down before Weir restarted it.
	}
	isOverdue := d.checkOverdue(n, begun) && !d.in.Now.Before(up.Add(shortWait))
	if n.pod.CannotStart != "" {
		why.Message += " In its pod, " + n.pod.CannotStart + "."
	}
	text := why.Text()
	if why.IsFault && updates(r) && d.stage() == v1alpha1.StageProgressing {
		text += " If the new template is the cause, run " + words.Command("abort", d.reference()) + "."
	}
	switch {
	case why.Lasting:
		d.await(WaitHeld, why.Short, why.Text()+" Then run "+retry+".")
	case isOverdue && n.pod.Ready:
		d.await(WaitHeld, why.Short, fmt.Sprintf("%s has been restarting since %s. %s", n.title(), words.Clock(begun), text))
	case isOverdue:
		d.await(WaitHeld, why.Short, fmt.Sprintf("%s has been restarting since %s. It may be replaying its commit log, so Weir does not stop it. %s To give it a new pod, run %s.",
			n.title(), words.Clock(begun), text, retry))
	case why.Kind == ring.NotConnected && why.IsFault: // A network cut is not a normal part of a restart.
		d.awaitRing(why, text)
	default:
		d.waiting = Waiting{Reason: WaitBack, Short: why.Short, Message: text, Since: up}
	}
}

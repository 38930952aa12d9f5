package decide

import (
	"slices"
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
	since := d.goneSince(n)
	isOverdue := d.checkOverdue(n, since)
	switch lost := d.restartOf(n).LostPods; {
	case !isOverdue && lost != nil && d.checkOverdue(n, lost.Since.Time):
		d.waiting = wait{
			reason: WaitHeld, short: n.title() + " to restart", pods: n.pods(), summary: "Node " + n.title() + " keeps losing its pod",
			detail: "It has been restarting since " + words.Moment(lost.Since.Time) + ", and someone else has deleted its pod.",
			remedy: "Look at " + d.kubectl(n.set.Datacenter, "events --for pod/"+n.name) + ".",
		}
	case !isOverdue:
		d.awaitNode(n, "restart", "")
		d.waiting.until = d.deadline(n, since)
	default:
		d.waiting = d.overduePodWait(n, since)
	}
}

// goneSince returns when the pod of n was first seen terminating or missing.
func (d *decider) goneSince(n *node) time.Time {
	if f := d.fact(n); f != nil && !f.GoneSince.IsZero() {
		return f.GoneSince
	}
	return d.in.Now
}

// overduePodWait returns the wait for a pod that should have been replaced by now.
func (d *decider) overduePodWait(n *node, since time.Time) wait {
	if n.pod != nil {
		return wait{
			reason: WaitHeld, short: "the pod of " + n.title() + " to end", pods: n.pods(), summary: "The pod of " + n.title() + " does not end",
			detail: "It has been terminating since " + words.Moment(since) + ". Weir does not force it.", remedy: "Look at its machine and its finalizers.",
		}
	}
	return wait{
		reason: WaitHeld, short: "a pod for " + n.title(), pods: n.pods(), summary: "Node " + n.title() + " has no pod",
		detail: "It has been down since " + words.Moment(since) + ". A quota or a policy may refuse the pod.",
		remedy: "To see the events of StatefulSet " + n.set.Name + ", run " + d.kubectl(n.set.Datacenter, "describe statefulset "+n.set.Name) + ".",
	}
}

// awaitReturn explains why n is not back yet. After the deadline, it reports the release as blocked.
func (d *decider) awaitReturn(n *node, r *v1alpha1.RestartingNode, why *ring.Obstacle) {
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
	w := d.obstacleWait(why, "")
	if len(w.pods) > 1 && w.pods[1] == n.pods()[0] {
		slices.Reverse(w.pods)
	}
	if (why.IsFault || w.obstacle.Broken) && updates(r) && d.stage() == v1alpha1.StageProgressing {
		w.decision = "If the new template is the cause, run " + d.command("abort") + "."
	}
	switch {
	case why.Kind == ring.DataMissing:
		cause := w.decision
		d.suggestRetry(&w, n, "If no data is missing, run ")
		if d.stage().UnderWay() {
			w.decision = words.Join(" ", cause, w.decision)
		}
	case why.Lasting:
		d.suggestRetry(&w, n, "Then run ")
	case isOverdue:
		w.reason = WaitHeld
		w.note(n.title() + " has been restarting since " + words.Moment(begun) + ".")
		if !n.pod.Ready {
			w.summary, w.remedy = "Node "+n.title()+" is not back within the progress deadline", d.inspect(n.pods()[0])
			w.note("It may be replaying its commit log, so Weir does not stop it.")
			d.suggestRetry(&w, n, "To give it a new pod, run ")
		}
	case w.obstacle.Broken: // A network cut is not a normal part of a restart.
	default:
		w.reason, w.arose, w.until = WaitBack, up, d.deadline(n, begun)
		if grace := up.Add(shortWait); grace.After(w.until) {
			w.until = grace
		}
		if !why.IsFault { // The node is meant to be down.
			w.isFault, w.summary = false, ""
		}
	}
	d.waiting = w
}

// suggestRetry adds the command that tries the restart of n again.
func (d *decider) suggestRetry(w *wait, n *node, intro string) {
	if d.stage().UnderWay() {
		w.decision = intro + d.command("retry") + "."
		return
	}
	w.remedy = words.Join(" ", w.remedy, intro+d.command("restart", "--node", n.name, "--datacenter", n.set.Datacenter)+".")
}

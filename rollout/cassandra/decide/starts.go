package decide

import (
	"cmp"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// maxFailedStarts is the number of failed pods after which a node counts as unable to start.
const maxFailedStarts = 3

// trackLostPods records the pods of restarting nodes that someone else has deleted. cass-operator deletes a
// pod after the first exit of its container, so no single pod shows that the node cannot start.
func (d *decider) trackLostPods() {
	for _, r := range d.st.RestartingNodes() {
		f := d.in.Ring.Find(r.Datacenter, r.Pod)
		if f == nil || f.Deleted == nil || f.Deleted.UID == r.PodUID || r.LostPods != nil && r.LostPods.PodUID == f.Deleted.UID {
			continue
		}
		pod := f.Deleted
		lost := v1alpha1.LostPods{Since: r.DownSince, PodUID: pod.UID, Revision: pod.Revision}
		if r.LostPods != nil {
			lost.Since = r.LostPods.Since
		} else if pod.ChangedAt.After(lost.Since.Time) {
			lost.Since = *gate.Second(pod.ChangedAt)
		}
		if !pod.Ready {
			lost.FailedStarts = failedStarts(&r, pod.Revision) + 1
		}
		d.edit().RestartOf(r.Datacenter, r.Pod).LostPods = &lost
	}
}

// followFailedNode makes an updated node that no longer starts the restarting node again, so that it is treated like
// one that has never started. It reports whether it found one.
func (d *decider) followFailedNode() bool {
	n := firstOf(d.nodes, func(n *node) bool { return d.mayTryOldTemplate(n) && d.isWatched(n) })
	if n == nil {
		return false
	}
	down := cmp.Or(d.downEntry(n), &v1alpha1.DownNode{Since: *gate.Second(d.fact(n).Since)})
	r := d.newRestart(n, v1alpha1.RestartUpdate, d.statusOf(n.set).Revision, down.Since)
	r.Pinned, r.WasUpdated = true, true
	d.setRestarting([]v1alpha1.RestartingNode{r})
	d.awaitNode(n, "start", "")
	return true
}

// mayTryOldTemplate reports whether an updated node no longer starts, and its old template might help.
func (d *decider) mayTryOldTemplate(n *node) bool {
	k := d.statusOf(n.set)
	if !d.exitsAtStart(n) || !hasNewTemplate(k) || !d.canRollBack(n) || d.isUpgrading() {
		return false
	}
	down := d.downEntry(n)
	return down == nil || down.TriedRevision != k.Revision
}

// exitsAtStart reports whether n is down because its containers fail, and not for lack of a machine or an image.
func (d *decider) exitsAtStart(n *node) bool {
	if pod := d.deletedByOperator(n); pod != nil {
		return pod.Answer == nil
	}
	if !d.cannotStart(n) {
		return false
	}
	last := crash{Exit: d.exitOf(n), node: n} // The exits that CannotStart counts may all have come after it was ready.
	return d.isDown(n) && !last.Ended.IsZero() && d.isFailedStart(last, last.Ended)
}

// failedStarts returns how many pods with a revision have failed in a row. r may be nil.
func failedStarts(r *v1alpha1.RestartingNode, revision string) int32 {
	if r == nil || r.LostPods == nil || r.LostPods.Revision != revision {
		return 0
	}
	return r.LostPods.FailedStarts
}

// keepsFailing reports whether n is not ready, and its earlier pods have failed with the same template.
func (d *decider) keepsFailing(n *node) bool {
	return n.pod != nil && !n.pod.Ready && failedStarts(d.restartOf(n), n.pod.Revision) >= maxFailedStarts
}

// describeFailure explains why n cannot start.
func (d *decider) describeFailure(n *node) string {
	if n.pod.CannotStart != "" {
		return n.pod.CannotStart
	}
	text := fmt.Sprintf("%d pods in a row were deleted before they were ready", failedStarts(d.restartOf(n), n.pod.Revision))
	if n.set.Operated {
		text += " (cass-operator does that when Cassandra exits: see the log of container server-system-logger)"
	}
	return text
}

// failRevert marks a restored template as failed if the next pod of n will undo the revert, which would
// otherwise begin again forever.
func (d *decider) failRevert(n *node) {
	k, next := d.statusOf(n.set), n.set.CurrentRevision
	if next == k.FailedRevision && !n.set.runs(next) {
		return // keepOld replaces that revision.
	}
	if d.keepsFailing(n) && !hasNewTemplate(k) && next != k.Revision {
		d.editSet(n.set).FailedRevision = k.Revision
	}
}

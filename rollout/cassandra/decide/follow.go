package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// lastAttempt is the number of the restart attempt that uses the old template.
const lastAttempt int32 = 3

// followNode advances the restart of one node, and reports whether the restart has ended.
func (d *decider) followNode(r *v1alpha1.RestartingNode) bool {
	n := d.find(r.Datacenter, r.Pod)
	switch {
	case n == nil:
		return d.endRemovedNode(r)
	case !n.set.Observed:
		if r.Purpose == v1alpha1.RestartRollback {
			d.pinRevision(n, r) // The next pod may be created at any moment.
		}
		d.cancelIfUnsafe(n, r)
		d.awaitController(n.set)
		return false
	case n.isGone(r):
		return d.bringBack(n, r)
	case r.Cancelled:
		return d.fenceAndEnd(n)
	case n.pod.Ready && r.Purpose == v1alpha1.RestartRollback && d.hasRevertedConfig(n):
		return d.bringDown(n, r)
	case n.hasStarted(r):
		return d.bringBack(n, r)
	case r.Attempt > 1 && n.pod.Revision == r.Revision && !d.cannotStart(n):
		return d.bringBack(n, r) // The process is running again and may yet succeed.
	default:
		return d.bringDown(n, r)
	}
}

// cancelIfUnsafe withdraws an update that the StatefulSet controller has yet to begin, if the ring has a fault by now.
// The controller may be down for minutes, and would then restart the node whatever has happened.
func (d *decider) cancelIfUnsafe(n *node, r *v1alpha1.RestartingNode) {
	if r.Purpose != v1alpha1.RestartUpdate || r.Cancelled || n.isGone(r) {
		return
	}

	if why := d.whyStay(n, r); why != nil && !why.IsUnproven() {
		d.cancel(n, r)
	}
}

// fenceAndEnd ends the restart of n once n is fenced, and reports whether it did. Until then, a stale
// StatefulSet controller or a late write of a former leader could still take n down.
func (d *decider) fenceAndEnd(n *node) bool {
	r := d.restartOf(n)
	if !d.isFenced(n, r) {
		d.fence(n, r)
		d.awaitWorkload("StatefulSet "+n.set.Name, fmt.Sprintf("Weir is making sure that no earlier write can restart %s.", n.title()))
		return false
	}
	d.endRestart(r)
	d.waiting = wait{}
	return true
}

// endRemovedNode ends the restart of a node whose StatefulSet was scaled down or deleted, and reports
// whether it did.
func (d *decider) endRemovedNode(r *v1alpha1.RestartingNode) bool {
	if s := d.set(setOf(r.Datacenter, r.Pod)); s != nil && (!s.Observed || s.Stamp < d.st.Record.ExposureSeq) {
		d.hold(s, "what was allowed before must not happen any more")
		d.awaitController(s)
		return false
	}
	d.endRestart(r)
	return true
}

// bringDown takes down the pod of a restarting node, if that is still safe. It always returns false.
func (d *decider) bringDown(n *node, r *v1alpha1.RestartingNode) bool {
	if why := d.whyStay(n, r); why != nil {
		if r.Purpose == v1alpha1.RestartRollback && d.stage() == v1alpha1.StageRollingBack && !d.isInTheWay(n) {
			d.awaitRollback(n, why)
			return false // Wait instead of canceling: the node must still be rolled back.
		}
		d.awaitRing(why, "")
		if !why.IsUnproven() || !d.mayAwaitProof(n, r) {
			d.cancel(n, r)
		}
		return false
	}
	if late := d.in.Ring.Late(n.set.Datacenter, n.name); late != nil && n.pod.Ready {
		d.awaitRing(late, "") // A slow node is no reason to cancel.
		return false
	}
	d.awaitNode(n, "restart", "")
	if r.Purpose == v1alpha1.RestartUpdate && !r.Pinned {
		if n.set.Partition > d.allowed(n.set) {
			d.release(n, r)
			return false
		}
		if n.pod.Ready && !r.WithRack {
			// The StatefulSet controller replaces this pod. Weir has to delete a pod only if it is
			// unready, or restarts together with its rack.
			return false
		}
	}
	d.replace(n, r)
	return false
}

// release lowers the partition to cover n and the nodes that restart with it.
func (d *decider) release(n *node, r *v1alpha1.RestartingNode) {
	lowest := n.set.First + d.allowed(n.set)
	switch waiting := d.countWaiting(n.set, lowest); {
	case r.WithRack && n.ordinal >= lowest+waiting:
		d.cancel(n, r) // A pod with a lower ordinal went down early.
	case !r.WithRack || n.ordinal == lowest:
		d.do(Effect{
			Kind: EffectRelease, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID,
			Partition: d.allowed(n.set), Above: max(0, waiting-1), Revision: r.Revision, Raise: true, Why: "it is the node's turn",
		})
	}
}

// cancel withdraws a restart. The node stays in the status until it is fenced.
func (d *decider) cancel(n *node, r *v1alpha1.RestartingNode) {
	d.permitFor(r).Cancelled = true
	if r.Purpose == v1alpha1.RestartUpdate {
		d.editSet(n.set).Partition = nil
	}
	d.fence(n, r)
}

// replace deletes the pod of n once its replacement would get the right template.
func (d *decider) replace(n *node, r *v1alpha1.RestartingNode) {
	revision := r.Revision
	if n.set.next(n.ordinal) != revision {
		if !n.set.isComplete() {
			d.pinRevision(n, r)
			return
		}
		// While all pods are new and ready, the StatefulSet controller would reset currentRevision at
		// once. Write it while the pod terminates instead.
		revision = ""
	}
	d.do(Effect{
		Kind: EffectDeletePod, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID,
		Revision: revision, Ready: n.pod.Ready, Raise: true, Why: "the node is to restart",
	})
	if revision == "" && n.set.Partition >= Held { // The next reconcile may be too late for the new pod.
		d.setRevision(n.set, r.Revision, "the next pod is to have this template")
	}
}

// bringBack tracks a node after its pod went down, and reports whether the restart has ended.
func (d *decider) bringBack(n *node, r *v1alpha1.RestartingNode) bool {
	if n.pod == nil || n.pod.Terminating {
		d.awaitNewPod(n)
		d.pinRevision(n, r)
		if d.isBehindDownNode(n) {
			if updates(r) && pinsRevision(r) {
				d.permitFor(r).Cancelled = true // New pods of the set get the old template again.
				return false
			}
			if slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind == EffectSetRevision && e.isOn(n.set) }) {
				return false
			}
			return d.giveUp(n, "its pod is not created until the pods with lower ordinals are ready")
		}
		return false
	}
	if pinsRevision(r) && n.pod.Revision != r.Revision && !n.pod.Ready {
		// The StatefulSet controller created the pod before currentRevision was written, or overwrote
		// that field.
		d.permitFor(r).PodUID = n.pod.UID
		d.awaitNode(n, "get its template", n.title()+" came back with the wrong template and will restart again.")
		return false
	}
	if r.Purpose == v1alpha1.RestartUpdate && n.pod.Revision != r.Revision && d.allowed(n.set) < Held {
		// The pod was evicted and recreated before the StatefulSet controller saw the partition, which
		// would now restart it a second time.
		d.cancel(n, r)
	}
	if r.Cancelled && updates(r) && n.pod.Revision == r.Revision && d.stage() == v1alpha1.StageRollingBack && d.reverseRestart(r) {
		d.awaitNode(n, "get its template", n.title()+" got the new template before the release stopped, and will be rolled back.")
		return false
	}
	if d.cannotStart(n) && !n.pod.Ready {
		return d.handleFailedStart(n, r)
	}
	return d.rejoin(n, r)
}

// rejoin waits for a node to rejoin the ring, and reports whether the restart has ended.
func (d *decider) rejoin(n *node, r *v1alpha1.RestartingNode) bool {
	why := d.in.Ring.WhyNotBack(r.Datacenter, r.Pod, r.HostID)
	if lack := d.whyLacksData(r); lack != nil && (why == nil || lack.Lasting && !why.Lasting) {
		why = lack
	}
	// A rolled-back node may be cut off from a node that still has the new template. The next restart
	// checks that connection.
	if why == nil || why.IsFault && why.Kind == ring.NotConnected && r.Purpose == v1alpha1.RestartRollback && d.stage() == v1alpha1.StageRollingBack && d.nextRollback() != nil {
		return d.completeRestart(n, r)
	}
	if why.IsFault && r.Purpose == v1alpha1.RestartUpdate && n.pod.Revision == r.Revision && d.mayReverse(n, r, why) && d.reverseRestart(r) {
		d.awaitNode(n, "get its template", n.title()+" has not rejoined, and its template is no longer wanted. It will be rolled back first.")
		return false
	}
	d.awaitReturn(n, r, why)
	if why.IsFault && updates(r) && d.needsConsentToGoBack(n) {
		d.waiting.note("It has run the new major version, so it returns to the old one only if you run " + d.command("abort") + ".")
	}
	return false
}

// mayReverse reports whether the update of a node with a fault turns into a rollback, because its template is superseded
// or has failed. A node that lacks its data keeps holding the release until it can restart.
func (d *decider) mayReverse(n *node, r *v1alpha1.RestartingNode, why *ring.Obstacle) bool {
	if k := d.statusOf(n.set); k.Revision == r.Revision && !k.HasFailed() {
		return false
	}
	return why.Kind != ring.DataMissing || !d.isRollbackPaused() && d.whyWait(n, v1alpha1.RestartRollback) == nil
}

// pinRevision makes the next pod of n get r.Revision. This affects every pod that the StatefulSet
// creates meanwhile, so it does not pin the new template while another pod is about to be created.
func (d *decider) pinRevision(n *node, r *v1alpha1.RestartingNode) {
	if !pinsRevision(r) || n.set.next(n.ordinal) == r.Revision || n.set.isComplete() {
		return
	}
	if n.set.Partition < Held {
		// Pods at or above the partition get the newest template regardless of currentRevision.
		if d.allowed(n.set) < Held {
			d.permit()
			d.editSet(n.set).Partition = nil
		}
		d.hold(n.set, "its next pod is to have a template of its own")
		return
	}
	at := slices.IndexFunc(d.nodes, func(other node) bool {
		return other.set == n.set && d.restartOf(&other) == nil && (other.pod == nil || other.pod.Terminating)
	})
	if r.Revision == n.set.UpdateRevision && n.set.Parallel && at >= 0 {
		other, detail := &d.nodes[at], n.title()+" gets its template when the other pods of its StatefulSet exist."
		d.awaitWorkload("all pods of StatefulSet "+n.set.Name, detail)
		if since := d.goneSince(other); d.checkOverdue(other, since) {
			d.waiting = d.overduePodWait(other, since)
			d.waiting.note(detail)
		} else {
			d.waiting.until = d.deadline(other, since) // Nodes take minutes to stop.
		}
		return
	}
	d.setRevision(n.set, r.Revision, "the next pod is to have this template")
}

// completeRestart ends the restart of a node that has rejoined, and reports whether it did.
func (d *decider) completeRestart(n *node, r *v1alpha1.RestartingNode) bool {
	if r.Purpose == v1alpha1.RestartRollback && !r.Cancelled && n.pod.Revision != r.Revision && d.stage() == v1alpha1.StageRollingBack {
		d.retryRollback(n, r)
		return false
	}
	since, isUpdate := r.DownSince, updates(r)
	if !d.fenceAndEnd(n) {
		return false
	}
	if isUpdate {
		d.editUpdate(n.set.Datacenter).RejoinTime = gate.Second(d.in.Now)
		d.setLoad(n, d.fact(n).Load)
		d.queueJob(n, v1alpha1.AfterRestart)
	}
	if f := d.fact(n); hasMissedWrites(f, since.Time) {
		d.markDown(v1alpha1.DownNode{Datacenter: n.set.Datacenter, Pod: n.name, Since: since, MissedWrites: true})
	}
	return true
}

// handleFailedStart retries, rolls back or gives up on a node that cannot start. It reports whether the
// restart has ended.
func (d *decider) handleFailedStart(n *node, r *v1alpha1.RestartingNode) bool {
	if !d.isFenced(n, r) {
		return d.fenceAndEnd(n) // Fence earlier writes before deciding anything.
	}
	trouble, newest := d.describeFailure(n), d.statusOf(n.set).Revision
	d.awaitNode(n, "start", fmt.Sprintf("%s cannot start: %s. It gets a new pod.", n.title(), trouble))
	switch {
	case n.pod.Revision != r.Revision, r.Purpose == v1alpha1.RestartRollback:
		// The node ran with this template before, so the change is not the cause.
		if r.WithRack && !d.rollsBackRunning() { // Another node may have failed because of the change.
			return d.giveUp(n, trouble)
		}
		return d.giveUpAndResume(n, trouble)
	case r.Cancelled, r.Revision != newest && r.Purpose == v1alpha1.RestartUpdate:
		// Do not retry a restart that was canceled, or whose template is superseded.
		return (r.Purpose == v1alpha1.RestartRequest || !d.reverseRestart(r)) && d.giveUp(n, trouble)
	case r.Purpose == v1alpha1.RestartRecovery:
		if r.Revision == newest {
			d.fail(fmt.Sprintf("%s cannot start with the new template either: %s. Push another template, replace the node, or run nodetool removenode", n.title(), trouble))
		}
		return d.giveUp(n, trouble)
	case r.Attempt < lastAttempt-1 && !d.keepsFailing(n):
		// A new pod fixes failures that only look like a bad template, such as swapped addresses.
		next := d.permitFor(r)
		next.Attempt, next.PodUID = lastAttempt-1, n.pod.UID
		d.event(EventWarning, "NodeCannotStart", "Replace", fmt.Sprintf("%s cannot start: %s. It gets one new pod with the same template", n.title(), trouble))
		return false
	case r.Purpose == v1alpha1.RestartRequest:
		return d.giveUp(n, trouble)
	default:
		message := fmt.Sprintf("%s cannot start with the new template: %s", n.title(), trouble)
		if formats := d.newFormats(n); len(formats) > 0 {
			message += ". It has written data in the format " + words.List(formats, 3) + ", which the old version cannot read: rebuild it from its neighbours, or push a template that works"
		}
		d.fail(message)
		d.failRevert(n)
		if r.WithRack && len(d.st.RestartingWith) == 0 {
			d.edit().Restarting.WithRack = false // The rest of its rack has started.
		}
		return !d.reverseRestart(r) && d.giveUp(n, trouble)
	}
}

// giveUpAndResume gives up on a node that fails with its old template too. The change was not at fault,
// so the release continues when the node is back, unless a user or crashes have stopped it.
func (d *decider) giveUpAndResume(n *node, trouble string) bool {
	if d.stage() != v1alpha1.StageRollingBack || d.rollsBackRunning() {
		d.recordFailedRollback(n, d.restartOf(n))
		return d.giveUp(n, trouble)
	}
	if len(d.editedConfig(n.set)) > 0 { // Both templates have read the edit, which may well be the cause.
		return d.giveUp(n, trouble)
	}
	left := false
	if r, k := d.restartOf(n), d.statusOf(n.set); r.WasUpdated && k.HasFailed() {
		// With the template of its peers, the node needs no further restart once it is repaired.
		r = d.permitFor(r)
		r.Purpose, r.Revision, r.PodUID, r.LostPods = v1alpha1.RestartRequest, k.Revision, n.pod.UID, nil
	} else {
		left = d.giveUp(n, trouble)
	}
	d.resumeUpdates()
	r := &d.edit().Release
	r.Stage, r.Cause, r.Message = v1alpha1.StageProgressing, "", ""
	message := fmt.Sprintf("%s cannot start with its old template either: %s", n.title(), trouble)
	d.event(EventWarning, "ChangeNotAtFault", "Wait", words.Join(". ", message, d.configRemedy(n.set)))
	return left
}

// giveUp ends a restart and records the node as down. It returns false until the node is fenced.
func (d *decider) giveUp(n *node, trouble string) bool {
	r := *d.restartOf(n)
	entry := v1alpha1.DownNode{Datacenter: r.Datacenter, Pod: r.Pod, Since: r.DownSince}
	switch {
	case !d.cannotStart(n):
	case r.Purpose == v1alpha1.RestartRollback:
		entry.TriedRevision = d.statusOf(n.set).FailedRevision
	case (r.Purpose != v1alpha1.RestartRequest || r.WasUpdated) && n.pod.Revision == r.Revision:
		entry.TriedRevision = r.Revision
	}
	if !d.fenceAndEnd(n) {
		return false
	}
	d.markDown(entry)
	d.resetRecoveryApproval()
	d.event(EventWarning, "NodeLeftDown", "Wait", fmt.Sprintf("%s stays down: %s", n.title(), trouble))
	return true
}

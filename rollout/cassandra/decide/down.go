package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// defaultHintWindow is used for a node that does not report its max_hint_window.
const defaultHintWindow = 3 * time.Hour

// hasMissedWrites reports whether a node was down for longer than the others keep hints for it.
func hasMissedWrites(f *ring.Fact, since time.Time) bool {
	if !f.IsUp() || f.ChangedAt.IsZero() {
		return false
	}
	return f.ChangedAt.Sub(since) > cmp.Or(f.Answer.MaxHintWindow, defaultHintWindow)
}

// trackDownNodes updates status.ill, which lists the nodes that have been down for long or have missed
// writes. It does not add restarting nodes.
func (d *decider) trackDownNodes() {
	for i := range d.nodes {
		n := &d.nodes[i]
		f := d.fact(n)
		if f == nil || f.State != ring.Down || d.restartOf(n) != nil {
			continue
		}
		if known := d.downEntry(n); known != nil && !known.MissedWrites {
			continue
		}
		if due := f.Since.Add(d.waits.Ill); d.in.Now.Before(due) {
			d.wake(due)
			continue
		}
		st := d.edit()
		d.resetRecoveryApproval()
		if again := d.downEntry(n); again != nil {
			again.MissedWrites = false // Down again. The flag is set again when the node returns.
			continue
		}
		st.Ill = append(st.Ill, v1alpha1.DownNode{Datacenter: n.set.Datacenter, Pod: n.name, Since: *gate.Second(f.Since)})
	}
	for i := len(d.st.Ill) - 1; i >= 0; i-- {
		one := &d.st.Ill[i]
		if one.MissedWrites || d.isUnseen(one.Datacenter, one.Pod) {
			continue
		}
		switch n := d.find(one.Datacenter, one.Pod); {
		case n != nil && d.in.Ring.WhyNotBack(one.Datacenter, one.Pod, "") != nil:
			continue
		case n != nil && hasMissedWrites(d.fact(n), one.Since.Time):
			d.edit().Ill[i].MissedWrites = true
			d.noteReturn(n)
			continue
		case n != nil:
			d.noteReturn(n)
		}
		st := d.edit()
		st.Ill = slices.Delete(st.Ill, i, i+1)
	}
}

// resetRecoveryApproval discards the approval of recovery restarts when another node goes down. The
// approvers did not know about that node, which may be replaying its commit log.
func (d *decider) resetRecoveryApproval() {
	if d.safetyGate(v1alpha1.GateUnhealthy) != nil {
		d.resetGate(v1alpha1.GateUnhealthy)
		d.loadApprovals()
	}
}

// downEntry returns the entry for n in status.ill, or nil.
func (d *decider) downEntry(n *node) *v1alpha1.DownNode {
	return firstOf(d.st.Ill, func(one *v1alpha1.DownNode) bool { return one.Datacenter == n.set.Datacenter && one.Pod == n.name })
}

// ensureHealth reports whether status.ill lets the release continue. After an approval it restarts down
// nodes with the new template, which is often the fix.
func (d *decider) ensureHealth() bool {
	down := d.firstDown()
	if down == nil && d.crashingOldNode() == nil {
		d.withdrawGate(v1alpha1.GateUnhealthy)
	}
	switch {
	case down != nil && d.canRecover(down):
		d.startRecovery(down)
		return false
	case down != nil && d.fact(down).IsUp():
		d.awaitRing(d.in.Ring.WhyNotBack(down.set.Datacenter, down.name, ""), "")
		return false
	case down != nil && slices.ContainsFunc(d.nodes, func(n node) bool { return d.isFrozen(n.set) && d.isDown(&n) }):
		d.awaitEndOf(d.in.Freezes.NoStart) // The queued template may be the fix.
		return false
	case down != nil && d.fact(down) != nil && d.fact(down).Ready:
		d.awaitRing(d.in.Ring.WhyNotBack(down.set.Datacenter, down.name, ""), "")
		return false
	case down != nil:
		o := v1alpha1.RingObstacle{Type: string(ring.NodeDown)}
		d.waiting = wait{
			reason: WaitHeld, short: down.title() + " to be up", pods: down.pods(), obstacle: o,
			summary: describeObstacle(o, down.pods()), detail: d.describeDown(down) + " Healthy nodes wait for it.",
			remedy:   "Repair it, push a template that fixes it, or remove it from the ring with nodetool removenode.",
			decision: "To give it a new pod, run " + d.command("retry") + ".",
		}
		if down.set.queued != "" { // A frozen one is handled above.
			d.waiting.note("Weir withholds the newest template, which has failed before. Any edit, such as an annotation, makes it a new one.")
		}
		return false
	}
	var missed []string
	for _, one := range d.st.Ill { // Only nodes with missed writes remain.
		missed = append(missed, one.Pod+" ("+one.Datacenter+")")
	}
	if len(missed) == 0 {
		return true
	}
	if !d.requireApproval(v1alpha1.GateRepaired, fmt.Sprintf("%s was down for longer than max_hint_window and has missed writes. Run nodetool repair on it before another node restarts.", words.List(missed, 3))) {
		return false
	}
	st := d.edit()
	st.Ill = slices.DeleteFunc(st.Ill, func(one v1alpha1.DownNode) bool { return one.MissedWrites })
	d.resetGate(v1alpha1.GateRepaired)
	return true
}

// firstDown returns the down node to handle first, or nil. It prefers a node that a new template may fix, and
// then the lowest ordinal, because OrderedReady creates no pod until all lower ordinals are ready.
func (d *decider) firstDown() *node {
	var down *node
	for i := len(d.nodes) - 1; i >= 0; i-- {
		n := &d.nodes[i]
		if entry := d.downEntry(n); entry != nil && !entry.MissedWrites && (down == nil || !d.canRecover(down) && d.canRecover(n)) {
			down = n
		}
	}
	return down
}

// canRecover reports whether a down node has a newer template that it has not tried.
func (d *decider) canRecover(n *node) bool {
	entry, k := d.downEntry(n), d.statusOf(n.set)
	return d.isOld(n) && !n.pod.Ready && !n.pod.Terminating && entry.TriedRevision != k.Revision
}

// describeDown returns a message about when n went down and the state of its pod.
func (d *decider) describeDown(n *node) string {
	text := n.title() + " has been down since " + words.Moment(d.downEntry(n).Since.Time)
	switch {
	case n.pod == nil:
		return text + ": it has no pod."
	case d.cannotStart(n):
		return text + ": " + n.pod.CannotStart + "."
	}
	return text + ". Its process is running and may be replaying its commit log."
}

// startRecovery restarts a down node with the new template, once that is approved.
func (d *decider) startRecovery(n *node) {
	if n.set.Datacenter != d.st.Datacenter {
		d.enter(n.set.Datacenter) // The approval must cover this datacenter's templates.
	}
	if !d.isReturning(n) && d.awaitFreeze() || !d.acceptVersion(n) {
		return
	}
	summary := d.describeDown(n)
	all := summary
	for i := range d.nodes { // The approval covers all down nodes of the datacenter, even without a pod.
		other := &d.nodes[i]
		if entry := d.downEntry(other); other != n && other.set.Datacenter == n.set.Datacenter && entry != nil && !entry.MissedWrites {
			all += " " + d.describeDown(other)
		}
	}
	if !d.requireApproval(v1alpha1.GateUnhealthy, all+" The StatefulSet has a newer template. With your approval Weir gives it to the nodes that are down, one by one.") {
		return
	}
	d.restart(n, v1alpha1.RestartRecovery, d.statusOf(n.set).Revision, d.downEntry(n).Since)
	d.event(EventNormal, "CureStarted", "Restart", summary+" It gets the newest template")
}

// newRestart returns the status entry for a restart of n that takes no pod down yet.
func (d *decider) newRestart(n *node, purpose v1alpha1.RestartPurpose, revision string, since metav1.Time) v1alpha1.RestartingNode {
	r := v1alpha1.RestartingNode{Datacenter: n.set.Datacenter, Pod: n.name, Purpose: purpose, Revision: revision, DownSince: since, Attempt: 1, Load: d.takeLoad(n)}
	if f := d.fact(n); f != nil {
		r.HostID, r.Load = f.HostID, max(r.Load, f.Load)
	}
	return r
}

// restart records n and the nodes in with as restarting, and starts to take them down.
func (d *decider) restart(n *node, purpose v1alpha1.RestartPurpose, revision string, since metav1.Time, with ...*node) {
	var all []v1alpha1.RestartingNode
	nodes := append([]*node{n}, with...)
	for _, n := range nodes {
		r := d.newRestart(n, purpose, revision, since)
		r.PodUID, r.WithRack, r.Pinned = n.pod.UID, len(with) > 0, purpose == v1alpha1.RestartUpdate && n.set.queued != ""
		if d.fact(n).IsRepairing() {
			d.event(EventWarning, "RepairInterrupted", "Restart", n.title()+" restarts during a repair. That repair will fail and has to run again")
		}
		if updates(&r) {
			d.useUpPreparation(n)
			d.recordFallback(n)
			d.setLoad(n, r.Load)
		}
		all = append(all, r)
	}
	d.setRestarting(all)
	st, r := d.permit(), &all[0]
	st.Release.UpdateStarted = st.Release.UpdateStarted || updates(r) && !d.isReturning(n)
	if updates(r) {
		d.setGatesPending(r.Datacenter, true)
		d.beginUpdate()
		d.ensureBaseline(r.Datacenter)
	}
	if purpose == v1alpha1.RestartUpdate {
		// After an edit or scaling, a step can get more nodes. Its soak time and analysis must cover them.
		st.Release.VerifiedAt = nil
		st.Release.Gates = slices.DeleteFunc(slices.Clone(st.Release.Gates), func(g v1alpha1.GateStatus) bool { return g.Type != v1alpha1.GateApproval })
	}
	if updates(r) && len(st.Release.Formats) == 0 {
		st.Release.Formats = d.in.Ring.Formats()
	}
	if updates(r) && st.Release.MajorVersion == 0 {
		st.Release.MajorVersion, _ = d.in.Ring.Majors()
	}
	if d.in.Rollout.Spec.Analysis != nil && st.Release.StepIndex != atEntry {
		st.Release.VerifiedAt = nil // Keep the restart out of the analyzed metrics.
	}
	// Keep entries with MissedWrites, because a restart does not repair the node.
	st.Ill = slices.DeleteFunc(st.Ill, func(one v1alpha1.DownNode) bool {
		return !one.MissedWrites && st.RestartOf(one.Datacenter, one.Pod) != nil
	})
	d.bringDown(nodes[len(with)], &all[len(with)]) // The last node determines the partition.
}

// markDown adds a node to status.ill. If the node is already listed for missed writes, it keeps the
// earlier time.
func (d *decider) markDown(one v1alpha1.DownNode) {
	st := d.edit()
	before := firstOf(st.Ill, func(e *v1alpha1.DownNode) bool { return e.Datacenter == one.Datacenter && e.Pod == one.Pod })
	if before != nil {
		one.Since = before.Since
		*before = one
		return
	}
	st.Ill = append(st.Ill, one)
}

// isBehindDownNode reports whether the pod of n cannot be created because a node with a lower ordinal is down.
func (d *decider) isBehindDownNode(n *node) bool {
	return !n.set.Parallel && n.pod == nil && slices.ContainsFunc(d.st.Ill, func(entry v1alpha1.DownNode) bool {
		other := d.find(entry.Datacenter, entry.Pod)
		return !entry.MissedWrites && other != nil && other.set == n.set && other.ordinal < n.ordinal && (other.pod == nil || !other.pod.Ready)
	})
}

// recoverable returns the next candidate for a recovery restart, or nil.
func (d *decider) recoverable() *node {
	if n := d.firstDown(); n != nil && d.canRecover(n) {
		return n
	}
	return nil
}

package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// lastAttempt is the one with the old template.
const lastAttempt int32 = 3

// followNode brings a restarting node down and back. It is true when its restart has ended.
func (d *decider) followNode(r *v1alpha1.RestartingNode) bool {
	n := d.find(r.Datacenter, r.Pod)
	switch {
	case n == nil:
		return d.letVanish(r)
	case !n.set.Observed:
		if r.Purpose == v1alpha1.RestartTakeBack {
			d.steer(n, r) // That cannot wait: the next pod may be made any moment.
		}
		d.awaitController(n.set)
		return false
	case n.isGone(r):
		return d.bringBack(n, r)
	case r.Cancelled:
		return d.let(n)
	case n.pod.Ready && n.pod.Revision == r.Revision && (r.Purpose != v1alpha1.RestartRequest || r.Attempt > 1):
		return d.bringBack(n, r) // It has started after all, and need not go down once more.
	case r.Attempt > 1 && n.pod.Revision == r.Revision && !d.cannotStart(n):
		return d.bringBack(n, r) // Its process runs again, and may start this time.
	default:
		return d.bringDown(n, r)
	}
}

// let lets the next node restart, once nothing older can take this one down. The controller of
// its set acts on its own cache, and a write of a former leader may be on its way.
func (d *decider) let(n *node) bool {
	r := d.restartOf(n)
	if !d.isSealed(n, r) {
		d.seal(n, r)
		d.await(WaitWorkload, "StatefulSet "+n.set.Name, fmt.Sprintf("Weir is making sure that no earlier write can restart %s.", n.title()))
		return false
	}
	d.endRestart(r)
	d.waiting = Waiting{}
	return true
}

// letVanish forgets a node that somebody has scaled away, or whose set is gone.
func (d *decider) letVanish(r *v1alpha1.RestartingNode) bool {
	if s := d.set(setOf(r.Datacenter, r.Pod)); s != nil && (!s.Observed || s.Stamp < d.st.Record.ExposureSeq) {
		d.hold(s, "what was allowed before must not happen any more")
		d.awaitController(s)
		return false
	}
	d.endRestart(r)
	return true
}

// bringDown lets a pod go down that is still there, as long as it may.
func (d *decider) bringDown(n *node, r *v1alpha1.RestartingNode) bool {
	if why := d.whyStay(n, r); why != nil {
		if r.Purpose == v1alpha1.RestartTakeBack && d.stage() == v1alpha1.StageRollingBack && !d.isInTheWay(n) {
			d.awaitRollback(n, why)
			return false // It has to go back all the same, when it may.
		}
		d.awaitRing(why, why.Text())
		d.cancel(n, r)
		return false
	}
	if late := d.in.Ring.Late(n.set.Datacenter, n.name); late != nil && n.pod.Ready {
		d.awaitRing(late, late.Text()) // It may only be slow, which is no reason to cancel.
		return false
	}
	d.await(WaitBack, n.title()+" to restart", n.title()+" is restarting.")
	if r.Purpose == v1alpha1.RestartUpdate {
		if n.set.Partition > d.allowed(n.set) {
			d.release(n, r)
			return false
		}
		if n.pod.Ready && !r.WithRack {
			// The controller of its set replaces it, but one pod at a time. One that is not ready it may leave alone.
			return false
		}
	}
	d.replace(n, r)
	return false
}

// release lowers the partition for a node and those above it that restart with it.
func (d *decider) release(n *node, r *v1alpha1.RestartingNode) {
	lowest := n.set.First + d.allowed(n.set)
	switch waiting := d.countWaiting(n.set, lowest); {
	case r.WithRack && n.ordinal >= lowest+waiting:
		d.cancel(n, r) // A pod below it has gone before its time.
	case !r.WithRack || n.ordinal == lowest:
		d.do(Effect{
			Kind: EffectRelease, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID,
			Partition: d.allowed(n.set), Above: max(0, waiting-1), Revision: r.Revision, Raise: true, Why: "it is the node's turn",
		})
	}
}

// cancel withdraws a restart. The node stays on record until the seal is in place.
func (d *decider) cancel(n *node, r *v1alpha1.RestartingNode) {
	d.permitFor(r).Cancelled = true
	if r.Purpose == v1alpha1.RestartUpdate {
		d.remember(n.set).Partition = nil
	}
	d.seal(n, r)
}

// replace deletes a pod, when the next one will have the right template.
func (d *decider) replace(n *node, r *v1alpha1.RestartingNode) {
	revision := r.Revision
	if n.set.next(n.ordinal) != revision {
		if !n.set.isComplete() {
			d.steer(n, r)
			return
		}
		// While all pods are new and ready, the controller would correct the revision at once. It
		// is written while the pod terminates.
		revision = ""
	}
	d.do(Effect{
		Kind: EffectDeletePod, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID,
		Revision: revision, Ready: n.pod.Ready, Raise: true, Why: "the node is to restart",
	})
	if revision == "" && n.set.Partition >= Held { // The next pass may come after the next pod.
		d.setRevision(n.set, r.Revision, "the next pod is to have this template")
	}
}

// bringBack follows a node whose pod has gone, until it is back.
func (d *decider) bringBack(n *node, r *v1alpha1.RestartingNode) bool {
	if n.pod == nil || n.pod.Terminating {
		d.awaitNewPod(n)
		d.steer(n, r)
		if d.isBehindIll(n) {
			if r.Purpose == v1alpha1.RestartCure && !r.Cancelled {
				d.permitFor(r).Cancelled = true // The set's next pods get their old template again.
				return false
			}
			if slices.ContainsFunc(d.effects, func(e Effect) bool { return e.Kind == EffectSetRevision && e.isOn(n.set) }) {
				return false
			}
			return d.giveUp(n, "its pod is not created until the pods with lower ordinals are ready")
		}
		return false
	}
	if steers(r) && n.pod.Revision != r.Revision && !n.pod.Ready {
		// The controller was faster than the revision, or has overwritten it.
		d.permitFor(r).PodUID = n.pod.UID
		d.await(WaitBack, n.title()+" to get its template", n.title()+" came back with the wrong template and will restart again.")
		return false
	}
	if r.Purpose == v1alpha1.RestartUpdate && n.pod.Revision != r.Revision && d.allowed(n.set) < Held {
		// It was evicted, and recreated before the controller saw the partition. That would restart it again.
		d.cancel(n, r)
	}
	if r.Cancelled && updates(r) && n.pod.Revision == r.Revision && d.stage() == v1alpha1.StageRollingBack && d.turnBack(r) {
		d.await(WaitBack, n.title()+" to get its template", n.title()+" got the new template before the release stopped, and will be rolled back.")
		return false
	}
	if d.cannotStart(n) && !n.pod.Ready {
		return d.tryAgain(n, r)
	}
	return d.rejoin(n, r)
}

// rejoin follows a node that may still start, until the ring has it back.
func (d *decider) rejoin(n *node, r *v1alpha1.RestartingNode) bool {
	why := d.in.Ring.WhyNotBack(r.Datacenter, r.Pod, r.HostID)
	// A node that is rolled back may be cut off from one that has yet to be. The next restart checks that.
	if why == nil || why.IsFault && why.Kind == ring.NotConnected && r.Purpose == v1alpha1.RestartTakeBack && d.stage() == v1alpha1.StageRollingBack && d.nextBack() != nil {
		return d.welcome(n, r)
	}
	if why.IsFault && r.Purpose == v1alpha1.RestartUpdate && n.pod.Revision == r.Revision && d.known(n.set).Revision != r.Revision && d.turnBack(r) {
		d.await(WaitBack, n.title()+" to get its template", n.title()+" has not rejoined, and its StatefulSet has another template by now. It will be rolled back first.")
		return false
	}
	d.awaitReturn(n, r, why)
	return false
}

// steer sees to it that the next pod of a node gets its template. So do all others of the set
// that are made in the meantime: a new one is not given away while another pod is to be made.
func (d *decider) steer(n *node, r *v1alpha1.RestartingNode) {
	if !steers(r) || n.set.next(n.ordinal) == r.Revision || n.set.isComplete() {
		return
	}
	if n.set.Partition < Held {
		// Above the partition pods get the newest template, whatever the revision says.
		if d.allowed(n.set) < Held {
			d.permit()
			d.remember(n.set).Partition = nil
		}
		d.hold(n.set, "its next pod is to have a template of its own")
		return
	}
	if r.Revision == n.set.UpdateRevision && n.set.Parallel && slices.ContainsFunc(d.nodes, func(other node) bool {
		return other.set == n.set && other.ordinal != n.ordinal && (other.pod == nil || other.pod.Terminating)
	}) {
		d.await(WaitWorkload, "all pods of StatefulSet "+n.set.Name, fmt.Sprintf("%s gets its template when the other pods of its StatefulSet exist.", n.title()))
		return
	}
	d.setRevision(n.set, r.Revision, "the next pod is to have this template")
}

// welcome ends the restart of a node that is back.
func (d *decider) welcome(n *node, r *v1alpha1.RestartingNode) bool {
	if r.Purpose == v1alpha1.RestartTakeBack && !r.Cancelled && n.pod.Revision != r.Revision && d.stage() == v1alpha1.StageRollingBack {
		d.missedTakeBack(n, r)
		return false
	}
	since := r.DownSince
	if !d.let(n) {
		return false
	}
	if f := d.fact(n); hasMissedWrites(f, since.Time) {
		d.markIll(v1alpha1.IllNode{Datacenter: n.set.Datacenter, Pod: n.name, Since: since, MissedWrites: true})
	}
	return true
}

// tryAgain decides about a node that cannot start.
func (d *decider) tryAgain(n *node, r *v1alpha1.RestartingNode) bool {
	if !d.isSealed(n, r) {
		return d.let(n) // Whatever comes of it, what was written before must be past.
	}
	trouble, newest := n.pod.CannotStart, d.known(n.set).Revision
	d.await(WaitBack, n.title()+" to start", fmt.Sprintf("%s cannot start: %s. It gets a new pod.", n.title(), trouble))
	switch {
	case n.pod.Revision != r.Revision, r.Purpose == v1alpha1.RestartTakeBack:
		// It has the template with which it ran before: what keeps it from starting is no change.
		if r.WithRack { // Another node may have failed because of the change.
			return d.giveUp(n, trouble)
		}
		return d.acquit(n, trouble)
	case r.Cancelled, r.Revision != newest && r.Purpose == v1alpha1.RestartUpdate:
		// It went down after all, or a newer template is there: this one is not worth an attempt.
		return (r.Purpose == v1alpha1.RestartRequest || !d.turnBack(r)) && d.giveUp(n, trouble)
	case r.Purpose == v1alpha1.RestartCure:
		if r.Revision == newest {
			d.fail(fmt.Sprintf("%s cannot start with the new template either: %s. Push another template, replace the node, or run nodetool removenode", n.title(), trouble))
		}
		return d.giveUp(n, trouble)
	case r.Attempt < lastAttempt-1:
		// That cures what only looks like a bad template, such as swapped addresses.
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
		return !d.turnBack(r) && d.giveUp(n, trouble)
	}
}

// acquit leaves a node that does not start with its old template either. Then the change was
// not at fault, and the release goes on when the node is back, unless people have ended it.
func (d *decider) acquit(n *node, trouble string) bool {
	left := d.giveUp(n, trouble)
	st := d.edit()
	if d.stage() == v1alpha1.StageRollingBack && st.Release.Cause == v1alpha1.CauseFailed {
		d.forgetFailures()
		st.Release.Stage, st.Release.Cause, st.Release.Message = v1alpha1.StageProgressing, "", ""
		d.event(EventWarning, "ChangeNotAtFault", "Wait", fmt.Sprintf("%s cannot start with its old template either: %s", n.title(), trouble))
	}
	return left
}

// giveUp leaves a node down. It is ill from now on.
func (d *decider) giveUp(n *node, trouble string) bool {
	r := *d.restartOf(n)
	ill := v1alpha1.IllNode{Datacenter: r.Datacenter, Pod: r.Pod, Since: r.DownSince}
	switch {
	case !d.cannotStart(n):
	case r.Purpose == v1alpha1.RestartTakeBack:
		ill.TriedRevision = d.known(n.set).FailedRevision
	case r.Purpose != v1alpha1.RestartRequest && n.pod.Revision == r.Revision:
		ill.TriedRevision = r.Revision
	}
	if !d.let(n) {
		return false
	}
	d.markIll(ill)
	d.askAgain()
	d.event(EventWarning, "NodeLeftDown", "Wait", fmt.Sprintf("%s stays down: %s", n.title(), trouble))
	return true
}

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

// follow brings the restarting node down and back. It is true when no node is restarting, so
// that the next one may.
func (d *decider) follow() bool {
	r := d.st.Restarting
	if r == nil {
		return true
	}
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
	r := d.st.Restarting
	if !d.isSealed(n, r) {
		d.seal(n, r)
		d.await(WaitWorkload, "StatefulSet "+n.set.Name, fmt.Sprintf("Weir is making sure that no earlier write can restart %s.", n.title()))
		return false
	}
	d.edit().Restarting, d.waiting = nil, Waiting{}
	return true
}

// letVanish forgets a node that somebody has scaled away, or whose set is gone.
func (d *decider) letVanish(r *v1alpha1.RestartingNode) bool {
	if s := d.set(setOf(r.Datacenter, r.Pod)); s != nil && (!s.Observed || s.Stamp < d.st.Record.ExposureSeq) {
		d.hold(s, "what was allowed before must not happen any more")
		d.awaitController(s)
		return false
	}
	d.edit().Restarting = nil
	return true
}

// bringDown lets a pod go down that is still there, as long as it may.
func (d *decider) bringDown(n *node, r *v1alpha1.RestartingNode) bool {
	if why := d.whyStay(n, r); why != nil {
		d.awaitRing(why, why.Text())
		if sick := d.sickest(); r.Purpose == v1alpha1.RestartTakeBack && d.stage() == v1alpha1.StageRollingBack && (sick == nil || !d.canCure(sick)) {
			return false // It has to go back all the same, when it may. But a cure would wait for that for ever.
		}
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
			d.do(Effect{
				Kind: EffectRelease, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID,
				Partition: d.allowed(n.set), Revision: r.Revision, Raise: true, Why: "it is the node's turn",
			})
			return false
		}
		if n.pod.Ready {
			return false // The controller of its set replaces it. One that is not ready it may leave alone.
		}
	}
	d.replace(n, r)
	return false
}

// cancel withdraws a restart. The node stays on record until the seal is in place.
func (d *decider) cancel(n *node, r *v1alpha1.RestartingNode) {
	d.permit().Restarting.Cancelled = true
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

// whyStay is why the restarting node may not go down after all, nil if it may.
func (d *decider) whyStay(n *node, r *v1alpha1.RestartingNode) *ring.Obstacle {
	k := d.known(n.set)
	switch {
	case r.Purpose == v1alpha1.RestartUpdate && (k.Revision != r.Revision || k.Partition == nil),
		r.Purpose == v1alpha1.RestartCure && k.Revision != r.Revision:
		return &ring.Obstacle{Short: "the newest template", Message: "StatefulSet " + n.set.Name + " has a newer template."}
	case r.Purpose == v1alpha1.RestartCure && n.pod.Ready:
		return &ring.Obstacle{Short: n.title() + " to be back", Message: n.title() + " has recovered without a restart."}
	case !n.pod.Ready && (r.Purpose == v1alpha1.RestartCure || d.isDown(n)):
		return nil // It serves nothing.
	case (r.Purpose == v1alpha1.RestartUpdate || r.Purpose == v1alpha1.RestartRequest) && d.in.Rollout.Spec.Paused:
		return &ring.Obstacle{Short: "spec.paused to be false", Message: "The release is paused."}
	case len(d.problems) > 0:
		return &ring.Obstacle{Short: "a problem to be fixed", Message: d.problems[0].Message}
	}
	if r.Purpose == v1alpha1.RestartUpdate && d.st.Upgrade != nil {
		if o := d.in.Ring.WhyRepairing(); o != nil {
			return o
		}
	}
	// A node whose pod is not ready may serve all the same. It may be ill itself, but no other.
	return d.obstacle(n, r.Purpose == v1alpha1.RestartRequest || !n.pod.Ready)
}

// whyWait is why no restart of a node may begin now, nil if it may.
func (d *decider) whyWait(n *node, asked bool) *ring.Obstacle {
	if o := d.obstacle(n, asked); o != nil {
		return o
	}
	return d.in.Ring.Late(n.set.Datacenter, n.name)
}

// isDown reports whether a node is known to be down.
func (d *decider) isDown(n *node) bool {
	f := d.fact(n)
	return f != nil && f.State == ring.Down
}

// obstacle is why the ring forbids the restart of a node, nil if it does not.
func (d *decider) obstacle(n *node, asked bool) *ring.Obstacle {
	return d.in.Ring.Obstacle(n.set.Datacenter, n.name, ring.Terms{AllowUnavailable: d.in.Rollout.Spec.AllowUnavailable, Asked: asked})
}

// bringBack follows a node whose pod has gone, until it is back.
func (d *decider) bringBack(n *node, r *v1alpha1.RestartingNode) bool {
	if n.pod == nil || n.pod.Terminating {
		d.awaitNewPod(n)
		d.steer(n, r)
		if d.isBehindIll(n) {
			if r.Purpose == v1alpha1.RestartCure && !r.Cancelled {
				d.permit().Restarting.Cancelled = true // The set's next pods get their old template again.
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
		d.permit().Restarting.PodUID = n.pod.UID
		d.await(WaitBack, n.title()+" to get its template", n.title()+" came back with the wrong template and will restart again.")
		return false
	}
	if r.Purpose == v1alpha1.RestartUpdate && n.pod.Revision != r.Revision && d.allowed(n.set) < Held {
		// It was evicted, and recreated before the controller saw the partition. That would restart it again.
		d.cancel(n, r)
	}
	if r.Cancelled && updates(r) && n.pod.Revision == r.Revision && d.stage() == v1alpha1.StageRollingBack && d.turnBack() {
		d.await(WaitBack, n.title()+" to get its template", n.title()+" got the new template before the release stopped, and will be rolled back.")
		return false
	}
	if d.cannotStart(n) && !n.pod.Ready {
		return d.tryAgain(n, r)
	}
	why := d.in.Ring.WhyNotBack(r.Datacenter, r.Pod, r.HostID)
	if why == nil {
		return d.welcome(n, r)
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
		return d.acquit(n, trouble)
	case r.Cancelled, r.Revision != newest && r.Purpose == v1alpha1.RestartUpdate:
		// It went down after all, or a newer template is there: this one is not worth an attempt.
		return !d.turnBack() && d.giveUp(n, trouble)
	case r.Purpose == v1alpha1.RestartCure:
		if r.Revision == newest {
			d.fail(fmt.Sprintf("%s cannot start with the new template either: %s. Push another template, replace the node, or run nodetool removenode", n.title(), trouble))
		}
		return d.giveUp(n, trouble)
	case r.Attempt < lastAttempt-1:
		// That cures what only looks like a bad template, such as swapped addresses.
		next := d.permit().Restarting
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
		return !d.turnBack() && d.giveUp(n, trouble)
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
	r := *d.st.Restarting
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

package decide

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// defaultHintWindow is for how long Cassandra keeps hints where a node does not say.
const defaultHintWindow = 3 * time.Hour

// hasMissedWrites reports whether a node was down for longer than the others keep hints for it.
func hasMissedWrites(f *ring.Fact, since time.Time) bool {
	if !f.IsUp() || f.ChangedAt.IsZero() {
		return false
	}
	window := f.Answer.MaxHintWindow
	if window == 0 {
		window = defaultHintWindow
	}
	return f.ChangedAt.Sub(since) > window
}

// watchIll keeps the list of the nodes that are ill, and of those that have missed writes. The
// restarting node is not on it.
func (d *decider) watchIll() {
	for i := range d.nodes {
		n := &d.nodes[i]
		f := d.fact(n)
		if f == nil || f.State != ring.Down || d.restartOf(n) != nil {
			continue
		}
		if known := d.illness(n); known != nil && !known.MissedWrites {
			continue
		}
		if ill := f.Since.Add(d.waits.Ill); d.in.Now.Before(ill) {
			d.wake(ill)
			continue
		}
		st := d.edit()
		d.askAgain()
		if again := d.illness(n); again != nil {
			again.MissedWrites = false // It had been back, and has still to be repaired when it is once more.
			continue
		}
		st.Ill = append(st.Ill, v1alpha1.IllNode{Datacenter: n.set.Datacenter, Pod: n.name, Since: *gate.Second(f.Since)})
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
			continue
		}
		st := d.edit()
		st.Ill = slices.Delete(st.Ill, i, i+1)
	}
}

// askAgain ends the approval of a cure when another node falls ill. People did not hear of that
// node, which may be replaying its commit log.
func (d *decider) askAgain() {
	if d.asked(v1alpha1.GateUnhealthy) != nil {
		d.forget(v1alpha1.GateUnhealthy)
		d.listen()
	}
}

// illness is what was recorded of an ill node, nil for a healthy one.
func (d *decider) illness(n *node) *v1alpha1.IllNode {
	for i := range d.st.Ill {
		if one := &d.st.Ill[i]; one.Datacenter == n.set.Datacenter && one.Pod == n.name {
			return one
		}
	}
	return nil
}

// ensureHealth is true when no node is ill. It gives ill nodes the new template, since often
// that is what mends them, and asks people before.
func (d *decider) ensureHealth() bool {
	sick := d.sickest()
	if sick == nil {
		d.withdraw(v1alpha1.GateUnhealthy)
	}
	switch {
	case sick != nil && d.canCure(sick):
		d.cure(sick)
		return false
	case sick != nil && d.fact(sick).IsUp():
		o := d.in.Ring.WhyNotBack(sick.set.Datacenter, sick.name, "")
		d.awaitRing(o, o.Text())
		return false
	case sick != nil:
		d.await(WaitHeld, sick.title()+" to be up", d.sayIll(sick)+" Healthy nodes wait for it. Push a template that fixes it, run "+words.Command("retry", d.reference())+
			" to give it a new pod, or remove it from the ring with nodetool removenode.")
		return false
	}
	var missed []string
	for _, one := range d.st.Ill { // Those that are down were dealt with.
		missed = append(missed, one.Pod+" ("+one.Datacenter+")")
	}
	if len(missed) == 0 {
		return true
	}
	if !d.ask(v1alpha1.GateRepaired, fmt.Sprintf("%s was down for longer than max_hint_window and has missed writes. Run nodetool repair on it before another node restarts.", words.List(missed, 3))) {
		return false
	}
	st := d.edit()
	st.Ill = slices.DeleteFunc(st.Ill, func(one v1alpha1.IllNode) bool { return one.MissedWrites })
	d.forget(v1alpha1.GateRepaired)
	return true
}

// sickest is the ill node with which to begin, nil if none is down: one that a new template may
// cure, with the lowest ordinal, since with OrderedReady no pod is made before those below it
// are ready.
func (d *decider) sickest() *node {
	var sick *node
	for i := len(d.nodes) - 1; i >= 0; i-- {
		n := &d.nodes[i]
		if ill := d.illness(n); ill != nil && !ill.MissedWrites && (sick == nil || !d.canCure(sick) && d.canCure(n)) {
			sick = n
		}
	}
	return sick
}

// canCure reports whether a newer template may mend an ill node.
func (d *decider) canCure(n *node) bool {
	ill, k := d.illness(n), d.known(n.set)
	return d.isOld(n) && !n.pod.Ready && !n.pod.Terminating && ill.TriedRevision != k.Revision
}

// sayIll says since when a node has been down, and what its containers do.
func (d *decider) sayIll(n *node) string {
	text := n.title() + " has been down since " + words.Clock(d.illness(n).Since.Time)
	switch {
	case n.pod == nil:
		return text + ": it has no pod."
	case d.cannotStart(n):
		return text + ": " + n.pod.CannotStart + "."
	}
	return text + ". Its process is running and may be replaying its commit log."
}

// cure gives an ill node the new template, when people agree.
func (d *decider) cure(n *node) {
	if n.set.Datacenter != d.st.Datacenter {
		d.enter(n.set.Datacenter) // The approval is for the templates there.
	}
	if !d.acceptVersion(n) {
		return
	}
	story := d.sayIll(n)
	all := story
	for i := range d.nodes { // The approval covers them all, also those that have no pod yet.
		other := &d.nodes[i]
		if ill := d.illness(other); other != n && other.set.Datacenter == n.set.Datacenter && ill != nil && !ill.MissedWrites {
			all += " " + d.sayIll(other)
		}
	}
	if !d.ask(v1alpha1.GateUnhealthy, all+" The StatefulSet has a newer template. With your approval Weir gives it to the nodes that are down, one by one.") {
		return
	}
	d.restart(n, v1alpha1.RestartCure, d.known(n.set).Revision, d.illness(n).Since)
	d.event(EventNormal, "CureStarted", "Restart", story+" It gets the newest template")
}

// restart records which node goes down next, and which others with it, and lets them.
func (d *decider) restart(n *node, purpose v1alpha1.RestartPurpose, revision string, since metav1.Time, with ...*node) {
	var all []v1alpha1.RestartingNode
	nodes := append([]*node{n}, with...)
	for _, n := range nodes {
		r := v1alpha1.RestartingNode{
			Datacenter: n.set.Datacenter, Pod: n.name, PodUID: n.pod.UID, Purpose: purpose, Revision: revision, DownSince: since, Attempt: 1,
			WithRack: len(with) > 0,
		}
		if f := d.fact(n); f != nil {
			r.HostID = f.HostID
		}
		if d.fact(n).IsRepairing() {
			d.event(EventWarning, "RepairInterrupted", "Restart", n.title()+" restarts during a repair. That repair will fail and has to run again")
		}
		all = append(all, r)
	}
	d.setRestarting(all)
	st, r := d.permit(), &all[0]
	if updates(r) && len(st.Release.Formats) == 0 {
		st.Release.Formats = d.in.Ring.Formats()
	}
	if updates(r) && st.Release.MajorVersion == 0 {
		st.Release.MajorVersion, _ = d.in.Ring.Majors()
	}
	if d.in.Rollout.Spec.Analysis != nil && st.Release.StepIndex != atEntry {
		st.Release.VerifiedAt = nil // The metrics of a restart say nothing about the template.
	}
	// What it has missed before it has missed still.
	st.Ill = slices.DeleteFunc(st.Ill, func(one v1alpha1.IllNode) bool {
		return !one.MissedWrites && st.RestartOf(one.Datacenter, one.Pod) != nil
	})
	d.bringDown(nodes[len(with)], &all[len(with)]) // The partition goes down to the last.
}

// markIll puts a node on the list, which may be there already, since it has missed writes.
func (d *decider) markIll(one v1alpha1.IllNode) {
	st := d.edit()
	for i := range st.Ill {
		if before := &st.Ill[i]; before.Datacenter == one.Datacenter && before.Pod == one.Pod {
			one.Since = before.Since
			*before = one
			return
		}
	}
	st.Ill = append(st.Ill, one)
}

// isBehindIll reports whether the pod of a node is not made because one with a lower ordinal is
// ill. Then both are.
func (d *decider) isBehindIll(n *node) bool {
	return !n.set.Parallel && n.pod == nil && slices.ContainsFunc(d.st.Ill, func(ill v1alpha1.IllNode) bool {
		other := d.find(ill.Datacenter, ill.Pod)
		return !ill.MissedWrites && other != nil && other.set == n.set && other.ordinal < n.ordinal && (other.pod == nil || !other.pod.Ready)
	})
}

// curable returns the node that is most in need of a cure if it can have one, or nil.
func (d *decider) curable() *node {
	if n := d.sickest(); n != nil && d.canCure(n) {
		return n
	}
	return nil
}

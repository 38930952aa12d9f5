package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// follow advances all restarts, and reports whether they have all ended.
func (d *decider) follow() bool { return d.followRestarts() && !d.awaitData() }

func (d *decider) followRestarts() bool {
	r := d.st.Restarting
	if r == nil || !r.WithRack {
		return r == nil || d.followNode(r)
	}
	set, all := d.set(setOf(r.Datacenter, r.Pod)), d.st.RestartingNodes()
	hadPartition := set != nil && d.allowed(set) < Held
	var shown wait
	for i := range all {
		r := &all[i]
		if d.stage() == v1alpha1.StageRollingBack && r.Purpose == v1alpha1.RestartUpdate && !r.Cancelled && !d.isUpWithUpdate(r) {
			d.reverseRestart(r) // Another node has stopped the release.
		}
		if !d.followNode(d.st.RestartOf(r.Datacenter, r.Pod)) && urgency(d.waiting.reason) > urgency(shown.reason) {
			shown = d.waiting
		}
	}
	if hadPartition && d.allowed(set) == Held {
		// A canceled restart has revoked the partition that the other restarts needed.
		d.effects = slices.DeleteFunc(d.effects, func(e Effect) bool { return e.Kind == EffectRelease || e.Kind == EffectDeletePod })
	}
	d.waiting = shown
	return d.st.Restarting == nil
}

// isUpWithUpdate reports whether a restarting node runs its new template, and has no known fault.
func (d *decider) isUpWithUpdate(r *v1alpha1.RestartingNode) bool {
	n, why := d.find(r.Datacenter, r.Pod), cmp.Or(d.whyLacksData(r), d.in.Ring.WhyNotBack(r.Datacenter, r.Pod, r.HostID), &ring.Obstacle{})
	return n != nil && n.pod != nil && n.hasStarted(r) && !why.IsFault && !why.Lasting
}

// describeRestart extends the waiting message if the restart is a rollback or covers several nodes.
func (d *decider) describeRestart() {
	if r := d.st.Restarting; r != nil && r.Purpose == v1alpha1.RestartRollback && d.waiting.reason == WaitBack {
		d.waiting.note("It is being rolled back to its old template.")
	}
	if others := len(d.st.RestartingWith); others > 0 {
		d.waiting.note("The restart includes " + words.Count(int32(others), "more node") + " of its rack.")
	}
}

// urgency ranks wait reasons. The status shows the highest one among the nodes of a rack.
func urgency(reason WaitReason) int {
	return slices.Index([]WaitReason{WaitWorkload, WaitBack, WaitRing, WaitProblem, WaitHeld}, reason)
}

// restartOf returns the status entry for the restart of n, or nil.
func (d *decider) restartOf(n *node) *v1alpha1.RestartingNode {
	return d.st.RestartOf(n.set.Datacenter, n.name)
}

// endRestart removes r from the status.
func (d *decider) endRestart(r *v1alpha1.RestartingNode) {
	d.keepLoad(r)
	d.setRestarting(slices.DeleteFunc(d.st.RestartingNodes(), func(other v1alpha1.RestartingNode) bool { return other.Pod == r.Pod }))
}

func (d *decider) setRestarting(all []v1alpha1.RestartingNode) {
	st := d.edit()
	st.Restarting, st.RestartingWith = nil, nil
	if len(all) > 0 {
		st.Restarting = &all[0]
	}
	if len(all) > 1 {
		st.RestartingWith = all[1:]
	}
}

// countWaiting returns how many consecutive nodes of s, from ordinal lowest up, are restarting but still
// have their original pod.
func (d *decider) countWaiting(s *Set, lowest int32) (count int32) {
	for ; ; count++ {
		p := s.pod(lowest + count)
		if p == nil || p.Terminating {
			return count
		}
		if r := d.st.RestartOf(s.Datacenter, p.Name); r == nil || r.PodUID != p.UID {
			return count
		}
	}
}

// proofWait allows one more poll, so that a connection that is merely unproven does not cancel the restart of the
// rest of a rack. It is short, because the partition stays low meanwhile.
const proofWait = 10 * time.Second

// mayAwaitProof reports whether n can wait for the proof of a connection, and then still restart with its rack. That
// needs a pod above it that has just gone down: the StatefulSet controller replaces no more ready pods until one is back.
func (d *decider) mayAwaitProof(n *node, r *v1alpha1.RestartingNode) bool {
	hasJustGone := func(other node) bool {
		f := d.fact(&other)
		return d.restartOf(&other) != nil && other.ordinal > n.ordinal && f != nil && d.in.Now.Before(f.GoneSince.Add(proofWait))
	}
	terms := d.restartTerms(n, r)
	terms.TrustUnproven = true
	return n.pod.Ready && slices.ContainsFunc(d.nodes, hasJustGone) && d.in.Ring.Obstacle(n.set.Datacenter, n.name, terms) == nil
}

// rackOf returns the nodes that restart together with d.nodes[at], up to limit. Their ordinals are
// consecutive, because one partition must cover exactly these nodes.
func (d *decider) rackOf(at, limit int) (with []*node) {
	n := &d.nodes[at]
	if d.in.Rollout.Spec.RestartBy != v1alpha1.RestartByRack || !d.hasTriedTemplate(n.set.Datacenter) {
		return nil
	}
	own, k := d.fact(n), d.statusOf(n.set)
	for i := at + 1; i < len(d.nodes) && len(with) < limit; i++ {
		other := &d.nodes[i]
		if f := d.fact(other); other.set != n.set || !d.isOld(other) || !f.IsUp() || f.Rack != own.Rack || f.Obstacle() != nil ||
			k.Revision == k.From && !d.canRollBack(other) {
			break
		}
		with = append(with, other)
	}
	if len(with) == 0 {
		return nil
	}
	why := fmt.Sprintf("StatefulSet %s starts one pod at a time. Create it with podManagementPolicy: Parallel.", n.set.Name)
	if n.set.Parallel {
		o := d.in.Ring.WhyNotRack(own)
		if o == nil {
			return with
		}
		why = o.Text()
	}
	d.event(EventWarning, "RackNotAllowed", "Restart", "The nodes of rack "+own.Rack+" restart one by one. "+why)
	return nil
}

// hasTriedTemplate reports whether a node of a datacenter already runs the template that this release brings.
func (d *decider) hasTriedTemplate(datacenter string) bool {
	return slices.ContainsFunc(d.nodes, func(n node) bool {
		k := d.statusOf(n.set)
		return n.set.Datacenter == datacenter && n.isNew() && k != nil && k.From != "" && (k.From != k.Revision || d.isReverting(datacenter))
	})
}

package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// planRollingBack gives nodes their old template: the restarting one, and after an abort all of
// the datacenter. Finished datacenters stay as they are.
func (d *decider) planRollingBack() {
	if !d.follow() {
		return
	}
	first := d.nextBack()
	// A cure is the only way to a healthy ring, and needs a release.
	if first == nil || d.curable() != nil || d.st.Release.Cause != v1alpha1.CauseUserAbort {
		d.endRollback()
		return
	}
	if !d.takeBackAny(d.mayGoBack) { // A node that is down or cut off blocks all others, so it goes first.
		d.awaitRollback(first, d.whyWait(first, v1alpha1.RestartTakeBack))
	}
}

// mayGoBack reports whether the rollback of a node may begin now.
func (d *decider) mayGoBack(n *node) bool {
	return d.goesBack(n) && (!n.pod.Ready || d.whyWait(n, v1alpha1.RestartTakeBack) == nil)
}

// isInTheWay reports whether a node whose rollback waits keeps Weir from mending what it waits for:
// by a cure, or by the rollback of another node.
func (d *decider) isInTheWay(n *node) bool {
	if d.curable() != nil {
		return true
	}
	return d.st.Release.Cause == v1alpha1.CauseUserAbort && n.pod.Ready && d.goesBack(n) &&
		slices.ContainsFunc(d.nodes, func(other node) bool { return d.restartOf(&other) == nil && d.mayGoBack(&other) })
}

// takeBackAny gives the first node for which may is true its old template, and reports whether there is one.
func (d *decider) takeBackAny(may func(*node) bool) bool {
	for i := range d.nodes {
		if n := &d.nodes[i]; may(n) {
			d.restart(n, v1alpha1.RestartTakeBack, d.known(n.set).From, *gate.Second(d.in.Now))
			return true
		}
	}
	return false
}

// takeBackReverted lets a node with a reverted template go back before its turn, if it alone keeps the
// ring from being healthy.
func (d *decider) takeBackReverted() bool {
	if d.in.Rollout.Spec.Paused || !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isReverted(&n) }) {
		return false
	}
	o := d.in.Ring.Illness(-1)
	return o != nil && o.IsFault &&
		d.takeBackAny(func(n *node) bool { return d.isReverted(n) && d.whyWait(n, v1alpha1.RestartTakeBack) == nil })
}

// isReverted reports whether a node is ready, and waits for the template from before the release.
func (d *decider) isReverted(n *node) bool {
	k := d.known(n.set)
	return k != nil && k.From == k.Revision && d.isOld(n) && n.pod.Ready && !n.pod.Terminating && d.canGoBack(n)
}

// awaitRollback says why a node cannot go back yet, and what a person can do.
func (d *decider) awaitRollback(n *node, why *ring.Obstacle) {
	message := fmt.Sprintf("%s cannot go back to its old template yet. %s", n.title(), why.Text())
	if why.Kind == ring.NodeDown {
		message += " Bring it back, or remove it from the ring with nodetool removenode."
	}
	if why.IsFault {
		message += " If the new template is the cause, delete the pods of the nodes that it has broken, one at a time. Weir rolls back a node that is down."
	}
	if why.IsFault || why.Kind == ring.NodeDown {
		why.Lasting = why.Lasting || !why.Since.IsZero() && d.in.Now.After(d.deadline(n, why.Since))
	}
	d.awaitRing(why, message)
}

func (d *decider) endRollback() {
	d.record(v1alpha1.ResultRolledBack, d.st.Release.Message)
	d.edit().Release.Stage = v1alpha1.StageAborted
}

// missedTakeBack deals with a node that was to get its old template, but is ready with the new one
// again: its StatefulSet controller was faster than Weir. The attempts are limited, because each
// one restarts a healthy node.
func (d *decider) missedTakeBack(n *node, r *v1alpha1.RestartingNode) {
	if r.Attempt <= lastAttempt {
		next := d.permitFor(r)
		next.Attempt, next.PodUID = r.Attempt+1, n.pod.UID
		d.await(WaitBack, n.title()+" to get its template", n.title()+" came back with the new template and will restart again.")
	} else if d.let(n) {
		d.event(EventWarning, "RollbackIncomplete", "Hold", n.title()+" keeps coming back with the new template. Revert the template to roll it back")
		d.endRollback()
	}
}

// hasOnlyFailed reports whether templates have changed, and all of them to one that has failed before.
func (d *decider) hasOnlyFailed() bool {
	failed := false
	for i := range d.in.Sets {
		switch k := d.known(&d.in.Sets[i]); {
		case k.HasFailed():
			failed = true
		case k != nil && k.From != "":
			return false
		}
	}
	return failed
}

// refuse ends a release that has only templates which have failed before.
func (d *decider) refuse() {
	r := &d.edit().Release
	r.Cause, r.Message = v1alpha1.CauseFailed, "its template has failed before and was not started again"
	d.endRollback()
	d.st.History[0].Refused = true
	d.event(EventWarning, "ReleaseStopped", "Hold", fmt.Sprintf("Release %d ends: %s", r.Number, r.Message))
}

// forgetFailures lets templates that have failed be released again.
func (d *decider) forgetFailures() {
	st := d.edit()
	for i := range st.Datacenters {
		for j := range st.Datacenters[i].StatefulSets {
			st.Datacenters[i].StatefulSets[j].FailedRevision = ""
		}
	}
}

// nextBack is the next node that goes back, nil if there is none.
func (d *decider) nextBack() *node {
	for i := range d.nodes {
		if n := &d.nodes[i]; d.goesBack(n) {
			return n
		}
	}
	return nil
}

// goesBack reports whether a node is in the datacenter of the release, was changed by it, and can go
// back. Where a newer template has come, that is the way forward.
func (d *decider) goesBack(n *node) bool {
	k := d.known(n.set)
	return n.set.Datacenter == d.st.Datacenter && n.pod != nil && !n.pod.Terminating && k.HasFailed() &&
		n.pod.Revision != k.From && n.set.Observed && d.canGoBack(n)
}

// planAborted rests until there is a template that has not failed, or somebody decides.
func (d *decider) planAborted() {
	if !d.follow() {
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionRetry); a != nil {
		d.forgetFailures()
		st := d.edit()
		for i := range st.Ill {
			st.Ill[i].TriedRevision = ""
		}
		d.begin()
		d.st.Release.Command = gate.CommandOf(a)
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil && d.st.Release.Cause == v1alpha1.CauseFailed && d.nextBack() != nil {
		r := &d.edit().Release
		r.Stage, r.Cause, r.Command = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, gate.CommandOf(a)
		return
	}
	if d.hasOld() {
		d.begin()
		return
	}
	if d.isAtRest() {
		d.rest()
		return
	}
	if !d.serveRequest() && d.waiting.Reason == "" {
		d.await(WaitRevert, "", d.abortedText())
	}
}

// abortedText says what is left of a release, and the ways out.
func (d *decider) abortedText() string {
	text := fmt.Sprintf("Release %d has ended: %s. Weir does not retry its template automatically.", d.st.Release.Number, d.st.Release.Message)
	var left []string
	for _, dc := range d.datacenters() {
		if failed := d.countFailed(dc.Name); failed > 0 {
			left = append(left, fmt.Sprintf("%s of %s", words.Count(failed, "node"), dc.Name))
		}
	}
	if len(left) > 0 {
		text += " The template still runs on " + words.List(left, 5) + "."
	}
	for i := range d.nodes {
		if n := &d.nodes[i]; !d.canGoBack(n) {
			text += " " + d.sayFormats(n) + " It can only be rebuilt from its neighbours."
			break
		}
	}
	revert := "restore the old template in Git or with " + words.Command("abort", d.reference()+" --revert")
	if d.isOperated() {
		revert = "revert the CassandraDatacenter"
	}
	return fmt.Sprintf("%s Push a fix, %s, or run %s.", text, revert, words.Command("retry", d.reference()))
}

// countFailed gives the nodes of a datacenter whose newest template has failed, and still runs.
func (d *decider) countFailed(datacenter string) (failed int32) {
	for i := range d.nodes {
		n := &d.nodes[i]
		if k := d.known(n.set); n.set.Datacenter == datacenter && n.isNew() && k != nil && k.FailedRevision == n.pod.Revision {
			failed++
		}
	}
	return failed
}

// hasOld reports whether a node waits for a template that has not failed.
func (d *decider) hasOld() bool {
	return slices.ContainsFunc(d.nodes, func(n node) bool { return d.isOld(&n) })
}

// isAtRest reports whether nothing is left of a release. A template can fail after it has reached
// every node.
func (d *decider) isAtRest() bool { return d.isWhole() && d.nextBack() == nil }

// isWhole reports whether every node has the newest template of its set.
func (d *decider) isWhole() bool {
	return d.isObserved() && !slices.ContainsFunc(d.nodes, func(n node) bool { return !n.isNew() })
}

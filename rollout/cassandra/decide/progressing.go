package decide

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// atEntry is the step index before a datacenter's first step, while templates settle and the gates
// between datacenters are evaluated.
const atEntry int32 = -1

// planProgressing restarts nodes one by one, and evaluates the gates between steps.
func (d *decider) planProgressing() {
	if !d.follow() {
		return
	}
	d.holdFinished()
	if s := firstOf(d.in.Sets, func(s *Set) bool { return !s.Observed }); s != nil {
		// It is not known yet which of its nodes are new.
		d.awaitController(s)
		return
	}
	// There may be an abort among the unread objects, which would not count once the release has ended or moved.
	if d.awaitProblem(Problem.isUnread) {
		d.rollBackReverted()
		return
	}
	d.yieldToPush()
	switch over := d.isOver(); {
	case over && d.hasOnlyFailed():
		d.refuse()
		return
	case over:
		d.queueFinalJobs()
		if !d.hasJobsLeft() {
			d.finish()
			return
		}
	}
	d.updateDatacenter()
	d.noteExpedited()
	if d.rollBackReverted() || !d.revertsFirst() && d.reloadConfig() {
		return
	}
	if len(d.problems) > 0 {
		d.waiting = problemWait(d.problems[0].Message)
		return
	}
	if started := d.serveRequest(); started || d.waiting.reason == WaitPaused {
		return // Keep the message about the requested restart.
	}
	if d.in.Rollout.Spec.Paused {
		d.awaitResume("The release is paused", d.describeDownNodes())
		return
	}
	if d.followFailedNode() || d.onlyGoesForward() && d.awaitFreeze() {
		return
	}
	if d.st.Release.StepIndex == atEntry && !d.ensureSettled() {
		return
	}
	if !d.ensureHealth() || !d.ensureSchemaFrozen() || !d.ensureJobs() {
		return
	}
	if d.isOver() { // Only Jobs were left.
		d.planProgressing()
		return
	}
	d.runSteps()
}

// holdFinished restores the hold on StatefulSets whose pods are all new. The release may have ended by then.
func (d *decider) holdFinished() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		// Wait for currentRevision to catch up, or a deleted pod would return with the old template.
		if k := d.statusOf(s); k != nil && k.Partition != nil && s.isComplete() && s.CurrentRevision == s.UpdateRevision {
			d.permit()
			d.editSet(s).Partition = nil
			d.hold(s, "all its pods are new")
		}
	}
}

// isOver reports whether no node waits for a template, or for its pod, and no gate is left.
func (d *decider) isOver() bool {
	isPending := func(n *node) bool {
		k := d.statusOf(n.set)
		return k == nil || !n.set.Observed || k.FailedRevision != k.Revision && !n.isNew()
	}
	return firstOf(d.nodes, isPending) == nil && d.st.Release.StepIndex == atEntry && !d.owesGates("")
}

// updateDatacenter moves the release to the right datacenter. A new template in the current or an
// earlier datacenter starts a new release, because existing approvals do not cover it.
func (d *decider) updateDatacenter() {
	r := &d.st.Release
	next := cmp.Or(d.chooseDatacenter(), d.st.Datacenter)
	if r.StepIndex == atEntry {
		if next != d.st.Datacenter || d.revision(next) != r.Revision {
			if s := d.changedSet(next); s != nil && (next == d.st.Datacenter || d.hasNewerPush(next) || d.changeOf(next).Fields != d.changeOf(d.st.Datacenter).Fields) {
				d.setChange(s) // Messages must name the version that this datacenter gets.
			}
			d.enter(next)
		}
		return
	}
	// A datacenter can also be earlier because a user has reordered them. It then waits for this one's gates.
	switch isPushed := d.isEarlier(next) && d.hasNewerPush(next); {
	case d.revision(d.st.Datacenter) != r.Revision, isPushed && r.ExpeditedBy == "":
		d.addHistory(v1alpha1.ResultSuperseded, "a newer template arrived")
		d.supersede()
	case isPushed, d.isEarlier(next) && d.recoverable() != nil, next != d.st.Datacenter && next == d.unfrozenDatacenter():
		d.enter(next)
	}
}

// hasNewerPush reports whether datacenter got a template during the release, and after the current one did.
func (d *decider) hasNewerPush(datacenter string) bool {
	r := &d.st.Release
	if r.UpdateStarted || r.StartTime == nil { // Every push resets UpdateStarted.
		return false
	}
	pushed := d.changedAt(datacenter)
	return pushed.After(r.StartTime.Time) && pushed.After(d.changedAt(d.st.Datacenter))
}

// isEarlier reports whether datacenter precedes the current one in the spec.
func (d *decider) isEarlier(datacenter string) bool {
	for _, dc := range d.datacenters() {
		switch dc.Name {
		case d.st.Datacenter:
			return false
		case datacenter:
			return true
		}
	}
	return false
}

// enter moves the release to a datacenter. Approvals apply only to that datacenter's templates.
func (d *decider) enter(datacenter string) {
	st := d.edit()
	st.Datacenter, st.Analysis = datacenter, v1alpha1.AnalysisStatus{}
	r := &st.Release
	r.Revision, r.StepIndex, r.StepName = d.revision(datacenter), atEntry, ""
	r.VerifiedAt, r.Gates, r.SafetyGates, d.gates = nil, nil, nil, nil
	r.Passed = &v1alpha1.CassandraPassedGates{Datacenters: d.passed().Datacenters, Approvals: d.passed().Approvals}
	d.loadApprovals()
}

// checkPromoted records any new promote command, and reports whether the release is promoted.
func (d *decider) checkPromoted() bool {
	if d.st.Release.Command.Action == v1alpha1.ActionPromote {
		return true
	}
	a := d.approvals.Command(v1alpha1.ActionPromote)
	if a == nil {
		return false
	}
	d.edit().Release.Command = gate.CommandOf(a)
	d.forgetCrashes()
	return true
}

// isReverting reports whether all templates of a datacenter are the same as before the release.
func (d *decider) isReverting(datacenter string) bool {
	dc := d.statusOfDatacenter(datacenter)
	return dc != nil && !slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return hasNewTemplate(&k) })
}

// ensureSettled reports whether the datacenter's templates have stopped changing and earlier datacenters
// have had time to get theirs. If not, it waits.
func (d *decider) ensureSettled() bool {
	if d.checkPromoted() || d.st.Release.ExpeditedBy != "" {
		return true
	}
	here, begun := d.st.Datacenter, d.hasFinished()
	scope := here
	if !begun {
		scope = "" // No datacenter has finished, so the change may still be arriving anywhere.
	}
	if until := d.changedAt(scope).Add(d.waits.Settle); d.in.Now.Before(until) {
		d.wake(until)
		d.waiting = wait{
			reason: WaitSettle, short: "templates to settle", until: until,
			detail: fmt.Sprintf("A template changed less than %s ago.", words.Span(d.waits.Settle)),
		}
		return false
	}
	if begun || d.continuesUpdate(here) {
		return true
	}
	for _, dc := range d.datacenters() {
		if dc.Name == here {
			break
		}
		if until := d.changedAt(here).Add(d.waits.CatchUp); !d.hasChanged(dc.Name) && !d.hasGotChange(dc.Name) && d.in.Now.Before(until) {
			d.wake(until)
			d.waiting = wait{
				reason: WaitSettle, short: "a new template in " + dc.Name, until: until,
				detail:   fmt.Sprintf("%s has a new template, but %s does not. The release begins in %[2]s as soon as it has one, or else in %[1]s.", here, dc.Name),
				decision: "To end this wait, run " + d.command("expedite") + ". That skips no gate, but exempts the release from Freezes.",
			}
			return false
		}
	}
	return true
}

// hasChanged reports whether a template of the datacenter has changed since the last release.
func (d *decider) hasChanged(datacenter string) bool {
	dc := d.statusOfDatacenter(datacenter)
	return dc != nil && slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return k.From != "" })
}

// hasFinished reports whether the release has updated all nodes of another datacenter.
func (d *decider) hasFinished() bool {
	return slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool {
		if dc.Name == d.st.Datacenter || !d.hasChanged(dc.Name) || d.isReverting(dc.Name) {
			return false
		}
		all, updated, _ := d.count(dc.Name)
		return all > 0 && all == updated
	})
}

// runSteps advances through the steps of the current datacenter until it has to wait.
func (d *decider) runSteps() {
	steps := d.steps()
	for {
		// A node without a pod is neither old nor new, so an earlier datacenter may not be done.
		isUnknown := func(n node) bool { return n.pod == nil && d.isEarlier(n.set.Datacenter) }
		if d.st.Release.StepIndex == atEntry && (d.chooseDatacenter() == "" || slices.ContainsFunc(d.nodes, isUnknown)) {
			d.awaitPods()
			return
		}
		if d.awaitLoads() || d.awaitAcceptance() {
			return
		}
		isHeld := d.looksHarmful()
		if !isHeld && (d.awaitUptime() || !d.passEarlierGates()) {
			return
		}
		at := slices.Index(d.passedSteps(steps), false) // After an edit, this can be an earlier step.
		d.enterStep(steps, int32(at))
		all, updated, old := d.countForSteps()
		want, err := intstr.GetScaledValueFromIntOrPercent(&steps[at].Nodes, all, true)
		if err != nil || at == len(steps)-1 {
			want = all
		}
		switch {
		case isHeld: // An edit or scaling may have given the step more nodes.
		case updated < want && old > 0:
			d.restartNext(want - updated)
			return
		case updated < min(want, all):
			d.awaitPods()
			return
		}
		if !d.evaluateGates(TermsOf(&d.in.Rollout.Spec, &steps[at], old > 0)) {
			return
		}
		if d.passStep(steps, at); at < len(steps)-1 {
			continue
		}
		// All nodes of the datacenter are updated, and its gates have passed.
		d.enter(d.st.Datacenter)
		d.planProgressing()
		return
	}
}

// countForSteps is like count for the current datacenter, but leaves out the nodes that do not get the change.
// They would fill a step without proving anything.
func (d *decider) countForSteps() (all, updated, old int) {
	here := d.st.Datacenter
	all, updated, old = d.count(here)
	unchanged := d.countNodes(here, func(n *node) bool {
		k := d.statusOf(n.set)
		return n.isNew() && k != nil && k.From == "" && !d.isWatched(n)
	})
	return all - unchanged, updated - unchanged, old
}

// awaitPods waits for nodes that are neither old nor new.
func (d *decider) awaitPods() {
	if o := d.in.Ring.WhyUnhealthy(-1); o != nil {
		d.awaitRing(o, "")
		return
	}
	d.awaitWorkload("all pods", "Some nodes have no pod, or the controller of their StatefulSet has yet to see its newest template.")
}

// restartNext restarts the next old node of the datacenter, if that is safe. With restartBy: Rack, it
// restarts up to limit nodes.
func (d *decider) restartNext(limit int) {
	for i := range d.nodes {
		n := &d.nodes[i]
		if n.set.Datacenter != d.st.Datacenter || !d.isOld(n) || !d.isReturning(n) && d.awaitFreeze() {
			continue
		}
		if slices.ContainsFunc(d.effects, func(e Effect) bool { return e.isOn(n.set) }) {
			d.awaitWorkload("StatefulSet "+n.set.Name, "StatefulSet "+n.set.Name+" needs its partition or revision corrected first.")
			return
		}
		if d.whyCrashing(n) != nil && d.updateCrashingFirst() {
			return
		}
		if why := d.whyWait(n, v1alpha1.RestartUpdate); why != nil {
			d.awaitRing(why, n.title()+" cannot restart yet.")
			return
		}
		if d.isGoingBack(n) && !d.canRollBack(n) {
			d.waiting = wait{
				reason: WaitHeld, short: n.title() + " to be rebuilt", pods: n.pods(),
				summary: "Node " + n.title() + " cannot go back to the old template", detail: d.describeFormats(n),
				remedy: "Restore the new template, or delete the node's volume and pod, so that it gets its data from its neighbours.",
			}
			return
		}
		if !d.acceptVersion(n) || !d.acceptFormats() || d.awaitPartition(n) {
			return
		}
		if d.st.Upgrade != nil {
			if why := d.in.Ring.WhyRepairing(); why != nil {
				d.awaitRing(why, "")
				return
			}
		}
		if d.awaitProbes(n) {
			return
		}
		with := d.rackOf(i, limit-1)
		if !d.prepareNodes(append([]*node{n}, with...)) {
			return
		}
		d.permit()
		if n.set.queued == "" {
			d.editSet(n.set).Partition = new(n.ordinal - n.set.First - int32(len(with)))
		}
		d.restart(n, v1alpha1.RestartUpdate, d.statusOf(n.set).Revision, *gate.Second(d.in.Now), with...)
		return
	}
}

// acceptFormats reports whether the SSTable formats let the release continue. If updated nodes have
// written a format that the old version cannot read, it requires an approval after the first such node,
// and again before the last datacenter, which has the last readable copy.
func (d *decider) acceptFormats() bool {
	var wrote *node
	first, last := true, true
	for i := range d.nodes {
		n := &d.nodes[i]
		here := n.set.Datacenter == d.st.Datacenter
		if len(d.newFormats(n)) > 0 {
			wrote, first = n, first && here
		} else if !here && d.isOld(n) {
			last = false
		}
	}
	if wrote == nil || !first && !last {
		return true
	}
	return d.requireApproval(v1alpha1.GateIrreversible, d.describeFormats(wrote))
}

// describeFormats returns a message about the formats that prevent the rollback of n.
func (d *decider) describeFormats(n *node) string {
	return fmt.Sprintf("%s has written data in the format %s, which the old version cannot read.", n.title(), words.List(d.newFormats(n), 3))
}

// serveRequest starts a restart that a user has requested, and reports whether it did. The node keeps
// its template.
func (d *decider) serveRequest() bool {
	for i := range d.nodes {
		n := &d.nodes[i]
		if n.pod == nil || !n.pod.RestartRequested || n.pod.Terminating || !n.set.Observed {
			continue
		}
		if len(d.problems) > 0 {
			d.waiting = problemWait(d.problems[0].Message)
			return false
		}
		if d.in.Rollout.Spec.Paused && (n.pod.Ready || !d.isDown(n)) {
			d.awaitResume("The requested restart of "+n.title()+" is paused", "")
			continue
		}
		if why := d.whyWait(n, v1alpha1.RestartRequest); why != nil {
			d.awaitRing(why, "The requested restart of "+n.title()+" has to wait.")
			continue
		}
		if d.awaitProbes(n) {
			continue
		}
		d.restart(n, v1alpha1.RestartRequest, n.pod.Revision, *gate.Second(d.in.Now))
		return true
	}
	return false
}

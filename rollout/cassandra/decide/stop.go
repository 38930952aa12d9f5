package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/words"
)

// planRollingBack rolls back the nodes that cannot start and, after an abort or crashes, the rest of the datacenter. It
// leaves the running nodes of finished datacenters alone, unless they have crashed.
func (d *decider) planRollingBack() {
	if !d.follow() || d.stage() != v1alpha1.StageRollingBack { // The release goes on if its template was not at fault.
		return
	}
	if d.recoverable() != nil { // The ring needs its recovery restart, which requires a new release.
		d.endRollback()
		return
	}
	if d.rollBackAny(d.needsOldTemplate) {
		return
	}
	if n := d.strandedNode(); n != nil {
		d.awaitStranded(n)
		return
	}
	first := d.nextRollback()
	isRetried := d.isRollbackPaused() && d.approvals.Command(v1alpha1.ActionRetry) != nil
	if first == nil || !d.rollsBackRunning() || isRetried {
		d.endRollback()
		return
	}
	if d.rollBackAny(d.mayRollBack) { // A node that is down or cut off blocks all others, so it goes first.
		return
	}
	if d.isBroken(first.set, d.fallback(first)) {
		d.endRollback()
		return
	}
	d.awaitRollback(first, cmp.Or(d.whyWait(first, v1alpha1.RestartRollback), d.in.Ring.WhyUnhealthy(-1), unsettled))
}

// unsettled stands for a pod that is down, although the last poll does not show that yet.
var unsettled = &ring.Obstacle{Short: "the next poll", Message: "A pod has changed since the last poll."}

// rollsBackRunning reports whether the rollback also covers the updated nodes that have rejoined.
func (d *decider) rollsBackRunning() bool {
	return d.st.Release.Cause == v1alpha1.CauseUserAbort || d.hasCrashed()
}

// isRollbackPaused reports whether spec.paused keeps ready nodes from being rolled back.
func (d *decider) isRollbackPaused() bool {
	return d.in.Rollout.Spec.Paused && !d.st.Release.AbortedInPause
}

// mayRollBack reports whether the rollback of a node may begin now.
func (d *decider) mayRollBack(n *node) bool {
	if !d.needsRollback(n) || d.risksFallback(n) {
		return false
	}
	return !n.pod.Ready || !d.isRollbackPaused() && d.whyWait(n, v1alpha1.RestartRollback) == nil
}

// needsOldTemplate reports whether n no longer starts with a template that has failed, and has not tried its old one.
func (d *decider) needsOldTemplate(n *node) bool {
	k := d.statusOf(n.set)
	return k.HasFailed() && n.isNew() && !n.pod.Terminating && !d.isBehindDownNode(n) && d.mayTryOldTemplate(n)
}

// isInTheWay reports whether the waiting rollback of n blocks a restart that could end the wait: a
// recovery restart, or the rollback of another node.
func (d *decider) isInTheWay(n *node) bool {
	if d.recoverable() != nil || d.rollsBackRunning() && d.isRollbackPaused() && n.pod.Ready { // A retry may follow the pause.
		return true
	}
	return d.rollsBackRunning() && n.pod.Ready && d.needsRollback(n) &&
		slices.ContainsFunc(d.nodes, func(other node) bool { return d.restartOf(&other) == nil && d.mayRollBack(&other) })
}

// rollBackAny starts the rollback of the first node that satisfies may, and reports whether it found one.
func (d *decider) rollBackAny(may func(*node) bool) bool {
	n := firstOf(d.nodes, may)
	if n == nil {
		return false
	}
	revision := d.fallback(n)
	if d.isGoingBack(n) { // A user has restored the stable template.
		revision = d.statusOf(n.set).From
	}
	hadFailed := d.rollsBackRunning() && d.failsEveryStart(n)
	d.restart(n, v1alpha1.RestartRollback, revision, *gate.Second(d.in.Now))
	d.restartOf(n).WasUpdated = hadFailed
	return true
}

// rollBackReverted rolls back a node out of turn if its template was reverted and it alone makes the
// ring unhealthy. It reports whether it did.
func (d *decider) rollBackReverted() bool {
	if d.in.Rollout.Spec.Paused || !slices.ContainsFunc(d.nodes, func(n node) bool { return d.isReverted(&n) }) {
		return false
	}
	o := d.in.Ring.WhyUnhealthy(-1)
	return o != nil && o.IsFault &&
		d.rollBackAny(func(n *node) bool { return d.isReverted(n) && d.whyWait(n, v1alpha1.RestartRollback) == nil })
}

// isGoingBack reports whether a node waits for the template from before the release.
func (d *decider) isGoingBack(n *node) bool {
	k := d.statusOf(n.set)
	return k != nil && k.From == k.Revision && d.isOld(n)
}

// isReverted reports whether a node is going back, is ready, and can be rolled back.
func (d *decider) isReverted(n *node) bool {
	return d.isGoingBack(n) && n.pod.Ready && !n.pod.Terminating && d.canRollBack(n)
}

// awaitRollback explains why n cannot be rolled back yet, and suggests a remedy.
func (d *decider) awaitRollback(n *node, why *ring.Obstacle) {
	if d.isRollbackPaused() {
		d.awaitResume("The rollback is paused before "+n.title(), d.describeDownNodes())
		d.waiting.remedy = "To keep the change instead, run " + d.command("retry") + " before you resume."
		return
	}
	d.awaitRing(why, n.title()+" cannot go back to its old template yet.")
	switch w := &d.waiting; {
	case why.Kind == ring.NodeDown:
		w.remedy = "Bring " + title(why.Node) + " back, or remove it from the ring with nodetool removenode."
	case why.IsFault:
		w.remedy += " If the new template is the cause, delete the pods of the nodes that it has broken, one at a time. Weir rolls back a node that is down."
	}
}

func (d *decider) endRollback() {
	result := v1alpha1.ResultRolledBack
	if d.st.Release.Finishing { // Only its last Jobs were given up.
		result = v1alpha1.ResultPromoted
	}
	d.addHistory(result, d.st.Release.Message)
	d.edit().Release.Stage = v1alpha1.StageAborted
}

// retryRollback handles a node that came back from a rollback with the new template, because the StatefulSet
// controller was faster than Weir. Attempts are limited, because each restarts a healthy node.
func (d *decider) retryRollback(n *node, r *v1alpha1.RestartingNode) {
	if r.Attempt <= lastAttempt {
		next := d.permitFor(r)
		next.Attempt, next.PodUID = r.Attempt+1, n.pod.UID
		d.awaitNode(n, "get its template", n.title()+" came back with the new template and will restart again.")
	} else if d.fenceAndEnd(n) {
		d.event(EventWarning, "RollbackIncomplete", "Hold", n.title()+" keeps coming back with the new template. Revert the template to roll it back")
		d.endRollback()
	}
}

// hasOnlyFailed reports whether at least one template has changed and every changed template has failed before.
func (d *decider) hasOnlyFailed() bool {
	failed := false
	for i := range d.in.Sets {
		switch k := d.statusOf(&d.in.Sets[i]); {
		case k.HasFailed():
			failed = true
		case k != nil && k.From != "":
			return false
		}
	}
	return failed
}

// refuse ends a release whose templates have all failed before.
func (d *decider) refuse() {
	r := &d.edit().Release
	r.Cause, r.Message = v1alpha1.CauseFailed, "its template has failed before and was not started again"
	d.endRollback()
	d.st.History[0].Refused = true
	d.event(EventWarning, "ReleaseStopped", "Hold", d.releaseName()+" ends: "+r.Message)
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

// nextRollback returns the next node to roll back, or nil.
func (d *decider) nextRollback() *node {
	return firstOf(d.nodes, d.needsRollback)
}

// needsRollback reports whether n was changed by the failed release, and can be rolled back. It must be in the current
// datacenter, or in one whose crashes have stopped the release. It is false once the StatefulSet has a newer template.
func (d *decider) needsRollback(n *node) bool {
	if !d.isLeftUpdated(n) {
		return false
	}
	return n.isNew() && n.pod.Revision != d.fallback(n) || d.updateOfNode(n).PreviousRevision == ""
}

// isLeftUpdated is like needsRollback, but includes the nodes that only an abort takes back, because they have the
// template of a superseded release.
func (d *decider) isLeftUpdated(n *node) bool {
	k, datacenter := d.statusOf(n.set), n.set.Datacenter
	if n.pod == nil || n.pod.Terminating || !n.set.Observed || !k.HasFailed() || n.pod.Revision == k.From {
		return false
	}
	if (d.isRejected() || d.hasCrashed()) && !n.isNew() { // It has the template of a superseded release.
		return false
	}
	return (datacenter == d.st.Datacenter || d.hasCrashed() && len(d.recentCrashes(d.statusOfDatacenter(datacenter))) >= MaxCrashes) && d.canRollBack(n)
}

// isRejected reports whether the rejection of a gate has stopped the release.
func (d *decider) isRejected() bool { return d.st.Release.Command.Action == v1alpha1.ActionReject }

// planAborted waits for a template that has not failed, or for a user's command.
func (d *decider) planAborted() {
	if !d.follow() {
		return
	}
	d.holdFinished()
	if a := d.approvals.Command(v1alpha1.ActionRetry); a != nil {
		d.forgetFailures()
		st := d.edit()
		for i := range st.Ill {
			st.Ill[i].TriedRevision = ""
		}
		d.forgetCrashes()
		d.begin()
		d.st.Release.Command = gate.CommandOf(a)
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil && d.st.Release.Cause == v1alpha1.CauseFailed && firstOf(d.nodes, d.isLeftUpdated) != nil {
		d.recordAbort(a)
		return
	}
	if d.hasOld() || d.owesGates("") {
		d.supersede()
		return
	}
	if d.isAtRest() {
		d.becomeIdle()
		return
	}
	if !d.reloadConfig() && !d.serveRequest() && d.waiting.reason == "" {
		d.waiting = d.revertWait()
	}
}

// comparison returns the results of the metric that has failed the release, or "".
func (d *decider) comparison() string {
	if a := d.in.Rollout.Spec.Analysis; a == nil || a.Reports() || d.st.Analysis.Verdict != v1alpha1.VerdictFail {
		return ""
	}
	return words.Comparison(evidence.Decisive(d.st.Analysis.Metrics), d.st.Release.Images)
}

// describeEnd says what has happened to the version of a stopped release, and why.
func (d *decider) describeEnd(happened string) (summary, detail string) {
	r := &d.st.Release
	_, version := image.Names(r.Images)
	summary = cmp.Or(version, "The release") + " " + happened
	if h := d.st.History; len(h) > 0 && h[0].Number == r.Number && h[0].Result == v1alpha1.ResultAborted {
		summary = "The release has ended"
	}
	message := words.Sentence(r.Message)
	if c := d.comparison(); c != "" {
		return summary + ". " + c, words.Capitalize(message)
	}
	if len(message) <= maxHeadline {
		return summary + words.Because(strings.TrimSuffix(message, ".")), ""
	}
	return summary, "The cause: " + message
}

// revertWait describes the state after a stopped release, and the user's options.
func (d *decider) revertWait() wait {
	var left []string
	for _, dc := range d.datacenters() {
		if failed := d.countFailed(dc.Name); failed > 0 {
			left = append(left, fmt.Sprintf("%s of %s", words.Count(failed, "node"), dc.Name))
		}
	}
	w := wait{reason: WaitRevert}
	if len(left) == 0 {
		w.summary, w.detail = d.describeEnd("was rolled back")
	} else {
		w.summary, w.detail = d.describeEnd("was stopped")
		w.note("The template still runs on " + words.List(left, 5) + ".")
	}
	if failed := d.st.FailedRollback; failed != nil {
		w.note("No node goes back, because " + title(failed.Pod) + " could not start with its old template.")
	}
	w.note("Weir does not retry its template automatically.")
	if n := firstOf(d.nodes, func(n *node) bool { return !d.canRollBack(n) }); n != nil {
		w.note(d.describeFormats(n) + " It can only be rebuilt from its neighbours.")
	}
	w.remedy = "Push a fix, or restore the old template."
	w.decision = d.command("abort", "--revert") + " restores it unless it comes from Git, and " + d.command("retry") + " tries again."
	if kind := d.operatorKind(); kind != "" {
		w.remedy, w.decision = "Push a fix, or revert the "+kind+".", "To try again, run "+d.command("retry")+"."
	}
	return w
}

// countFailed returns how many nodes of a datacenter run a newest template that has failed.
func (d *decider) countFailed(datacenter string) int32 {
	return int32(d.countNodes(datacenter, func(n *node) bool {
		k := d.statusOf(n.set)
		return n.isNew() && k != nil && k.FailedRevision == n.pod.Revision
	}))
}

// hasOld reports whether a node waits for a template that has not failed.
func (d *decider) hasOld() bool {
	return slices.ContainsFunc(d.nodes, func(n node) bool { return d.isOld(&n) })
}

// isAtRest reports whether no node needs an update or a rollback. A template can fail after it has
// reached every node.
func (d *decider) isAtRest() bool {
	return d.allUpdated() && d.nextRollback() == nil && !slices.ContainsFunc(d.nodes, func(n node) bool {
		return !n.pod.Ready && d.statusOf(n.set).HasFailed() && n.set.CurrentRevision != n.pod.Revision // Its next pod is old.
	})
}

// allUpdated reports whether every node has the newest template of its set.
func (d *decider) allUpdated() bool {
	return d.isObserved() && !slices.ContainsFunc(d.nodes, func(n node) bool { return !n.isNew() })
}

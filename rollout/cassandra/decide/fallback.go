package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// The fallback of a node is the template that a rollback gives it: the last one with which it rejoined. After
// several pushes, that is not the stable template, which may even have an older major version.

// maxUpdatedNodes is the maximum length of status.datacenters.updatedNodes.
const maxUpdatedNodes = 1000

// updateOfNode returns the record of the latest update of n. It has only the name if there is none.
func (d *decider) updateOfNode(n *node) v1alpha1.UpdatedNode {
	if dc := d.statusOfDatacenter(n.set.Datacenter); dc != nil {
		if u := firstOf(dc.UpdatedNodes, func(u *v1alpha1.UpdatedNode) bool { return u.Pod == n.name }); u != nil {
			return *u
		}
	}

	return v1alpha1.UpdatedNode{Pod: n.name}
}

// setUpdateOfNode replaces the record of n. Once the list is full, the oldest records go, which are those of
// removed nodes.
func (d *decider) setUpdateOfNode(n *node, u v1alpha1.UpdatedNode) {
	dc := d.editDatacenter(n.set.Datacenter)
	others := slices.DeleteFunc(slices.Clone(dc.UpdatedNodes), func(other v1alpha1.UpdatedNode) bool { return other.Pod == n.name })
	dc.UpdatedNodes = appendLatest(others, u, maxUpdatedNodes)
}

// fallback returns the revision to which n goes back.
func (d *decider) fallback(n *node) string {
	return cmp.Or(d.updateOfNode(n).PreviousRevision, d.statusOf(n.set).From)
}

// recordFallback makes the present template of n its fallback.
func (d *decider) recordFallback(n *node) {
	u := d.updateOfNode(n)
	major := n.pod.Major
	if f := d.fact(n); f != nil {
		major = cmp.Or(f.Major, major)
	}

	// A template that has failed is still better than an older major version.
	isUpgraded := major > cmp.Or(u.PreviousMajorVersion, d.st.Release.MajorVersion, major)
	if n.pod.Revision == d.statusOf(n.set).FailedRevision && !isUpgraded {
		return
	}

	u.PreviousRevision, u.PreviousMajorVersion = n.pod.Revision, major
	d.setUpdateOfNode(n, u)
}

// forgetFallbacks makes the stable template the fallback of all nodes.
func (d *decider) forgetFallbacks() {
	for i := range d.edit().Datacenters {
		dc := &d.st.Datacenters[i]
		dc.UpdatedNodes = slices.Clone(dc.UpdatedNodes)
		for j := range dc.UpdatedNodes {
			dc.UpdatedNodes[j].PreviousRevision, dc.UpdatedNodes[j].PreviousMajorVersion = "", 0
		}
	}
}

// needsConsentToGoBack reports whether n has run a newer major version than its fallback, and no user has asked
// for a rollback.
func (d *decider) needsConsentToGoBack(n *node) bool {
	f, previous := d.fact(n), d.updateOfNode(n).PreviousMajorVersion
	if f == nil || previous == 0 || d.st.Release.Cause == v1alpha1.CauseUserAbort {
		return false
	}

	return f.Major > previous
}

// awaitsConsentToGoBack reports whether that is true of a restarting node.
func (d *decider) awaitsConsentToGoBack() bool {
	return slices.ContainsFunc(d.nodes, func(n node) bool { return d.restartOf(&n) != nil && d.needsConsentToGoBack(&n) })
}

// risksFallback reports whether n might stay down with its fallback, which it would not without a rollback.
func (d *decider) risksFallback(n *node) bool {
	if d.failsEveryStart(n) {
		return false
	}

	return d.isBroken(n.set, d.fallback(n)) || slices.ContainsFunc(d.nodes, func(other node) bool { return d.isDownWithOldTemplate(&other) })
}

// failsEveryStart reports whether n cannot start, as opposed to a node that serves between its crashes.
func (d *decider) failsEveryStart(n *node) bool {
	if !d.cannotStart(n) {
		return false
	}

	return d.exitOf(n).Ended.IsZero() || d.exitsAtStart(n)
}

// isDownWithOldTemplate reports whether n has been down for minutes, and cannot start with the stable template.
func (d *decider) isDownWithOldTemplate(n *node) bool {
	k := d.statusOf(n.set)
	return d.downEntry(n) != nil && d.cannotStart(n) && hasNewTemplate(k) && n.pod.Revision == k.From
}

// recordFailedRollback records that n cannot start with the template to which r has taken it back.
func (d *decider) recordFailedRollback(n *node, r *v1alpha1.RestartingNode) {
	isRollback := r.Purpose == v1alpha1.RestartRollback && r.Revision != d.statusOf(n.set).Revision
	if !isRollback || n.pod.Revision != r.Revision {
		return
	}
	if f := d.fact(n); r.WasUpdated || f != nil && f.Cordoned {
		return // The node would start with no template.
	}

	d.edit().FailedRollback = &v1alpha1.FailedRollback{Pod: n.pods()[0], Revision: r.Revision, Time: *gate.Second(d.in.Now)}
	d.event(EventWarning, "OldTemplateFailed", "Hold", n.title()+" cannot start with its old template, so no other node gets that template")
}

// isBroken reports whether a revision of s has failed in a rollback. The stable templates of all StatefulSets count
// as one, because they share their image.
func (d *decider) isBroken(s *Set, revision string) bool {
	failed, k := d.st.FailedRollback, d.statusOf(s)
	if failed == nil || k == nil {
		return false
	}

	origin := d.st.StatefulSet(failed.Pod.Datacenter, setOf(failed.Pod.Datacenter, failed.Pod.Name).name)
	if origin != nil && origin.From == failed.Revision {
		return revision == k.From
	}

	return origin == k && revision == failed.Revision
}

// trackFailedRollback forgets a failed rollback once a node has started with that template.
func (d *decider) trackFailedRollback() {
	failed := d.st.FailedRollback
	if failed == nil {
		return
	}

	hasStarted := func(n node) bool {
		if n.pod == nil || !n.pod.Ready || !d.isBroken(n.set, n.pod.Revision) {
			return false
		}
		return n.pods()[0] == failed.Pod || n.pod.StartedAt.After(failed.Time.Time)
	}
	if slices.ContainsFunc(d.nodes, hasStarted) {
		d.edit().FailedRollback = nil
	}
}

// avoidBroken keeps a lost pod of s from returning with a template that has failed in a rollback, and reports
// whether that decides its currentRevision. A StatefulSet that runs nothing else keeps it, so that no gate is skipped.
func (d *decider) avoidBroken(s *Set) bool {
	k := d.statusOf(s)
	if d.st.FailedRollback == nil || !hasNewTemplate(k) {
		return false
	}

	works := func(p *Pod) bool { return !d.isBroken(s, p.Revision) && p.CannotStart == "" && !d.isTryingFix(s, p) }
	if firstOf(s.Pods, func(p *Pod) bool { return works(p) && p.Revision == s.CurrentRevision }) != nil {
		return d.isBroken(s, k.From)
	}
	if p := firstOf(s.Pods, works); p != nil && d.isBroken(s, s.CurrentRevision) {
		d.setRevision(s, p.Revision, "a pod that is lost must not return with a template that does not start")
		return true
	}

	// The only pod with a working template may be the one that was lost.
	return d.isBroken(s, k.From) && !s.hasAllPods()
}

// strandedNode returns the node whose rollback has failed if it is still down with that template, or nil.
func (d *decider) strandedNode() *node {
	failed := d.st.FailedRollback
	if failed == nil {
		return nil
	}

	n := d.find(failed.Pod.Datacenter, failed.Pod.Name)
	if n == nil || n.pod == nil || n.pod.Revision != failed.Revision || d.downEntry(n) == nil {
		return nil
	}

	return n
}

// awaitStranded waits for a user to repair the old template of n, or to give n the new one.
func (d *decider) awaitStranded(n *node) {
	d.waiting = wait{
		reason: WaitHeld, short: n.title() + " to be up", pods: n.pods(), obstacle: nodeDown,
		summary: "Node " + n.title() + " cannot start with its old template",
		detail:  d.describeDown(n) + " No other node gets that template until one has started with it.",
		remedy: "Repair the old template, for example by restoring its image, or push one that works. To give this node the new template again, run " +
			d.command("retry") + ".",
	}
}

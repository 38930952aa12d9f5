package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// queueTemplates hides frozen and failed templates from a release that may go on, so that they do not end
// it. A partition would let them through, so the release then updates nodes the way a rollback does.
func (d *decider) queueTemplates() {
	if d.deleting || !d.outlastsFreeze() || !slices.ContainsFunc(d.in.Sets, func(s Set) bool { return d.mustQueue(&s) }) {
		return
	}
	in, revisions := *d.in, []string(nil)
	in.Sets = slices.Clone(in.Sets)
	for i := range in.Sets {
		if s, k := &in.Sets[i], d.statusOf(&in.Sets[i]); d.mustQueue(s) {
			s.queued, s.UpdateRevision, s.Major = s.UpdateRevision, k.Revision, k.MajorVersion
			revisions = append(revisions, s.Datacenter+"/"+s.queued)
		}
	}
	slices.Sort(revisions)
	queued := hashOf(fmt.Append(nil, revisions))
	if a := d.approvals.NextExpedite(); a != nil && a.Spec.Revision == queued {
		d.queueExpeditedBy = gate.CommandOf(a).Username
		return
	}
	d.in, d.queued = &in, queued
}

// outlastsFreeze reports whether there is a release that a Freeze of new releases does not stop.
func (d *decider) outlastsFreeze() bool {
	switch r := &d.st.Release; d.stage() {
	case v1alpha1.StageRollingBack:
		return !slices.ContainsFunc(d.st.Ill, func(n v1alpha1.DownNode) bool { return !n.MissedWrites }) // A down node may need the template.
	case v1alpha1.StageProgressing:
		return r.UpdateStarted || r.ExpeditedBy != "" || slices.ContainsFunc(d.in.Sets, func(s Set) bool {
			k := d.statusOf(&s)
			return isReturn(k) && k.From != ""
		})
	default:
		return false
	}
}

// mustQueue reports whether s has a newer template than the release that may not begin.
func (d *decider) mustQueue(s *Set) bool {
	k := d.statusOf(s)
	if k == nil || s.Replicas == 0 || slices.Contains([]string{"", k.Revision, k.From}, s.UpdateRevision) {
		return false
	}
	// An irreversible release could never finish behind a failed template: see awaitPartition.
	if s.failedAs(k) != "" && !d.isIrreversible() {
		return true
	}
	return d.in.Freezes.NoStart != nil && s.UpdateRevision != k.PreviousRevision && !s.runs(s.UpdateRevision)
}

// isIrreversible reports whether a major upgrade is under way, or a node has written a new SSTable format.
func (d *decider) isIrreversible() bool {
	return d.st.Upgrade != nil || slices.ContainsFunc(nodesOf(d.in), func(n node) bool { return !d.canRollBack(&n) })
}

// awaitPartition reports whether the StatefulSet of n must not begin its update behind a queued template, and
// if so waits. Without a partition, an updated node that loses its pod returns with the old template.
func (d *decider) awaitPartition(n *node) bool {
	s := n.set
	if s.queued == "" || s.runs(s.UpdateRevision) || d.isReturning(n) || !d.isIrreversible() {
		return false
	}
	d.awaitQueue()
	d.waiting.note("StatefulSet " + s.Name + " has a queued template, so an updated node that loses its pod would return with the old version, which may not read its data.")
	d.waiting.remedy = fmt.Sprintf("Restore the template of release %d to let it go on.", d.st.Release.Number)
	return true
}

// awaitQueue waits for the queued templates. Without a Freeze they have failed, and the next reconcile refuses them.
func (d *decider) awaitQueue() {
	if f := d.in.Freezes.NoStart; f != nil {
		d.awaitEndOf(f)
		return
	}
	d.waiting = wait{reason: WaitSettle, short: "templates to settle", summary: "The newest template has failed before"}
}

// isFrozen reports whether s has a queued template that waits only for a Freeze.
func (d *decider) isFrozen(s *Set) bool {
	return d.in.Freezes.NoStart != nil && s.queued != "" && s.failedAs(d.statusOf(s)) == ""
}

// runs reports whether a pod of s has revision.
func (s *Set) runs(revision string) bool {
	return slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Revision == revision })
}

// newest returns the revision of the template that s has now, even if it is queued.
func (s *Set) newest() string { return cmp.Or(s.queued, s.UpdateRevision) }

// trackQueue records the queued templates, and revokes the partitions of their StatefulSets.
func (d *decider) trackQueue() {
	if user := d.queueExpeditedBy; user != "" && d.st.Release.ExpeditedBy != user {
		d.edit().Release.ExpeditedBy = user
		d.event(EventNormal, "Expedited", "Release", user+" has exempted the queued templates from Freezes")
	}
	if d.st.Release.QueuedRevision != d.queued {
		if d.edit().Release.QueuedRevision = d.queued; d.queued != "" {
			why := "has failed before"
			if slices.ContainsFunc(d.in.Sets, func(s Set) bool { return d.isFrozen(&s) }) {
				why = "waits for " + d.in.Freezes.NoStart.WaitingFor
			}
			d.event(EventNormal, "Queued", "Hold", fmt.Sprintf("A newer template %s. Release %d goes on", why, d.st.Release.Number))
		}
	}
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if s.queued == "" || d.allowed(s) == Held {
			continue
		}
		d.permit()
		d.editSet(s).Partition = nil
		for _, r := range d.st.RestartingNodes() {
			if r.Purpose == v1alpha1.RestartUpdate && d.set(setOf(r.Datacenter, r.Pod)) == s {
				d.permitFor(&r).Pinned = true
			}
		}
	}
}

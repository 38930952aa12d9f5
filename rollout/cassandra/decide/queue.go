package decide

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// queueFrozen hides the templates that a Freeze holds from a release that may go on, so that they do not end
// it. A partition would let them through, so the release then updates nodes the way a rollback does.
func (d *decider) queueFrozen() {
	if d.in.Freezes.NoStart == nil || d.deleting || !d.outlastsFreeze() {
		return
	}
	in, revisions := *d.in, []string(nil)
	in.Sets = slices.Clone(in.Sets)
	for i := range in.Sets {
		if s, k := &in.Sets[i], d.statusOf(&in.Sets[i]); k != nil && mustQueue(s, k) {
			s.queued, s.UpdateRevision, s.Major = s.UpdateRevision, k.Revision, k.MajorVersion
			revisions = append(revisions, s.Datacenter+"/"+s.queued)
		}
	}
	if len(revisions) == 0 {
		return
	}
	slices.Sort(revisions)
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, revisions)
	queued := strconv.FormatUint(h.Sum64(), 36)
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
		return r.UpdateStarted || r.ExpeditedBy != "" || slices.ContainsFunc(d.in.Sets, func(s Set) bool { return isReturn(d.statusOf(&s)) })
	default:
		return false
	}
}

// mustQueue reports whether s has a newer template than k that is no return, and that no pod runs.
func mustQueue(s *Set, k *v1alpha1.StatefulSetStatus) bool {
	return s.Replicas > 0 && !slices.Contains([]string{"", k.Revision, k.From, k.PreviousRevision}, s.UpdateRevision) &&
		!slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Revision == s.UpdateRevision })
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
			d.event(EventNormal, "Queued", "Hold", fmt.Sprintf("A newer template waits for %s. Release %d goes on", d.in.Freezes.NoStart.WaitingFor, d.st.Release.Number))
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

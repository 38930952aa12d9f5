package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// failedAs returns the failed revision that the newest template of s equals, apart from informational labels and
// annotations, or "". A version that is stable or is being retried has failed only under its own revision.
func (s *Set) failedAs(k *v1alpha1.StatefulSetStatus) string {
	newest, stable := s.newest(), cmp.Or(k.From, k.Revision)
	isSame := func(revision string) bool { return revision == newest || slices.Contains(s.SameVersion, revision) }
	switch {
	case newest == k.FailedRevision, newest == k.OtherFailedRevision:
		return newest
	case isSame(stable), isSame(k.Revision) && !k.HasFailed():
	case isSame(k.FailedRevision):
		return k.FailedRevision
	case isSame(k.OtherFailedRevision):
		return k.OtherFailedRevision
	}
	return ""
}

// hideRelabeled hides the new labels of a failed template for as long as nodes run it with the old ones, so that
// those nodes still count as updated.
func (d *decider) hideRelabeled() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if len(s.SameVersion) == 0 || d.deleting {
			continue
		}
		if k := d.statusOf(s); k.HasFailed() && s.UpdateRevision != k.Revision && s.failedAs(k) == k.Revision && s.runs(k.Revision) {
			in := *d.in
			in.Sets = slices.Clone(in.Sets)
			in.Sets[i].queued, in.Sets[i].UpdateRevision = s.UpdateRevision, k.Revision
			d.in = &in
		}
	}
}

// keepFailed marks the newest template of s as failed in k if its version has failed before.
func (d *decider) keepFailed(s *Set, k *v1alpha1.StatefulSetStatus) {
	failed := s.failedAs(k)
	if failed == "" {
		return
	}
	if failed == k.OtherFailedRevision {
		k.OtherFailedRevision = k.FailedRevision
	}
	if k.FailedRevision = s.UpdateRevision; failed != s.UpdateRevision {
		d.event(EventWarning, "StillFailed", "Hold", "The template of StatefulSet "+s.Name+
			" differs from a failed one only in labels or annotations that tools keep for their own records, so it stays held. "+d.command("retry")+" releases it again")
	}
}

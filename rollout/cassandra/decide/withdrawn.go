package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

const (
	// maxWithdrawn is the maximum length of status.datacenters.withdrawnChanges.
	maxWithdrawn = 4
	// maxPushDelay is how long after its withdrawal a change is recognized by its fields alone.
	maxPushDelay = 7 * 24 * time.Hour
)

// trackWithdrawal records the change that the new template of s takes away, if any. k still describes the former one.
func (d *decider) trackWithdrawal(s *Set, k *v1alpha1.StatefulSetStatus) {
	dc := d.editDatacenter(s.Datacenter)
	without := func(c v1alpha1.TemplateChange) []v1alpha1.WithdrawnChange {
		return slices.DeleteFunc(slices.Clone(dc.WithdrawnChanges), func(w v1alpha1.WithdrawnChange) bool { return w.TemplateChange == c })
	}
	switch w, hasFinished := (v1alpha1.WithdrawnChange{TemplateChange: k.Change}), k.From == "" && k.Updated; {
	case k.Change == Restart, k.ChangedAt == nil:
	case hasNewTemplate(k), hasFinished && s.UpdateRevision == k.PreviousRevision:
		// The next push may have reached other datacenters first.
		w.Time = gate.Second(d.in.Now.Add(-min(d.waits.CatchUp, d.in.Now.Sub(k.ChangedAt.Time)/2)))
		fallthrough
	case hasFinished && (s.Diff.Fields == k.Change.Fields || s.Change.Images != v1alpha1.Images{}):
		dc.WithdrawnChanges = appendLatest(without(k.Change), w, maxWithdrawn)
	}
	if s.UpdateRevision != k.From && s.Diff.Values != "" {
		dc.WithdrawnChanges = without(s.Diff)
	}
}

// hasWithdrawn reports whether dc has had a change of the current datacenter, and no longer has it.
func (d *decider) hasWithdrawn(dc *v1alpha1.CassandraDatacenterStatus) bool {
	for k := range d.changedSets(d.st.Datacenter) {
		if k.HasFailed() || k.Change == Restart {
			continue
		}
		if k.Change.Values != "" && dc.FailedChange == k.Change && d.isReverting(dc.Name) ||
			slices.ContainsFunc(dc.WithdrawnChanges, func(w v1alpha1.WithdrawnChange) bool { return isSameChange(k, w, &dc.Update) }) {
			return true
		}
	}
	return false
}

// isSameChange reports whether the change of k is w, although values may differ between datacenters. u is the latest
// update of the datacenter that has withdrawn w. A fix often changes the same fields, and then only the time tells.
func isSameChange(k *v1alpha1.StatefulSetStatus, w v1alpha1.WithdrawnChange, u *v1alpha1.CassandraDatacenterUpdate) bool {
	switch {
	case k.Change == w.TemplateChange && w.Values != "":
		return true
	case k.Change.Fields != w.Fields, w.Time == nil, k.ChangedAt == nil, k.ChangedAt.Sub(w.Time.Time) > maxPushDelay:
		return false
	case u.Change.Fields != w.Fields, u.Revert, !w.Time.Before(u.StartTime):
		return true
	}
	return k.ChangedAt.Before(w.Time) && (k.Change != u.Change || k.Change.Values == "")
}

// withdrawalFinding returns the finding that keeps the release from entering the current datacenter because of dc, or nil.
func (d *decider) withdrawalFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	r, here := &d.st.Release, d.st.Datacenter
	if r.StepIndex != atEntry || !d.isEarlier(dc.Name) {
		return nil
	}
	f := &finding{Finding: v1alpha1.Finding{Type: v1alpha1.FindingWithdrawn, Subject: dc.Name + "/" + r.Revision}, condition: "To update " + here + " anyway"}
	switch {
	case slices.ContainsFunc(r.Accepted, func(a v1alpha1.Acceptance) bool { return slices.Contains(a.Findings, f.Finding) }):
		return nil
	case slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return k.HasFailed() }):
		f.short, f.summary = "a fix in "+dc.Name, "Datacenter "+dc.Name+" still has a template that failed"
		f.detail, f.remedy = "The new template of "+here+" may be the same change.", "Revert or fix it in both."
	case !d.isRevert(here) && d.hasWithdrawn(dc):
		f.short, f.summary = "a fix in "+here, "Datacenter "+dc.Name+" no longer has the change that "+here+" is to get"
		f.detail, f.remedy = "It was stopped, reverted or replaced there.", "Revert or fix it in "+here+", or release it in "+dc.Name+" first."
	default:
		return nil
	}
	return f
}

package decide

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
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
	w, hasFinished := v1alpha1.WithdrawnChange{TemplateChange: k.Change}, k.From == "" && k.Updated
	isReverted := hasFinished && s.UpdateRevision == k.PreviousRevision
	isReplaced := hasFinished && (s.Diff.Fields == k.Change.Fields || s.Change.Images != v1alpha1.Images{})
	if hasNewTemplate(k) || isReverted || isReplaced && d.isAwaitedElsewhere(dc) {
		w.Time = gate.Second(d.in.Now)
	}
	if (w.Time != nil || isReplaced) && k.Change != Restart {
		dc.WithdrawnChanges = appendLatest(without(k.Change), w, maxWithdrawn)
	}
	if s.UpdateRevision != k.From && s.Diff.Values != "" {
		dc.WithdrawnChanges = without(s.Diff)
	}
}

// isAwaitedElsewhere reports whether another datacenter seems to wait for the latest change of dc.
func (d *decider) isAwaitedElsewhere(dc *v1alpha1.CassandraDatacenterStatus) bool {
	return slices.ContainsFunc(d.st.Datacenters, func(other v1alpha1.CassandraDatacenterStatus) bool {
		isBehind := other.Update.EndTime == nil || other.Update.EndTime.Before(dc.Update.StartTime)
		return isBehind && !d.isReverting(other.Name) && d.changeOf(other.Name).Fields == dc.Update.Change.Fields
	})
}

// hasWithdrawn reports whether dc has had a change of the current datacenter, and no longer has it.
func (d *decider) hasWithdrawn(dc *v1alpha1.CassandraDatacenterStatus) bool {
	for k := range d.changedSets(d.st.Datacenter) {
		isListed := dc.FailedChange == k.Change && d.isReverting(dc.Name) ||
			slices.ContainsFunc(dc.WithdrawnChanges, func(w v1alpha1.WithdrawnChange) bool { return w.TemplateChange == k.Change })
		if !k.HasFailed() && k.Change != Restart && (isListed && k.Change.Values != "" || d.hasWithdrawnSimilar(dc, k)) {
			return true
		}
	}
	return false
}

// hasWithdrawnSimilar is like hasWithdrawn for a change whose values differ between datacenters. A fix often changes
// the same fields, and then only the number and the times of the pushes tell it from what it has replaced.
func (d *decider) hasWithdrawnSimilar(dc *v1alpha1.CassandraDatacenterStatus, k *v1alpha1.StatefulSetStatus) bool {
	similar := func(dc *v1alpha1.CassandraDatacenterStatus) []v1alpha1.WithdrawnChange {
		return slices.DeleteFunc(slices.Clone(dc.WithdrawnChanges), func(w v1alpha1.WithdrawnChange) bool {
			return w.Fields != k.Change.Fields || w.Time == nil || k.ChangedAt == nil || k.ChangedAt.Sub(w.Time.Time) > maxPushDelay
		})
	}
	withdrawn, own, u := similar(dc), similar(d.statusOfDatacenter(d.st.Datacenter)), &dc.Update
	if len(withdrawn) == 0 {
		return false
	}
	last := withdrawn[len(withdrawn)-1].Time
	isEven := len(withdrawn) <= len(own)
	if hasFix := u.Change.Fields == k.Change.Fields && !u.Revert && u.StartTime != nil && !u.StartTime.Before(last); !hasFix {
		return !isEven || k.ChangedAt.Before(last)
	}
	isEarlyFix := isEven && own[len(own)-1].Time.Equal(k.ChangedAt) || k.Change == u.Change && k.Change.Values != ""
	return last.Sub(k.ChangedAt.Time) > d.waits.Settle && !isEarlyFix
}

// withdrawalFinding returns the finding that keeps the release from entering the current datacenter because of dc, or nil.
func (d *decider) withdrawalFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	r, here := &d.st.Release, d.st.Datacenter
	if r.StepIndex != atEntry || !d.isTest(dc.Name) {
		return nil
	}
	f := &finding{Finding: v1alpha1.Finding{Type: v1alpha1.FindingWithdrawn, Subject: dc.Name + "/" + r.Revision}, condition: "To update " + here + " anyway"}
	switch path := d.withdrawnPath(dc); {
	case slices.ContainsFunc(r.Accepted, func(a v1alpha1.Acceptance) bool { return slices.Contains(a.Findings, f.Finding) }):
		return nil
	case slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return k.HasFailed() }):
		f.short, f.summary = "a fix in "+dc.Name, "Datacenter "+dc.Name+" still has a template that failed"
		f.detail, f.remedy = "The new template of "+here+" may be the same change.", "Revert or fix it in both."
	case !d.isRevert(here) && d.hasWithdrawn(dc):
		f.short, f.summary = "a fix in "+here, "Datacenter "+dc.Name+" no longer has the change that "+here+" is to get"
		f.detail, f.remedy = "A change of the same fields was stopped, reverted or replaced there.", "Revert or fix it in "+here+", or release it in "+dc.Name+" first."
	case !d.isRevert(here) && path != "":
		f.short, f.summary = "a fix in "+here, "Datacenter "+dc.Name+" no longer has a part of the change that "+here+" is to get"
		f.detail = "The new value of " + words.Plain(path) + " was reverted or replaced there."
		f.remedy = "Revert or fix it in " + here + ", or release it in " + dc.Name + " first."
	default:
		return nil
	}
	return f
}

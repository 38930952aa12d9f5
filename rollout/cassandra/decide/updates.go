package decide

import (
	"iter"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// updateOf returns the record of a datacenter's latest update. It is zero if there is none.
func (d *decider) updateOf(datacenter string) *v1alpha1.CassandraDatacenterUpdate {
	if dc := d.statusOfDatacenter(datacenter); dc != nil {
		return &dc.Update
	}
	return &v1alpha1.CassandraDatacenterUpdate{}
}

// editUpdate is like updateOf, but the result may be modified.
func (d *decider) editUpdate(datacenter string) *v1alpha1.CassandraDatacenterUpdate {
	d.edit()
	return d.updateOf(datacenter)
}

// statusOfDatacenter returns the status entry for a datacenter, or nil.
func (d *decider) statusOfDatacenter(name string) *v1alpha1.CassandraDatacenterStatus {
	return firstOf(d.st.Datacenters, func(dc *v1alpha1.CassandraDatacenterStatus) bool { return dc.Name == name })
}

// editDatacenter is like statusOfDatacenter, but the result may be modified. Its lists must be copied first.
func (d *decider) editDatacenter(name string) *v1alpha1.CassandraDatacenterStatus {
	d.edit()
	return d.statusOfDatacenter(name)
}

// changedSets yields the status entries of a datacenter's StatefulSets that have a new template.
func (d *decider) changedSets(datacenter string) iter.Seq[*v1alpha1.StatefulSetStatus] {
	return func(yield func(*v1alpha1.StatefulSetStatus) bool) {
		dc := d.statusOfDatacenter(datacenter)
		for i := 0; dc != nil && i < len(dc.StatefulSets); i++ {
			if k := &dc.StatefulSets[i]; hasNewTemplate(k) && !yield(k) {
				return
			}
		}
	}
}

// changeOf returns the change of a datacenter's first StatefulSet that has a new template, or zero.
func (d *decider) changeOf(datacenter string) v1alpha1.TemplateChange {
	for k := range d.changedSets(datacenter) {
		return k.Change
	}
	return v1alpha1.TemplateChange{}
}

// continuesUpdate reports whether the new templates of a datacenter only bring the change of its latest update to
// further StatefulSets.
func (d *decider) continuesUpdate(datacenter string) (continues bool) {
	values := d.updateOf(datacenter).Change.Values
	for k := range d.changedSets(datacenter) {
		if continues = values != "" && k.Change.Values == values && !k.Updated; !continues {
			break
		}
	}
	return continues
}

// isRevert reports whether a datacenter only returns to its old templates, or to those that its latest update has
// replaced. If that was a revert, users had left them.
func (d *decider) isRevert(datacenter string) bool {
	if d.continuesUpdate(datacenter) {
		return d.updateOf(datacenter).Revert
	}
	for k := range d.changedSets(datacenter) {
		if !isReturn(k) || d.updateOf(datacenter).Revert {
			return false
		}
	}
	return true
}

// beginUpdate records that the templates of the current datacenter begin to reach its nodes.
func (d *decider) beginUpdate() {
	here := d.st.Datacenter
	if revision := d.revision(here); d.updateOf(here).Revision != revision && d.statusOfDatacenter(here) != nil {
		u := d.editUpdate(here)
		if !d.continuesUpdate(here) {
			*u = v1alpha1.CassandraDatacenterUpdate{
				Change: d.changeOf(here), Revert: d.isRevert(here), StartTime: gate.Second(d.in.Now), LoadBefore: d.in.Ring.Load(here),
				EndTime: u.EndTime, LastCrashTime: u.LastCrashTime,
			}
			sets := d.statusOfDatacenter(here).StatefulSets
			for i := range sets {
				sets[i].Updated = false
			}
			d.forgetBaseline()
		}
		d.recordFirstFields()
		u.Revision = revision
	}
}

// resumeUpdates undoes what stop has recorded in each datacenter.
func (d *decider) resumeUpdates() {
	for i := range d.edit().Datacenters {
		dc, hasFailed := &d.st.Datacenters[i], false
		for k := range d.changedSets(dc.Name) {
			if k.HasFailed() && !k.FailedEarlier {
				k.FailedRevision = ""
			}
			hasFailed = hasFailed || k.HasFailed()
		}
		if !hasFailed && dc.Update.Revision == "" && dc.FailedChange.Values != "" && dc.FailedChange == d.changeOf(dc.Name) {
			dc.Update.Revision, dc.Update.Change, dc.FailedChange = d.revision(dc.Name), dc.FailedChange, v1alpha1.TemplateChange{}
		}
	}
}

// endUpdate records that the current datacenter has passed its last step.
func (d *decider) endUpdate() {
	d.finishFirstFields()
	u := d.editUpdate(d.st.Datacenter)
	u.EndTime, u.LoadAfter, u.Verdict = gate.Second(d.in.Now), d.in.Ring.Load(d.st.Datacenter), ""
	if dc := d.statusOfDatacenter(d.st.Datacenter); dc != nil && d.hasTemplateToTry() {
		dc.FailedChange = v1alpha1.TemplateChange{}
	}
	if g := gate.Analysis(d.gates); g.IsUnproven() {
		u.Verdict = v1alpha1.VerdictUnproven
	} else if v := d.verdict(); v != nil {
		u.Verdict = v.Step
	}
}

// hasGotChange reports whether an earlier release has brought the change of the current datacenter to an earlier one.
// Successive changes often have the same fields, so unless the values match too, that one must have finished last.
func (d *decider) hasGotChange(datacenter string) bool {
	here := d.st.Datacenter
	u, own, change := d.updateOf(datacenter), d.updateOf(here), d.changeOf(here)
	switch {
	case !u.IsFinished() || !d.isEarlier(datacenter) || u.Change.Fields != change.Fields || u.Revert != d.isRevert(here):
		return false
	case u.Change.Values == change.Values && change.Values != "" && change != Restart:
		return true
	}
	return own.EndTime == nil || own.EndTime.Before(u.EndTime) || d.continuesUpdate(here)
}

package decide

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// A push can combine a change with others, so Weir follows each field from the datacenter that had it first.

// maxFields is the maximum length of status.datacenters.firstFields and withdrawnFields.
const maxFields = 64

// isTest reports whether the current datacenter depends on how another has fared: that one is earlier in the spec, or
// had a part of the change first.
func (d *decider) isTest(datacenter string) bool {
	return d.isEarlier(datacenter) || d.hadFirst(datacenter, d.st.Datacenter)
}

// firstToHave returns a datacenter that had a part of the change of another one first, or "".
func (d *decider) firstToHave(datacenter string) string {
	for _, dc := range d.datacenters() {
		if d.hadFirst(dc.Name, datacenter) {
			return dc.Name
		}
	}

	return ""
}

// hadFirst reports whether one datacenter had a part of the change of another before that one.
func (d *decider) hadFirst(datacenter, other string) bool {
	dc := d.statusOfDatacenter(datacenter)
	if dc == nil || len(dc.FirstFields) == 0 {
		return false
	}

	for k := range d.changedSets(other) {
		if slices.ContainsFunc(k.ChangedFields, func(field v1alpha1.ChangedField) bool { return d.hadFieldFirst(dc, other, k, field) }) {
			return true
		}
	}

	return false
}

// hadFieldFirst is like hadFirst for one field of k, which is a StatefulSet of the other datacenter.
func (d *decider) hadFieldFirst(dc *v1alpha1.CassandraDatacenterStatus, other string, k *v1alpha1.StatefulSetStatus, field v1alpha1.ChangedField) bool {
	return slices.ContainsFunc(dc.FirstFields, func(first v1alpha1.FirstField) bool {
		if !mayBeSame(first.ChangedField, field) || !slices.Contains(first.Pending, other) {
			return false
		}
		if first.Value == field.Value {
			return true
		}

		// Values such as checksums differ by datacenter, so only the times tell whether this is the same change.
		isRecent := k.ChangedAt != nil && k.ChangedAt.Sub(first.Time.Time) <= maxPushDelay
		return isRecent && !d.isPushedToBoth(dc, k, &first)
	})
}

// isPushedToBoth reports whether dc has a newer value for a field than first, and k got its own no earlier.
func (d *decider) isPushedToBoth(dc *v1alpha1.CassandraDatacenterStatus, k *v1alpha1.StatefulSetStatus, first *v1alpha1.FirstField) bool {
	for own := range d.changedSets(dc.Name) {
		hasNewer := hasPath(own.ChangedFields, first.Path) && first.Time.Before(own.ChangedAt)
		if hasNewer && own.ChangedAt.Sub(k.ChangedAt.Time) <= d.waits.Settle {
			return true
		}
	}

	return false
}

// mayBeSame reports whether two datacenters may have got a and b from the same change. Another image is another change.
func mayBeSame(a, b v1alpha1.ChangedField) bool {
	return a == b || a.Path == b.Path && !strings.HasSuffix(a.Path, ".image")
}

func hasPath(fields []v1alpha1.ChangedField, path string) bool {
	return slices.ContainsFunc(fields, func(field v1alpha1.ChangedField) bool { return field.Path == path })
}

// recordFirstFields makes the current datacenter the test for the fields of its change that no other has had.
func (d *decider) recordFirstFields() {
	here := d.st.Datacenter
	if d.updateOf(here).Revert {
		return
	}

	for k := range d.changedSets(here) {
		for _, field := range k.ChangedFields {
			hadIt := func(dc v1alpha1.CassandraDatacenterStatus) bool { return d.hadFieldFirst(&dc, here, k, field) }
			if !slices.ContainsFunc(d.st.Datacenters, hadIt) {
				d.recordFirstField(field)
			}
		}
	}
}

func (d *decider) recordFirstField(field v1alpha1.ChangedField) {
	here := d.st.Datacenter
	d.removePending(field)

	first := v1alpha1.FirstField{ChangedField: field, Time: *gate.Second(d.in.Now)}
	for _, other := range d.datacenters() {
		if other.Name != here && !d.hasFinishedField(other.Name, field) {
			first.Pending = append(first.Pending, other.Name)
		}
	}
	if len(first.Pending) == 0 {
		return
	}

	dc := d.editDatacenter(here)
	others := slices.DeleteFunc(slices.Clone(dc.FirstFields), func(f v1alpha1.FirstField) bool { return f.ChangedField == field })
	dc.FirstFields = appendLatest(others, first, maxFields)
}

// hasFinishedField reports whether the latest change of a datacenter had a field, and has finished.
func (d *decider) hasFinishedField(datacenter string, field v1alpha1.ChangedField) bool {
	dc := d.statusOfDatacenter(datacenter)
	return dc != nil && slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool {
		return k.From == "" && k.Updated && slices.Contains(k.ChangedFields, field)
	})
}

// finishFirstFields records that the current datacenter has finished the fields of its change, unless a rack has yet
// to get them.
func (d *decider) finishFirstFields() {
	dc := d.statusOfDatacenter(d.st.Datacenter)
	if dc == nil || slices.ContainsFunc(dc.StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return !k.Updated && !hasNewTemplate(&k) }) {
		return
	}

	for k := range d.changedSets(dc.Name) {
		for _, field := range k.ChangedFields {
			d.removePending(field)
		}
	}
}

// removePending ends the role of other datacenters as the test of a field for the current one.
func (d *decider) removePending(field v1alpha1.ChangedField) {
	for i := range d.edit().Datacenters {
		dc := &d.st.Datacenters[i]

		var kept []v1alpha1.FirstField
		for _, first := range dc.FirstFields {
			if mayBeSame(first.ChangedField, field) {
				first.Pending = gate.Without(first.Pending, []string{d.st.Datacenter})
			}
			if len(first.Pending) > 0 {
				kept = append(kept, first)
			}
		}
		dc.FirstFields = kept
	}
}

// trackWithdrawnFields records the values that the new template of s takes away, and forgets those that it brings
// back. k still describes the former template.
func (d *decider) trackWithdrawnFields(s *Set, k *v1alpha1.StatefulSetStatus) {
	dc := d.editDatacenter(s.Datacenter)
	withdrawn := slices.DeleteFunc(slices.Clone(dc.WithdrawnFields), func(w v1alpha1.WithdrawnField) bool {
		return slices.Contains(s.ChangedFields, w.ChangedField) || w.Elsewhere && hasPath(s.ChangedFields, w.Path)
	})
	add := func(w v1alpha1.WithdrawnField) {
		if !slices.Contains(withdrawn, w) {
			withdrawn = appendLatest(withdrawn, w, maxFields)
		}
	}

	isRevert := k.From == "" && s.UpdateRevision == k.PreviousRevision
	for _, field := range lostFields(dc, s, k) {
		add(v1alpha1.WithdrawnField{ChangedField: field})
		if isRevert || !hasPath(s.ChangedFields, field.Path) {
			for _, theirs := range d.valuesElsewhere(dc.Name, field) {
				add(v1alpha1.WithdrawnField{ChangedField: theirs, Elsewhere: true})
			}
		}
	}

	dc.WithdrawnFields = withdrawn
}

// lostFields returns the values of earlier pushes that the new template of s lacks.
func lostFields(dc *v1alpha1.CassandraDatacenterStatus, s *Set, k *v1alpha1.StatefulSetStatus) (lost []v1alpha1.ChangedField) {
	isKept := func(field v1alpha1.ChangedField) bool { return slices.Contains(s.ChangedFields, field) }
	if hasNewTemplate(k) { // Both changes are relative to the same stable template.
		lost = slices.DeleteFunc(slices.Clone(k.ChangedFields), isKept)
	}

	for _, first := range dc.FirstFields {
		if hasPath(s.ChangedFields, first.Path) && !isKept(first.ChangedField) {
			lost = append(lost, first.ChangedField)
		}
	}

	return lost
}

// valuesElsewhere returns the values for a field that the other datacenters are about to get.
func (d *decider) valuesElsewhere(datacenter string, field v1alpha1.ChangedField) (values []v1alpha1.ChangedField) {
	for _, other := range d.datacenters() {
		for k := range d.changedSets(other.Name) {
			for _, theirs := range k.ChangedFields {
				if other.Name != datacenter && theirs != field && mayBeSame(theirs, field) {
					values = append(values, theirs)
				}
			}
		}
	}

	return values
}

// withdrawnPath returns a field for which the current datacenter is to get a value that dc has withdrawn, or "".
func (d *decider) withdrawnPath(dc *v1alpha1.CassandraDatacenterStatus) string {
	for k := range d.changedSets(d.st.Datacenter) {
		for _, w := range dc.WithdrawnFields {
			if !k.HasFailed() && slices.Contains(k.ChangedFields, w.ChangedField) {
				return w.Path
			}
		}
	}

	return ""
}

package split

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/providers/ownership"
)

// foreignWriter returns the field manager that last wrote rules lacking the annotated split, and when. Without an
// annotation, that is the last writer of any rule. It returns "" if managedFields is missing, as in some caches.
func (r *route) foreignWriter() (string, time.Time) {
	lists := listsOf(r.undone())
	var name string
	var last time.Time
	for _, m := range r.object.GetManagedFields() {
		if ownership.ByWeir(m) || !ownsAny(m, lists) {
			continue
		}
		if m.Time == nil || name == "" || m.Time.After(last) {
			name = m.Manager
			if m.Time != nil {
				last = m.Time.Time
			}
		}
	}
	if !last.After(r.object.GetCreationTimestamp().Time) {
		return name, time.Time{} // The split ended earlier, with the route that this one replaces.
	}
	return name, last
}

// undone returns the rules that lack the annotated split. It returns all rules if the annotation is
// gone, as after a replace, or if all routing rules are gone.
func (r *route) undone() []view {
	asked := r.hint()
	if asked < 0 {
		return r.views
	}
	var out []view
	for _, v := range r.views {
		if !r.selected(v) || !v.hasWeight() {
			continue
		}
		if lowest, highest := v.exposure(asked); lowest != asked || highest != asked {
			out = append(out, v)
		}
	}
	if len(out) == 0 && r.routingRules.ID() != "" && !r.appliedRules().some {
		return r.views
	}
	return out
}

// listsOf returns the names of the spec fields that hold the given rules.
func listsOf(views []view) []string {
	var lists []string
	for _, v := range views {
		field, listed := strings.CutPrefix(v.List, "spec.")
		if !listed {
			field = v.Entries
		}
		lists = append(lists, field)
	}
	slices.Sort(lists)
	return slices.Compact(lists)
}

// ownsAny reports whether m owns any of the given spec fields.
func ownsAny(m metav1.ManagedFieldsEntry, fields []string) bool {
	if m.Subresource != "" || m.FieldsV1 == nil {
		return false
	}
	var set struct {
		Spec map[string]json.RawMessage `json:"f:spec"`
	}
	if json.Unmarshal(m.FieldsV1.GetRawBytes(), &set) != nil {
		return false
	}
	return slices.ContainsFunc(fields, func(f string) bool { return set.Spec["f:"+f] != nil })
}

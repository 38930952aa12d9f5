package split

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Edit is the desired state of an existing backend.
type Edit struct {
	// Index in Rule.Backends.
	Index int
	// Weight is the new weight. Unset omits the field instead, and Zero writes 0.
	Weight      int64
	Unset, Zero bool
	// Service, if not empty, replaces the backend's Service.
	Service string
	// Remove deletes the backend.
	Remove bool
}

// differs reports whether the edit would change have.
func (e Edit) differs(have Backend) bool {
	return e.Service != "" || e.Weight != have.Weight || e.Unset != have.Unset || e.Zero != have.Zero
}

// Copy describes a new backend, copied from the backend at index From.
type Copy struct {
	From int
	// Service, if not empty, replaces the Service in the copy.
	Service string
	Weight  int64
	// Cookie is an optional Set-Cookie header for the backend's responses. Only generated rules use it.
	Cookie string
}

// Change lists the backends to edit and add in one rule.
type Change struct {
	Edits  []Edit
	Copies []Copy
}

// at returns the change that gives the canary weight of each stable backend. base holds the user's weights.
func (v view) at(base []int64, weight int32) Change {
	if slices.ContainsFunc(v.shares, func(s share) bool { return s.renamed }) {
		return v.restored(original{Weights: base}) // A later change splits the new Service.
	}
	f := v.factor(base, int64(weight))
	var c Change
	for i, s := range v.shares {
		total := base[i] * f
		switch {
		case s.pair == nil:
			c.Edits = append(c.Edits, Edit{Index: s.user, Weight: total})
		case s.orphan: // Send the traffic back to stable first. A later change splits it again.
			c.Edits = append(c.Edits, Edit{Index: s.user, Weight: total, Service: s.pair.Stable})
		default:
			canary := part(total, int64(weight))
			c.Edits = append(c.Edits, Edit{Index: s.user, Weight: total - canary})
			if s.canary >= 0 {
				c.Edits = append(c.Edits, Edit{Index: s.canary, Weight: canary})
				continue
			}
			c.Copies = append(c.Copies, Copy{From: s.user, Service: s.pair.Canary, Weight: canary})
		}
	}
	return c
}

// restored returns the change that reverts the rule to what the user wrote.
func (v view) restored(base original) Change {
	var c Change
	for i, s := range v.shares {
		e := Edit{Index: s.user, Weight: base.Weights[i], Unset: slices.Contains(base.Unset, i), Zero: slices.Contains(base.Zero, i)}
		if s.orphan {
			e.Service = s.pair.Stable
		}
		c.Edits = append(c.Edits, e)
		if s.canary >= 0 {
			c.Edits = append(c.Edits, Edit{Index: s.canary, Remove: true})
		}
	}
	return c
}

// Entries describes the format of a list of backends.
type Entries struct {
	// Service is the JSON pointer to the field that names an entry's Service. Name returns that field's
	// value for another Service.
	Service string
	Name    func(entry map[string]any, service string) string
	// Adapt, if not nil, modifies the copy that becomes the canary's entry.
	Adapt func(copied map[string]any)
}

// ListOperations returns the JSON patch that applies c to the rule's list of backends. It is empty if
// nothing changes.
func (e Entries) ListOperations(r Rule, c Change) []jsonpatch.Operation {
	slices.SortFunc(c.Edits, func(a, b Edit) int { return a.Index - b.Index })
	var ops, removals []jsonpatch.Operation
	list := rulePointer(r) + "/" + r.Entries
	for _, edit := range c.Edits {
		path := fmt.Sprintf("%s/%d", list, edit.Index)
		have := r.Backends[edit.Index]
		service, _, _ := unstructured.NestedFieldNoCopy(have.Raw, e.serviceFields()...)
		test := jsonpatch.NewOperation("test", path+e.Service, service)
		switch {
		case edit.Remove: // Remove from the end, so that earlier indexes stay valid.
			removals = append([]jsonpatch.Operation{test, jsonpatch.NewOperation("remove", path, nil)}, removals...)
		case edit.differs(have):
			ops = append(ops, test)
			if edit.Service != "" {
				ops = append(ops, jsonpatch.NewOperation("replace", path+e.Service, e.Name(have.Raw, edit.Service)))
			}
			ops = append(ops, setWeight(path+"/weight", edit, have)...)
		}
	}
	for _, t := range c.Copies {
		ops = append(ops, jsonpatch.NewOperation("add", list+"/-", e.Copy(r, t)))
	}
	return r.tested(append(ops, removals...))
}

// setWeight returns the operations that set or remove a backend's weight.
func setWeight(path string, edit Edit, have Backend) []jsonpatch.Operation {
	switch {
	case edit.Zero:
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", path, int64(0))}
	case !edit.Unset:
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", path, edit.Weight)}
	case !have.Unset:
		return []jsonpatch.Operation{jsonpatch.NewOperation("remove", path, nil)}
	default:
		return nil
	}
}

// Copy builds the new entry that t describes.
func (e Entries) Copy(r Rule, t Copy) map[string]any {
	entry := r.Backends[t.From].Raw
	copied := runtime.DeepCopyJSON(entry)
	copied["weight"] = t.Weight
	if t.Service == "" {
		return copied
	}
	_ = unstructured.SetNestedField(copied, e.Name(entry, t.Service), e.serviceFields()...) // The entry names a Service there.
	if e.Adapt != nil {
		e.Adapt(copied)
	}
	return copied
}

// serviceFields returns the path that the JSON pointer e.Service describes.
func (e Entries) serviceFields() []string {
	return strings.Split(strings.TrimPrefix(e.Service, "/"), "/")
}

// metadataOperations returns the operations that apply want to the labels or annotations in have. An
// empty value removes the key.
func metadataOperations(field string, have, want map[string]string) []jsonpatch.Operation {
	var ops []jsonpatch.Operation
	path := "/metadata/" + field
	for _, key := range slices.Sorted(maps.Keys(want)) {
		value := want[key]
		old, there := have[key]
		at := path + "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		switch {
		case value == "" && there:
			ops = append(ops, jsonpatch.NewOperation("remove", at, nil))
		case value != "" && value != old:
			if len(have) == 0 && len(ops) == 0 {
				ops = append(ops, jsonpatch.NewOperation("add", path, map[string]string{}))
			}
			ops = append(ops, jsonpatch.NewOperation("add", at, value))
		}
	}
	return ops
}

package ownership

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

const (
	// Controller is the field manager of the controller's writes.
	Controller = "weir"
	// Direct is the field manager of the controller's writes that admission policies skip.
	Direct = "weir-direct"
	// CommandLine is the field manager of the command line's writes.
	CommandLine = "weir-cli"
	// ownPrefix is the prefix of Weir's labels and annotations.
	ownPrefix = "weir.dev/"
)

// managed is a decoded managedFields entry.
type managed struct {
	metav1.ManagedFieldsEntry
	fields *fieldpath.Set
}

// decode parses managedFields. Entries for subresources are kept but not parsed.
func decode(entries []metav1.ManagedFieldsEntry) ([]managed, error) {
	out := make([]managed, 0, len(entries))
	for _, e := range entries {
		m := managed{ManagedFieldsEntry: e, fields: fieldpath.NewSet()}
		if e.Subresource == "" && e.FieldsV1 != nil {
			if err := m.fields.FromJSON(bytes.NewReader(e.FieldsV1.GetRawBytes())); err != nil {
				return nil, fmt.Errorf("cannot read what %q manages: %w", e.Manager, err)
			}
		}
		out = append(out, m)
	}
	return out, nil
}

// ByWeir reports whether the entry belongs to one of Weir's field managers.
func ByWeir(e metav1.ManagedFieldsEntry) bool {
	return e.Subresource == "" && (e.Manager == Controller || e.Manager == Direct || e.Manager == CommandLine)
}

// same reports whether the API server treats a and b as the same manager.
func same(a, b metav1.ManagedFieldsEntry) bool {
	return a.Manager == b.Manager && a.Operation == b.Operation && a.APIVersion == b.APIVersion && a.Subresource == b.Subresource
}

// divide separates Weir's labels and annotations from the user's fields. The label and annotation maps
// themselves go in neither set, because they exist only through their keys.
func divide(fields *fieldpath.Set) (own, users *fieldpath.Set) {
	own, users = fieldpath.NewSet(), fieldpath.NewSet()
	fields.Iterate(func(path fieldpath.Path) {
		switch {
		case !inMetadata(path, "labels") && !inMetadata(path, "annotations"):
			users.Insert(path.Copy())
		case len(path) == 2:
		case path[2].FieldName != nil && strings.HasPrefix(*path[2].FieldName, ownPrefix):
			own.Insert(path.Copy())
		default:
			users.Insert(path.Copy())
		}
	})
	return own, users
}

// inMetadata reports whether path is at or below the given field of metadata.
func inMetadata(path fieldpath.Path, field string) bool {
	return len(path) >= 2 && path[0].FieldName != nil && *path[0].FieldName == "metadata" &&
		path[1].FieldName != nil && *path[1].FieldName == field
}

// returned computes managedFields with the user's fields moved from Weir to their owners in before,
// which is empty if they are unknown. It returns nil if Weir owns no such field.
func returned(before, now []metav1.ManagedFieldsEntry) ([]metav1.ManagedFieldsEntry, error) {
	if !slices.ContainsFunc(now, ByWeir) {
		return nil, nil
	}
	managers, err := decode(now)
	if err != nil {
		return nil, err
	}
	taken := fieldpath.NewSet()
	for i, m := range managers {
		if ByWeir(m.ManagedFieldsEntry) {
			own, users := divide(m.fields)
			managers[i].fields, taken = own, taken.Union(users)
		}
	}
	if taken.Empty() {
		return nil, nil
	}
	former, err := decode(before)
	if err != nil {
		return nil, err
	}
	rest := taken
	for _, m := range former {
		if had := m.fields.Intersection(taken); !ByWeir(m.ManagedFieldsEntry) && !had.Empty() {
			managers, rest = give(managers, m.ManagedFieldsEntry, had), rest.Difference(had)
		}
	}
	// Restoring an older template may add fields that had no owner, such as a container. Assign them to
	// the manager that applies the template, so that its next apply removes them.
	if brought := inTemplate(rest); !brought.Empty() {
		for _, m := range former {
			if m.Operation == metav1.ManagedFieldsOperationApply && !ByWeir(m.ManagedFieldsEntry) && !inTemplate(m.fields).Empty() {
				managers = give(managers, m.ManagedFieldsEntry, brought)
				break
			}
		}
	}
	return encode(managers)
}

// inTemplate returns the fields below spec.template.
func inTemplate(fields *fieldpath.Set) *fieldpath.Set {
	out, template := fieldpath.NewSet(), fieldpath.MakePathOrDie("spec", "template")
	fields.Iterate(func(path fieldpath.Path) {
		if len(path) > len(template) && path[:len(template)].Equals(template) {
			out.Insert(path.Copy())
		}
	})
	return out
}

// give adds fields to a manager, recreating its entry if necessary.
func give(managers []managed, to metav1.ManagedFieldsEntry, fields *fieldpath.Set) []managed {
	i := slices.IndexFunc(managers, func(m managed) bool { return same(m.ManagedFieldsEntry, to) })
	if i < 0 {
		return append(managers, managed{ManagedFieldsEntry: to, fields: fields})
	}
	managers[i].fields = managers[i].fields.Union(fields)
	return managers
}

// encode serializes the non-empty entries. If an object has no entries, the next apply assigns all its
// fields to a synthetic manager. To prevent that, encode keeps one entry that owns only the annotation
// map, which causes no conflicts.
func encode(managers []managed) ([]metav1.ManagedFieldsEntry, error) {
	var out []metav1.ManagedFieldsEntry
	for i, m := range managers {
		if m.Subresource != "" {
			out = append(out, m.ManagedFieldsEntry)
			continue
		}
		if m.fields.Empty() {
			if i < len(managers)-1 || len(out) > 0 {
				continue
			}
			m.fields = fieldpath.NewSet(fieldpath.MakePathOrDie("metadata", "annotations"))
		}
		text, err := m.fields.ToJSON()
		if err != nil {
			return nil, fmt.Errorf("cannot write what %q manages: %w", m.Manager, err)
		}
		m.FieldsV1 = metav1.NewFieldsV1(string(text))
		out = append(out, m.ManagedFieldsEntry)
	}
	return out, nil
}

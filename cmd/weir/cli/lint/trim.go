package lint

import (
	"maps"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
)

// longList is the length from which the entries of a list or map are validated one by one.
const longList = 32

// trimmer cuts long lists and maps off after maxErrors. The schema validator compares each error
// with all others, and would take minutes for a few thousand.
type trimmer struct {
	errors int
	// trimmed is true if an entry was removed.
	trimmed bool
}

// trim returns a value without the entries that follow too many errors. It changes the value.
func (t *trimmer) trim(value any, s *schema.Structural) any {
	switch v := value.(type) {
	case []any:
		if s.Items == nil {
			break
		}
		keep := t.keeper(len(v), s.Items)
		for i := range v {
			if v[i] = t.trim(v[i], s.Items); !keep(v[i]) {
				return v[:i]
			}
		}
	case map[string]any:
		if others := s.AdditionalProperties; others != nil && others.Structural != nil {
			keep := t.keeper(len(v), others.Structural)
			for _, key := range slices.Sorted(maps.Keys(v)) {
				if !keep(v[key]) {
					delete(v, key)
				}
			}
		}
		for key, child := range v {
			if property, ok := s.Properties[key]; ok {
				v[key] = t.trim(child, &property)
			}
		}
	}
	return value
}

// keeper returns a function that counts the errors of an entry and reports whether to keep it.
func (t *trimmer) keeper(length int, entry *schema.Structural) func(any) bool {
	if length < longList {
		return func(any) bool { return true }
	}
	validator := validation.NewSchemaValidatorFromOpenAPI(entry.ToKubeOpenAPI())
	return func(value any) bool {
		if t.errors >= maxErrors {
			t.trimmed = true
			return false
		}
		t.errors += len(validator.Validate(value).Errors)
		return true
	}
}

package inspect

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Change is a field in which two pod templates differ.
type Change struct {
	// Field is a path such as containers[web].image. Fields of the pod's spec have no prefix.
	Field string
	// Old and New are the values, on one line. They are empty if the field is not set.
	Old, New string
	// LacksKeys is true for a change of versioned ConfigMaps whose copies cannot be read.
	LacksKeys bool
}

// ReadChanges returns the differences between the templates of two revisions of r's workload.
func ReadChanges(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, from, to string) ([]Change, error) {
	w, err := Read(ctx, c, r)
	if err != nil {
		return nil, err
	}
	var templates [2]map[string]any
	for i, revision := range []string{from, to} {
		if templates[i], err = Template(ctx, c, w, revision); err != nil {
			return nil, fmt.Errorf("cannot read the template of revision %s: %w", revision, err)
		}
	}
	return ReadDiff(ctx, c, r, templates[0], templates[1]), nil
}

// ReadDiff is like [Diff], but names the changed keys of versioned ConfigMaps instead of the templates' stamps.
func ReadDiff(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, from, to map[string]any) []Change {
	fields := slices.DeleteFunc(Diff(from, to), func(c Change) bool {
		return c.Field == "metadata.labels."+v1alpha1.ConfigLabel || c.Field == "metadata.annotations."+v1alpha1.ConfigMapsAnnotation
	})
	return append(fields, contentChanges(ctx, c, r, from, to)...)
}

// Diff returns the differences between two pod templates, images first.
func Diff(from, to map[string]any) []Change {
	var images, others []Change
	for _, c := range append(diff("", from["spec"], to["spec"]), diff("metadata", from["metadata"], to["metadata"])...) {
		if c.Field = words.Line(strings.TrimPrefix(c.Field, ".")); strings.HasSuffix(c.Field, "].image") {
			images = append(images, c)
		} else {
			others = append(others, c)
		}
	}
	return append(images, others...)
}

// diff compares two JSON values at path.
func diff(path string, from, to any) []Change {
	if reflect.DeepEqual(from, to) {
		return nil
	}
	before, oldOrder := children(from)
	after, newOrder := children(to)
	var all []Change
	if before != nil && after != nil {
		for _, key := range sets.List(sets.KeySet(before).Union(sets.KeySet(after))) {
			all = append(all, diff(path+key, before[key], after[key])...)
		}
		// The order matters for init containers, and for variables that refer to each other.
		if a, b := common(oldOrder, newOrder), common(newOrder, oldOrder); a != b {
			all = append(all, Change{Field: path + " (order)", Old: format(a), New: format(b)})
		}
		if len(all) > 0 || from != nil && to != nil {
			return all
		}
	}
	return []Change{{Field: path, Old: format(from), New: format(to)}}
}

// children returns the fields of an object, or the items of a list with unique names and their order. The keys
// are path elements. The map is nil if v can only be compared as a whole.
func children(v any) (all map[string]any, order []string) {
	all = map[string]any{}
	switch v := v.(type) {
	case nil:
	case map[string]any:
		for key, value := range v {
			all["."+key] = value
		}
	case []any:
		for _, item := range v {
			fields, _ := item.(map[string]any)
			name, _ := fields["name"].(string)
			if name == "" || all["["+name+"]"] != nil {
				return nil, nil
			}
			fields = maps.Clone(fields)
			delete(fields, "name")
			all["["+name+"]"], order = fields, append(order, name)
		}
	default:
		return nil, nil
	}
	return all, order
}

// common lists the names that are also in others.
func common(names, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !slices.Contains(others, name) }), ", ")
}

// format returns a JSON value as text. It quotes a string that has invisible parts.
func format(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		if v == "" || v != strings.TrimSpace(words.Line(v)) {
			return strconv.Quote(v)
		}
		return v
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // The value was decoded from JSON.
	return format(strings.TrimSpace(b.String()))
}

package split

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// In Gateway API the most specific rule wins. Rules are ranked by path, method, number of headers,
// number of query parameters, and finally position. A generated rule is more specific than its original,
// so it may take requests from other rules that outrank the original.

// overruled returns an unsplit rule that outranks v but would lose requests to a rule generated from v
// and matches, or nil.
func (r *route) overruled(v *view, matches []v1alpha1.Match) *view {
	if r.dialect.Kind().FirstWins {
		return nil
	}
	field := r.dialect.Kind().Matches
	for i := range r.views {
		other := &r.views[i]
		if r.selected(*other) {
			continue
		}
		for _, a := range matchesOf(other, field) {
			for _, b := range matchesOf(v, field) {
				if overrules(a, b, other.Place < v.Place, matches) {
					return other
				}
			}
		}
	}
	return nil
}

// overrules reports whether match a outranks b, but no longer does once one of matches is added to b.
// earlier is true if the rule of a comes first.
func overrules(a, b map[string]any, earlier bool, matches []v1alpha1.Match) bool {
	if !reflect.DeepEqual(a["path"], b["path"]) || !reflect.DeepEqual(a["method"], b["method"]) || disjoint(a, b) {
		return false
	}
	before := compareSpecificity(a, b, v1alpha1.Match{})
	if before < 0 || before == 0 && !earlier {
		return false
	}
	return slices.ContainsFunc(matches, func(m v1alpha1.Match) bool { return compareSpecificity(a, b, m) < 0 })
}

// compareSpecificity compares a with the combination of b and m. The result is positive if a wins,
// negative if it loses, and 0 if position decides.
func compareSpecificity(a, b map[string]any, m v1alpha1.Match) int {
	return cmp.Or(
		cmp.Compare(length(a, "headers"), length(b, "headers")+len(Headers(m))),
		cmp.Compare(length(a, "queryParams"), length(b, "queryParams")+len(m.QueryParams)),
	)
}

// disjoint reports whether a and b require different values for the same header or query parameter.
func disjoint(a, b map[string]any) bool {
	same := func(a, b string) bool { return a == b }
	return differ(a, b, "headers", strings.EqualFold) || differ(a, b, "queryParams", same)
}

// differ is like disjoint for a single field. same compares names.
func differ(a, b map[string]any, field string, same func(a, b string) bool) bool {
	for _, one := range exactValues(a, field) {
		for _, two := range exactValues(b, field) {
			if same(one.Name, two.Name) && one.Value != two.Value {
				return true
			}
		}
	}
	return false
}

// exactValues returns the conditions of type Exact in a field of match.
func exactValues(match map[string]any, field string) []v1alpha1.ValueMatch {
	var out []v1alpha1.ValueMatch
	for _, raw := range objects.Children(match, field) {
		if kind := objects.Text(raw, "type"); kind == "" || kind == string(v1alpha1.MatchExact) {
			out = append(out, v1alpha1.ValueMatch{Name: objects.Text(raw, "name"), Value: objects.Text(raw, "value")})
		}
	}
	return out
}

// matchesOf returns a rule's matches, or a single empty match if it has none.
func matchesOf(v *view, field string) []map[string]any {
	out := objects.Children(v.Raw, field)
	if len(out) == 0 {
		out = append(out, nil)
	}
	return out
}

func length(match map[string]any, field string) int {
	list, _ := match[field].([]any)
	return len(list)
}

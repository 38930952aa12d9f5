package split

import (
	"maps"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// Marks is one owner's part of Weir's annotations on a route, for providers that do not use a Splitter.
type Marks struct {
	// Token is the fencing token, or 0.
	Token int64
	// Pairs are split at Weight in all rules.
	Pairs  []providers.Pair
	Weight int32
}

// MarksOf returns the owner's marks on a route.
func MarksOf(route client.Object, owner string) Marks {
	m := Marks{Token: tokenOf(route.GetAnnotations()[v1alpha1.SeqAnnotation], owner)}
	for _, s := range parseSplits(route.GetAnnotations()[v1alpha1.SplitAnnotation]) {
		if s.Owner == owner && !contradicts(m.Pairs, s.Pair) {
			m.Pairs, m.Weight = append(m.Pairs, s.Pair), max(m.Weight, s.Weight)
		}
	}
	return m
}

// SetMarks replaces the owner's marks on a route, and updates the label that the split policies select.
func SetMarks(route client.Object, owner string, m Marks) {
	annotations := route.GetAnnotations()
	splits := slices.DeleteFunc(parseSplits(annotations[v1alpha1.SplitAnnotation]), func(s split) bool { return s.Owner == owner })
	for _, pair := range m.Pairs {
		splits = append(splits, split{Owner: owner, Pair: pair, Weight: m.Weight})
	}
	annotations = withEntry(annotations, v1alpha1.SplitAnnotation, formatSplits(splits))
	route.SetAnnotations(withEntry(annotations, v1alpha1.SeqAnnotation, withToken(annotations[v1alpha1.SeqAnnotation], owner, m.Token)))
	label := ""
	if len(splits) > 0 {
		label = splitActive
	}
	route.SetLabels(withEntry(route.GetLabels(), splitLabel, label))
}

// withEntry returns a copy of entries with key set to value, or without key if value is empty.
func withEntry(entries map[string]string, key, value string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, entries)
	if out[key] = value; value == "" {
		delete(out, key)
	}
	return out
}

package explain

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/rollout/queue"
)

// SelectorText describes the Namespaces that a Freeze selects.
func SelectorText(selector *metav1.LabelSelector) string {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	switch {
	case err != nil:
		return "<all>, because the selector is invalid"
	case selector == nil || parsed.Empty():
		return "<all>"
	}
	if r, _ := parsed.Requirements(); len(r) == 1 && !NeedsLabels(selector) && (r[0].Operator() == selection.In || r[0].Operator() == selection.Equals) {
		return strings.Join(r[0].ValuesUnsorted(), ",")
	}
	return parsed.String()
}

// NeedsLabels reports whether a selector depends on more than the name of a Namespace.
func NeedsLabels(selector *metav1.LabelSelector) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return false
	}
	requirements, _ := parsed.Requirements()
	return slices.ContainsFunc(requirements, func(r labels.Requirement) bool { return r.Key() != corev1.LabelMetadataName })
}

// ThrottledText says why a class has only one slot.
func ThrottledText(u queue.Usage) string {
	return fmt.Sprintf("one at a time, because %d of its latest releases are rolled back", u.RolledBack)
}

// Positions returns the position of each Rollout in a queue, counting from 1. Reverts count separately.
func Positions(s *queue.Summary) map[types.NamespacedName]int {
	positions := map[types.NamespacedName]int{}
	for _, order := range [][]types.NamespacedName{s.Order, s.RevertOrder} {
		for i, key := range order {
			positions[key] = i + 1
		}
	}
	return positions
}

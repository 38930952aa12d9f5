package split

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

const (
	// originalAnnotation holds the user's weights of the rules that are split.
	originalAnnotation = v1alpha1.SplitAnnotation + "-original"
	// totalAnnotation tells the split policy the result of Kind.TotalWeight, unless that is 0.
	totalAnnotation = v1alpha1.SplitAnnotation + "-total"
	// splitLabel selects routes for the split policy. Admission selectors support only labels.
	splitLabel = v1alpha1.SplitAnnotation
	// splitActive is the label's value on a split route. An operator sets splitOff to exempt a route
	// from the split policy.
	splitActive, splitOff = "active", "off"
	// allRules stands for every rule with a backend of the workload.
	allRules = "*"
)

// split is the weight that one Rollout requests for one pair of Services on a route.
type split struct {
	Owner string
	providers.Pair
	// Weight of the canary, in parts per 10,000.
	Weight int32
	// Rules by name; nil for every rule with a backend of the pair.
	Rules []string
}

// covers reports whether the split applies to the named rule.
func (s split) covers(rule string) bool {
	return len(s.Rules) == 0 || rule != "" && slices.Contains(s.Rules, rule)
}

// parseSplits parses the split annotation. It skips malformed items, which the next write repairs.
func parseSplits(value string) []split {
	var out []split
	for piece := range strings.SplitSeq(value, ";") {
		f := strings.Split(piece, " ")
		if len(f) != 5 || slices.Contains(f[:3], "") {
			continue
		}
		weight, err := strconv.ParseInt(f[3], 10, 32)
		if err != nil || weight < 0 || weight > full {
			continue
		}
		s := split{Owner: f[0], Pair: providers.Pair{Stable: f[1], Canary: f[2]}, Weight: int32(weight)}
		if f[4] != allRules {
			s.Rules = strings.Split(f[4], ",")
		}
		out = append(out, s)
	}
	return out
}

// Owners returns the sorted names of the Rollouts that split a route. They may no longer exist.
func Owners(route client.Object) []string {
	var owners []string
	for _, s := range parseSplits(route.GetAnnotations()[v1alpha1.SplitAnnotation]) {
		owners = append(owners, s.Owner)
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

// formatSplits formats the split annotation in a canonical order.
func formatSplits(splits []split) string {
	splits = slices.SortedFunc(slices.Values(splits), func(a, b split) int {
		return cmp.Or(strings.Compare(a.Owner, b.Owner), strings.Compare(a.Stable, b.Stable))
	})
	pieces := make([]string, len(splits))
	for i, s := range splits {
		rules := allRules
		if len(s.Rules) > 0 {
			rules = strings.Join(slices.Sorted(slices.Values(s.Rules)), ",")
		}
		pieces[i] = fmt.Sprintf("%s %s %s %d %s", s.Owner, s.Stable, s.Canary, s.Weight, rules)
	}
	return strings.Join(pieces, ";")
}

// tokenOf returns the owner's fencing token from the seq annotation, or 0.
func tokenOf(value, owner string) int64 {
	for piece := range strings.SplitSeq(value, ";") {
		if name, number, ok := strings.Cut(piece, "="); ok && name == owner {
			token, err := strconv.ParseInt(number, 10, 64)
			if err == nil {
				return token
			}
		}
	}
	return 0
}

// withToken returns the seq annotation with the owner's token set, or removed if token is 0.
func withToken(value, owner string, token int64) string {
	var pieces []string
	for piece := range strings.SplitSeq(value, ";") {
		if name, _, ok := strings.Cut(piece, "="); ok && name != owner {
			pieces = append(pieces, piece)
		}
	}
	if token != 0 {
		pieces = append(pieces, owner+"="+strconv.FormatInt(token, 10))
	}
	slices.Sort(pieces)
	return strings.Join(pieces, ";")
}

// original holds the weights that the user wrote in a rule before it was split.
type original struct {
	// Rule is the rule's index when it was recorded. Name is its name, if any.
	Rule int    `json:"rule"`
	Name string `json:"name,omitempty"`
	// Weights holds the user's weights in order. Unset and Zero list the indexes of the backends that
	// had Backend.Unset and Backend.Zero.
	Weights []int64 `json:"weights"`
	Unset   []int   `json:"unset,omitempty"`
	Zero    []int   `json:"zero,omitempty"`
}

// parseOriginals parses originalAnnotation. It treats a malformed value as empty, so the weights are inferred.
func parseOriginals(value string) map[string][]original {
	var out map[string][]original
	if value == "" || json.Unmarshal([]byte(value), &out) != nil || out == nil {
		return map[string][]original{}
	}
	return out
}

// formatOriginals is the inverse of parseOriginals.
func formatOriginals(originals map[string][]original) string {
	maps.DeleteFunc(originals, func(_ string, list []original) bool { return len(list) == 0 })
	if len(originals) == 0 {
		return ""
	}
	b, _ := json.Marshal(originals) // It sorts the owners. Strings and integers always encode.
	return string(b)
}

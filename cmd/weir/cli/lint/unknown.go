package lint

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/util/strutil"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// minSimilarity is the score above which a name is suggested.
const minSimilarity = 0.88

// mostSimilar returns the element of names that is most similar to name, or "" if none is similar enough.
func mostSimilar(name string, names []string) string {
	if len(name) > validation.DNS1123SubdomainMaxLength { // The time grows with the product of the lengths.
		return ""
	}
	matcher := strutil.NewJaroWinklerMatcher(name)
	best, found := minSimilarity, ""
	for _, other := range names {
		if len(other) > validation.DNS1123SubdomainMaxLength {
			continue
		}
		if score := matcher.Score(other); score > best {
			best, found = score, other
		}
	}
	return found
}

// equivalentField returns Weir's equivalent of an Argo Rollouts or Flagger field, or "".
func equivalentField(name string) string {
	switch name {
	case "setWeight", "stepWeight", "stepWeights", "maxWeight":
		return "weight of a step"
	case "pause":
		return "gates: {hold: 10m}, or gates: {approvals: [{name: go}]} to wait for a person"
	case "setCanaryScale":
		return "replicas of a step"
	case "successCondition", "failureCondition", "thresholdRange":
		return "failWhen of a Condition, or type Ratio, which needs no limit"
	case "templates":
		return "templateRefs"
	case "targetRef":
		return "workloadRef"
	case "canaryService", "stableService", "trafficRouting":
		return "traffic.routeRefs, and Weir makes the canary's Service itself"
	}
	return ""
}

var index = regexp.MustCompile(`\[[^]]*\]`)

// unknownFieldMessage returns the message for an unknown field, with a suggestion if possible.
func unknownFieldMessage(object *unstructured.Unstructured, structural *schema.Structural, path string) string {
	parents := strings.Split(index.ReplaceAllString(path, ""), ".")
	name := parents[len(parents)-1]
	parents = parents[:len(parents)-1]
	for _, parent := range parents {
		s := structural.Properties[parent]
		for s.Items != nil {
			s = *s.Items
		}
		structural = &s
	}
	text := "there is no such field: "
	if here := equivalentField(name); here != "" {
		text += "Weir has " + here + ". "
	} else if like := mostSimilar(name, slices.Sorted(maps.Keys(structural.Properties))); like != "" {
		text += "is it " + like + "? "
	}
	explained := strings.Join(append([]string{strings.ToLower(object.GetKind())}, parents...), ".")
	return text + "'kubectl explain " + explained + " --api-version=" + object.GetAPIVersion() + "' lists the valid fields"
}

// isLeftEmpty reports whether e is about an object that is empty only because an unknown field was pruned.
func isLeftEmpty(e *field.Error, unknown []string) bool {
	return strings.Contains(e.Detail, "should have at least") && slices.ContainsFunc(unknown, func(path string) bool {
		return strings.HasPrefix(path, e.Field+".")
	})
}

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

// likeness is from when on a name is worth a question.
const likeness = 0.88

// mostLike is the name that is most like another one; empty if none is.
func mostLike(name string, names []string) string {
	if len(name) > validation.DNS1123SubdomainMaxLength { // The time grows with the product of the lengths.
		return ""
	}
	matcher := strutil.NewJaroWinklerMatcher(name)
	best, found := likeness, ""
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

// abroad says what fields of Argo Rollouts and Flagger are here.
func abroad(name string) string {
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

// strangerText says what to do about a field that there is not.
func strangerText(object *unstructured.Unstructured, structural *schema.Structural, path string) string {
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
	if here := abroad(name); here != "" {
		text += "Weir has " + here + ". "
	} else if like := mostLike(name, slices.Sorted(maps.Keys(structural.Properties))); like != "" {
		text += "is it " + like + "? "
	}
	explained := strings.Join(append([]string{strings.ToLower(object.GetKind())}, parents...), ".")
	return text + "'kubectl explain " + explained + " --api-version=" + object.GetAPIVersion() + "' lists the valid fields"
}

// isLeftEmpty reports whether an error is about an object that only lacks a field since it has an
// unknown one.
func isLeftEmpty(e *field.Error, unknown []string) bool {
	return strings.Contains(e.Detail, "should have at least") && slices.ContainsFunc(unknown, func(path string) bool {
		return strings.HasPrefix(path, e.Field+".")
	})
}

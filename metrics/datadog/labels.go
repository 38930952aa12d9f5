package datadog

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/placeholder"
)

var underscores = regexp.MustCompile(`__+`)

// normalize returns the value of a Kubernetes label as Datadog stores it in a tag.
func normalize(label string) string {
	return underscores.ReplaceAllString(strings.ToLower(label), "_")
}

// label returns the value of a placeholder for a label of one version's pods.
func (p *scopeParser) label(name string) string {
	list, key, _ := placeholder.Label(name)
	if len(validation.IsQualifiedName(key)) > 0 {
		p.fail("{{%s}} does not name a valid label: write its key, as in {{canaryLabels.tags.datadoghq.com/version}}", name)
	}
	pods, labels := p.Request.StablePods, p.Request.StableLabels
	if list == "canaryPods" {
		pods, labels, p.isOfCanary = p.Request.CanaryPods, p.Request.CanaryLabels, true
	}
	if len(pods) == 0 {
		p.noPods = name
	}
	p.badLabel = cmp.Or(p.badLabel, labelProblem(p.Request, key))
	if labels[key] != "" {
		p.checkValue(name, labels[key])
	}
	return normalize(labels[key])
}

// labelProblem explains why a label does not tell the versions that serve apart, or returns "".
func labelProblem(r metrics.Request, key string) string {
	canary, stable := normalize(r.CanaryLabels[key]), normalize(r.StableLabels[key])
	switch {
	case len(r.CanaryPods) == 0:
	case canary == "":
		return fmt.Sprintf("the new pods lack the label %s, or differ in it: set it in the pod template", key)
	case len(r.StablePods) == 0 || !r.StableUntil.IsZero():
	case stable == "": // They may report the same tag from a variable.
		return fmt.Sprintf("the stable pods lack the label %s, or differ in it: if this release adds it, check the release yourself and promote it, which skips the remaining steps and their approvals", key)
	case canary == stable:
		return fmt.Sprintf("Datadog cannot tell the versions apart, because the label %s gives %q for both: push another value, or check the release yourself and promote it, which skips the remaining steps and their approvals", key, canary)
	}
	return ""
}

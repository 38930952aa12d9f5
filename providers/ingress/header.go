package ingress

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// These match the characters that make ingress-nginx 1.12 and newer drop an annotation. It only logs the
// problem, so the step would appear to be applied.
var (
	droppedInText    = regexp.MustCompile(`[^[:alnum:] ._~/:-]`)
	droppedInPattern = regexp.MustCompile(`[^[:alnum:]._~/:^$()\[\]{}*+?|&=\\-]`)
)

// validateRoutingRules returns an error if the canary annotations cannot express a step's routing rules.
func validateRoutingRules(ingress string, routingRules *v1alpha1.Extras) error {
	if routingRules.ID() != "" && headerOf(routingRules) == nil {
		return refuse(ingress, rulesField, "a step can match one header, and cannot mirror or inject faults", "use an HTTPRoute or a VirtualService")
	}
	return ValidateHeader(ingress, routingRules)
}

// ValidateHeader returns an error if a step matches one header that the canary annotations cannot
// hold. The error names the given Ingress.
func ValidateHeader(ingress string, routingRules *v1alpha1.Extras) error {
	header := headerOf(routingRules)
	if header == nil {
		return nil
	}
	if c := droppedInText.FindString(header.Name); c != "" {
		return refuse(ingress, rulesField, fmt.Sprintf("a step matches the header %q, and ingress-nginx ignores a name with %q", header.Name, c),
			"use another header, or an HTTPRoute")
	}
	dropped := droppedInText
	if header.Type == v1alpha1.MatchRegularExpression {
		dropped = droppedInPattern
	}
	if c := dropped.FindString(header.Value); c != "" {
		return refuse(ingress, rulesField, fmt.Sprintf("a step matches the header %s with %q, and ingress-nginx ignores a value with %q", header.Name, header.Value, c),
			"use another value, a regular expression without that character, or an HTTPRoute")
	}
	return nil
}

// routingRules returns the routing rules of the current step and of all planned steps.
func (v *view) routingRules() []*v1alpha1.Extras {
	return append([]*v1alpha1.Extras{v.Extras}, v.Planned...)
}

// priorityProblem returns an error if a step that matches a header would take requests for another
// workload. Traefik tries its longest rule first, and the header makes the canary's rule longer
// than those of more specific paths. Those may be in any namespace.
func (v *view) priorityProblem(ctx context.Context, cached client.Reader, user *networkingv1.Ingress) error {
	if !slices.ContainsFunc(v.routingRules(), func(e *v1alpha1.Extras) bool { return headerOf(e) != nil }) {
		return nil
	}
	var list networkingv1.IngressList
	if err := cached.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list the Ingresses: %w", err)
	}
	var problems []string
	split := stablePaths(user, v.Pairs)
	for i := range list.Items {
		other := &list.Items[i]
		if isSet(other, canaryAnnotation) || !mayShareController(user, other) {
			continue
		}
		for _, p := range pathsOf(other) {
			own := other.Namespace == v.Namespace && canaryServiceOf(p.backend.Name, v.Pairs) != ""
			if !own && slices.ContainsFunc(split, func(s path) bool { return s.includes(p) }) {
				problems = append(problems, fmt.Sprintf("%s%s of Ingress %s/%s", p.host, p.path, other.Namespace, other.Name))
			}
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return refuse(user.Name, rulesField, "a step matches a header, and Traefik would also send the canary such requests for "+slices.Min(problems),
		"remove the step's matches, give the workload a host of its own, or use an HTTPRoute")
}

// includes reports whether a path may match requests that belong to a more specific one.
func (p path) includes(other path) bool {
	domain, wildcard := strings.CutPrefix(p.host, "*")
	if p.host != "" && p.host != other.host && (!wildcard || !strings.HasSuffix(other.host, domain)) {
		return false
	}
	switch {
	case p.host == other.host && p.path == other.path && p.pathType == other.pathType:
		return false // Neither is more specific.
	case p.pathType == networkingv1.PathTypeExact:
		return p.host != other.host && p.path == other.path
	}
	// With the annotation use-regex a path is a regular expression, of which only the start is known.
	if end := strings.IndexAny(p.path, `.^$()[]{}*+?|\`); end >= 0 {
		return strings.HasPrefix(other.path, p.path[:end])
	}
	if p.pathType == networkingv1.PathTypePrefix {
		return strings.HasPrefix(other.path+"/", strings.TrimSuffix(p.path, "/")+"/")
	}
	return strings.HasPrefix(other.path, p.path)
}

package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
)

const grpcRoute = "GRPCRoute"

// Matched implements split.Writer. Added matches make the copy more specific than the original rule, so
// it takes precedence.
func (d dialect) Matched(rule split.Rule, name string, copies []split.Copy, routingRules *v1alpha1.Extras) (map[string]any, *split.Refusal) {
	if routingRules.Fault != nil {
		return nil, &split.Refusal{
			Field: split.RulePath(rule, "fault"), Problem: "is not supported by Gateway API",
			Remedy: "take the fault out of the steps, or use a VirtualService",
		}
	}
	matches, refusal := split.MatchBoth(rule, "matches", routingRules, func(base map[string]any, m v1alpha1.Match) (map[string]any, *split.Refusal) {
		return d.combine(rule, base, m)
	})
	if refusal != nil {
		return nil, refusal
	}
	if len(matches) > maxMatches {
		return nil, &split.Refusal{
			Field:   split.RulePath(rule, "matches"),
			Problem: fmt.Sprintf("come to %d with those of a step: a rule has at most %d", len(matches), maxMatches),
			Remedy:  "take matches out of the step, or divide the rule",
		}
	}
	raw := runtime.DeepCopyJSON(rule.Raw)
	raw["name"] = name
	if len(matches) > 0 {
		raw["matches"] = matches
	}
	refs := make([]any, 0, len(copies))
	for _, t := range copies {
		entry := entries().Copy(rule, t)
		if refusal := setCookie(rule, entry, t.Cookie); refusal != nil {
			return nil, refusal
		}
		refs = append(refs, entry)
	}
	raw["backendRefs"] = refs
	return raw, nil
}

// setCookie makes a backend's responses set cookie, unless it is empty. Gateway API allows one response
// header filter per backend, and each header name once in that filter.
func setCookie(rule split.Rule, entry map[string]any, cookie string) *split.Refusal {
	if cookie == "" {
		return nil
	}
	isSetCookie := func(h map[string]any) bool { return strings.EqualFold(objects.Text(h, "name"), "Set-Cookie") }
	header := map[string]any{"name": "Set-Cookie", "value": cookie}
	filters, _ := entry["filters"].([]any)
	for _, filter := range objects.Children(entry, "filters") {
		modifier, ok := filter["responseHeaderModifier"].(map[string]any)
		if !ok {
			continue
		}
		if slices.ContainsFunc(objects.Children(modifier, "add"), isSetCookie) {
			return &split.Refusal{
				Field: split.RulePath(rule, "backendRefs[].filters"), Problem: "has a Set-Cookie header already, and Gateway API allows only one",
			}
		}
		list, _ := modifier["add"].([]any)
		modifier["add"] = append(list, header)
		return nil
	}
	entry["filters"] = append(filters, map[string]any{
		"type": string(gatewayv1.HTTPRouteFilterResponseHeaderModifier), "responseHeaderModifier": map[string]any{"add": []any{header}},
	})
	return nil
}

// combine returns a match that requires both the rule's match base and the step's match m.
func (d dialect) combine(rule split.Rule, base map[string]any, m v1alpha1.Match) (map[string]any, *split.Refusal) {
	out := runtime.DeepCopyJSON(base)
	if len(m.QueryParams) > 0 && d.kind == grpcRoute {
		return nil, &split.Refusal{
			Field: split.RulePath(rule, "matches[].queryParams"), Problem: "is not supported by GRPCRoute",
			Remedy: "match headers in the steps",
		}
	}
	m.Headers, m.QueryParams = split.Anchor(m.Headers), split.Anchor(m.QueryParams)
	if refusal := add(rule, out, "headers", split.Headers(m), strings.EqualFold); refusal != nil {
		return nil, refusal
	}
	return out, add(rule, out, "queryParams", m.QueryParams, func(a, b string) bool { return a == b })
}

// add appends values to a field of match. It refuses duplicate names, because Gateway API uses only one.
func add(rule split.Rule, match map[string]any, field string, values []v1alpha1.ValueMatch, same func(a, b string) bool) *split.Refusal {
	list, _ := match[field].([]any)
	for _, v := range values {
		for _, item := range list {
			other, _ := item.(map[string]any)
			if name, _ := other["name"].(string); same(name, v.Name) {
				return &split.Refusal{
					Field:   split.RulePath(rule, "matches[]."+field),
					Problem: fmt.Sprintf("has %q already, which Weir has to match, too: Gateway API takes only one of them", v.Name),
					Remedy:  "match something else in the step",
				}
			}
		}
		list = append(list, map[string]any{"type": string(cmp.Or(v.Type, v1alpha1.MatchExact)), "name": v.Name, "value": v.Value})
	}
	if len(list) > 0 {
		match[field] = list
	}
	return nil
}

// Mirrored returns a filter that mirrors a share of the requests.
func (d dialect) Mirrored(rule split.Rule, copied split.Copy, weight int32) (map[string]any, *split.Refusal) {
	to := map[string]any{"group": "", "kind": "Service", "name": copied.Service}
	if port, ok := rule.Backends[copied.From].Raw["port"]; ok {
		to["port"] = port
	}
	filter := map[string]any{"backendRef": to}
	if weight < 100 {
		filter["percent"] = int64(weight)
	}
	return map[string]any{"type": string(gatewayv1.HTTPRouteFilterRequestMirror), "requestMirror": filter}, nil
}

// readMirrors finds the filters of a rule that mirror to Services of the namespace.
func readMirrors(rule map[string]any, namespace string) []split.Mirror {
	list := objects.Children(rule, "filters")
	var out []split.Mirror
	for i, filter := range list {
		mirror, _ := filter["requestMirror"].(map[string]any)
		to, _ := mirror["backendRef"].(map[string]any)
		if b := readBackend(to, namespace); to != nil && b.Service != "" {
			out = append(out, split.Mirror{Place: i, Length: len(list), Service: b.Service, Raw: filter})
		}
	}
	return out
}

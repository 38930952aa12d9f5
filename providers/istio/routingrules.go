package istio

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
)

// httpList is the field that routes requests. The tls and tcp fields route connections.
const httpList = "spec.http"

// requireHTTP refuses tls and tcp routes.
func requireHTTP(rule split.Rule) *split.Refusal {
	if rule.List == httpList {
		return nil
	}
	return &split.Refusal{
		Field:   fmt.Sprintf("%s[%d]", rule.List, rule.Place),
		Problem: "is for connections, and matches, mirrors and sessions are for requests",
		Remedy:  "take them out of the Rollout, or name the http routes in ruleNames of the Rollout",
	}
}

// Matched implements split.Writer. The copy must be placed before the original route.
func (dialect) Matched(rule split.Rule, name string, copies []split.Copy, routingRules *v1alpha1.Extras) (map[string]any, *split.Refusal) {
	if refusal := requireHTTP(rule); refusal != nil {
		return nil, refusal
	}
	matches, refusal := split.MatchBoth(rule, "match", routingRules, func(base map[string]any, m v1alpha1.Match) (map[string]any, *split.Refusal) {
		return combine(rule, base, m)
	})
	if refusal != nil {
		return nil, refusal
	}
	raw := runtime.DeepCopyJSON(rule.Raw)
	raw["name"] = name
	if len(matches) > 0 {
		raw["match"] = matches
	}
	routes := make([]any, 0, len(copies))
	for _, t := range copies {
		entry := entries().Copy(rule, t)
		if refusal := setCookie(rule, entry, t.Cookie); refusal != nil {
			return nil, refusal
		}
		routes = append(routes, entry)
	}
	raw["route"] = routes
	if routingRules.Fault != nil {
		if raw["fault"] != nil {
			return nil, &split.Refusal{
				Field: split.RulePath(rule, "fault"), Problem: "is there already, and a step has a fault, too",
				Remedy: "take one of them away",
			}
		}
		raw["fault"] = fault(routingRules.Fault)
	}
	return raw, nil
}

// setCookie makes a destination's responses set cookie, unless it is empty. The added headers are a map,
// so there can be only one Set-Cookie.
func setCookie(rule split.Rule, entry map[string]any, cookie string) *split.Refusal {
	if cookie == "" {
		return nil
	}
	at := entry
	for _, field := range []string{"headers", "response", "add"} {
		next, ok := at[field].(map[string]any)
		if !ok {
			next = map[string]any{}
			at[field] = next
		}
		at = next
	}
	for name := range at {
		if strings.EqualFold(name, "Set-Cookie") {
			return &split.Refusal{
				Field: split.RulePath(rule, "route[].headers.response.add"), Problem: "has a Set-Cookie header already, and a VirtualService allows only one",
			}
		}
	}
	at["Set-Cookie"] = cookie
	return nil
}

// fault converts f to the format of a VirtualService.
func fault(f *v1alpha1.Fault) map[string]any {
	share := map[string]any{"value": int64(f.Weight)}
	if f.Type == v1alpha1.FaultDelay {
		// Every version of Istio can parse seconds.
		wait := strconv.FormatFloat(f.Delay.Duration.Or(0).Seconds(), 'f', -1, 64) + "s"
		return map[string]any{"delay": map[string]any{"fixedDelay": wait, "percentage": share}}
	}
	return map[string]any{"abort": map[string]any{"httpStatus": int64(f.Abort.HTTPStatus), "percentage": share}}
}

// combine returns a match that requires both the route's match base and the step's match m.
func combine(rule split.Rule, base map[string]any, m v1alpha1.Match) (map[string]any, *split.Refusal) {
	out := runtime.DeepCopyJSON(base)
	headers := slices.Clone(split.Headers(m))
	for j := range headers {
		headers[j].Name = strings.ToLower(headers[j].Name) // Istio requires lowercase.
	}
	if refusal := add(rule, out, "headers", headers); refusal != nil {
		return nil, refusal
	}
	return out, add(rule, out, "queryParams", m.QueryParams)
}

// add inserts values into a field of match. It refuses duplicate names.
func add(rule split.Rule, match map[string]any, field string, values []v1alpha1.ValueMatch) *split.Refusal {
	fields, _ := match[field].(map[string]any)
	if fields == nil {
		fields = map[string]any{}
	}
	for _, v := range values {
		if _, there := fields[v.Name]; there {
			return &split.Refusal{
				Field:   split.RulePath(rule, "match[]."+field),
				Problem: fmt.Sprintf("has %q already, which Weir has to match, too: a VirtualService takes only one of them", v.Name),
				Remedy:  "match something else in the step",
			}
		}
		fields[v.Name] = stringMatch(v)
	}
	if len(fields) > 0 {
		match[field] = fields
	}
	return nil
}

// stringMatch converts v to the format of a VirtualService.
func stringMatch(v v1alpha1.ValueMatch) map[string]any {
	if v.Type == v1alpha1.MatchRegularExpression {
		return map[string]any{"regex": v.Value}
	}
	return map[string]any{"exact": v.Value}
}

// Mirrored returns an entry that mirrors a share of the requests.
func (dialect) Mirrored(rule split.Rule, copied split.Copy, weight int32) (map[string]any, *split.Refusal) {
	if refusal := requireHTTP(rule); refusal != nil {
		return nil, refusal
	}
	if rule.Raw["mirror"] != nil {
		return nil, &split.Refusal{
			Field: split.RulePath(rule, "mirror"), Problem: "is set, so the VirtualService cannot have another mirror",
			Remedy: "write it as the first entry of mirrors",
		}
	}
	entry := entries().Copy(rule, copied)
	return map[string]any{"destination": entry["destination"], "percentage": map[string]any{"value": int64(weight)}}, nil
}

// readMirrors returns a route's mirrors to Services in the namespace.
func readMirrors(rule map[string]any, namespace string) []split.Mirror {
	list := objects.Children(rule, "mirrors")
	var out []split.Mirror
	for i, raw := range list {
		if service := serviceOf(objects.Text(raw, "destination", "host"), namespace); service != "" {
			out = append(out, split.Mirror{Place: i, Length: len(list), Service: service, Raw: raw})
		}
	}
	return out
}

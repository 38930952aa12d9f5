package split

import (
	"regexp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// MatchBoth combines each match in the rule's field with each match of the routing rules. It calls both
// for every pair and stops at the first Refusal. An empty list of matches accepts every request.
func MatchBoth(rule Rule, field string, routingRules *v1alpha1.Extras, both func(base map[string]any, m v1alpha1.Match) (map[string]any, *Refusal)) ([]any, *Refusal) {
	list, _ := rule.Raw[field].([]any)
	if len(routingRules.Matches) == 0 {
		return list, nil
	}
	if len(list) == 0 {
		list = []any{map[string]any{}}
	}
	var out []any
	for _, item := range list {
		base, _ := item.(map[string]any)
		for _, m := range routingRules.Matches {
			match, refusal := both(base, m)
			if refusal != nil {
				return nil, refusal
			}
			out = append(out, match)
		}
	}
	return out, nil
}

// Headers returns the header matches of m, with its cookies converted to matches of the Cookie header.
func Headers(m v1alpha1.Match) []v1alpha1.ValueMatch {
	headers := m.Headers
	for _, c := range m.Cookies {
		headers = append(headers[:len(headers):len(headers)], v1alpha1.ValueMatch{
			Type: v1alpha1.MatchRegularExpression, Name: "cookie", Value: CookiePattern(c),
		})
	}
	return headers
}

// Anchor returns a copy of values whose patterns match only a whole value, even in a data plane that
// searches for them.
func Anchor(values []v1alpha1.ValueMatch) []v1alpha1.ValueMatch {
	values = slices.Clone(values)
	for i, v := range values {
		if v.Type == v1alpha1.MatchRegularExpression {
			values[i].Value = anchored(v.Value)
		}
	}
	return values
}

func anchored(pattern string) string { return "^(?:" + pattern + ")$" }

// sameMatches is like within, but also accepts the patterns without anchors that older versions of Weir wrote.
// Their rule is then updated in place, and its step continues.
func sameMatches(want, have any) bool {
	return withinFunc(want, have, func(want, have any) bool {
		pattern, ok := have.(string)
		return sameScalar(want, have) || ok && want == anchored(pattern)
	})
}

// CookiePattern returns an RE2 expression for a Cookie header that contains the cookie m.
func CookiePattern(m v1alpha1.ValueMatch) string {
	value := regexp.QuoteMeta(m.Value)
	if m.Type == v1alpha1.MatchRegularExpression {
		value = "(?:" + m.Value + ")"
	}
	return "^(?:.*; *)?" + regexp.QuoteMeta(m.Name) + "=" + value + "(?:;.*)?$"
}

package split

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// Sessions use up to four generated rules; see the package documentation.
//
// The user's rule is split as usual. It gets requests only if another writer removes the generated rules.

// sessionRules generates the session rules for v, or returns why the API cannot express them.
func (r *route) sessionRules(v *view, s *providers.Session) (map[kind]map[string]any, *Refusal) {
	old := fmt.Sprintf("stable-%s-[0-9]+", regexp.QuoteMeta(s.Release))
	rules := []struct {
		kind    kind
		matches []v1alpha1.Match
		share   int32
		cookies bool
	}{
		{kind: keepCanary, matches: cookie(s, v1alpha1.MatchExact, s.Canary()), share: v1alpha1.FullWeight},
		{kind: keepStable, matches: cookie(s, v1alpha1.MatchExact, s.Stable(s.Weight))},
		{kind: reassign, matches: cookie(s, v1alpha1.MatchRegularExpression, old), share: s.Again(), cookies: true},
		{kind: assign, share: s.Weight, cookies: true},
	}
	out := map[kind]map[string]any{}
	for _, rule := range rules {
		if rule.kind == reassign && s.Before == 0 {
			continue
		}
		entries := r.shared(v, int64(rule.share))
		if rule.cookies {
			setCookies(v, entries, s)
		}
		raw, refusal := r.dialect.Matched(v.Rule, rule.kind.name(v.index, r.owner), entries, &v1alpha1.Extras{Matches: rule.matches})
		if refusal != nil {
			return map[kind]map[string]any{}, refusal
		}
		out[rule.kind] = raw
	}
	return out, nil
}

// cookie returns a match for the session cookie.
func cookie(s *providers.Session, t v1alpha1.MatchType, value string) []v1alpha1.Match {
	return []v1alpha1.Match{{Cookies: []v1alpha1.ValueMatch{{Type: t, Name: s.Cookie, Value: value}}}}
}

// shared returns copies of the rule's backends in the user's ratio, with share of each stable backend
// moved to the canary.
func (r *route) shared(v *view, share int64) []Copy {
	base := r.base(*v).Weights
	f := v.factor(base, share)
	var out []Copy
	for i, s := range v.shares {
		total := base[i] * f
		if s.pair == nil {
			out = append(out, Copy{From: s.user, Weight: total})
			continue
		}
		canary := part(total, share)
		stable := Copy{From: s.user, Weight: total - canary}
		if s.orphan {
			stable.Service = s.pair.Stable
		}
		out = append(out, stable, Copy{From: s.user, Service: s.pair.Canary, Weight: canary})
	}
	return slices.DeleteFunc(out, func(c Copy) bool { return c.Weight <= 0 })
}

// setCookies makes the stable and canary entries set the cookie of their version.
func setCookies(v *view, entries []Copy, s *providers.Session) {
	for i, t := range entries {
		switch {
		case canaryOf(v.pairs, t.Service) != nil:
			entries[i].Cookie = s.SetCookie(s.Canary())
		case t.Service != "" || stableOf(v.pairs, v.Backends[t.From].Service) != nil:
			entries[i].Cookie = s.SetCookie(s.Stable(s.Weight))
		}
	}
}

// unexpectedSessionRule reports whether a session rule may send the canary more than the target allows.
// A share that is too low does not count. At the full weight session rules are unnecessary but harmless.
func (r *route) unexpectedSessionRule(v *view, k kind, generated *Rule, want map[string]any) bool {
	if r.session == nil || r.session.Weight == 0 || !r.placed(v, generated) {
		return true
	}
	seen := viewOf(*generated, v.index, r.pairs)
	if _, highest := seen.exposure(r.session.Weight); k != keepCanary && highest > r.session.Weight {
		return true
	}
	if want == nil {
		return r.session.Keeps()
	}
	field := r.dialect.Kind().Matches
	return k != keepStable && !within(want[field], generated.Raw[field])
}

// affinityMissing reports whether the session rules of v differ from the wanted ones.
func (r *route) affinityMissing(v *view) bool {
	if r.session == nil || r.session.Weight == 0 {
		return false
	}
	want := r.wanted(v)
	for _, k := range kinds() {
		if k == matched {
			continue
		}
		have := r.generatedRule(v, k)
		if (have == nil) != (want[k] == nil) || have != nil && !r.current(v, have, want[k]) {
			return true
		}
	}
	return false
}

// refuseSession returns why v cannot support sessions, or nil.
func (r *route) refuseSession(v *view) *Refusal {
	if r.session == nil {
		return nil
	}
	sample := *r.session
	sample.Weight, sample.Before = v1alpha1.FullWeight/2, v1alpha1.FullWeight/4
	if _, refusal := r.sessionRules(v, &sample); refusal != nil {
		refusal.Remedy = "take sessionAffinity out of spec.traffic of the Rollout, or leave the rule out of its ruleNames"
		return refusal
	}
	if other := r.overruled(v, cookie(r.session, v1alpha1.MatchExact, r.session.Canary())); other != nil {
		return &Refusal{
			Field:   RulePath(other.Rule, r.dialect.Kind().Matches),
			Problem: fmt.Sprintf("takes precedence over rule %d, but would lose requests to that rule's session rules, which also match a cookie", v.Place),
			Remedy:  "match one header more in it, or take sessionAffinity out of spec.traffic of the Rollout",
		}
	}
	return nil
}

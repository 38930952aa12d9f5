package split

import (
	"fmt"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// ruleState summarizes which of the target's routing and session rules are applied to a route.
type ruleState struct{ some, allApplied, unexpected, affinityMissing bool }

// appliedRules compares the route with the target's routing rules and session.
func (r *route) appliedRules() ruleState {
	c := ruleState{allApplied: r.routingRules.ID() != "", unexpected: len(r.unexpectedRules()) > 0}
	for i := range r.views {
		v := &r.views[i]
		c.affinityMissing = c.affinityMissing || r.affinityMissing(v)
		if want, have := r.wanted(v)[matched], r.generatedRule(v, matched); want != nil {
			c.some = c.some || have != nil && r.sameRouting(v, have, want)
			c.allApplied = c.allApplied && r.exact(v, have, want)
		}
		missing, unexpected := r.mirrors(v)
		c.unexpected = c.unexpected || len(unexpected) > 0
		c.some = c.some || len(r.wantedMirrors(v)) > len(missing)
		c.allApplied = c.allApplied && len(missing) == 0
	}
	return c
}

// copies returns a canary backend for each stable backend that has weight, in the user's ratio.
func (r *route) copies(v *view) []Copy {
	var out []Copy
	base := r.base(*v).Weights
	for i, s := range v.shares {
		if s.pair != nil && base[i] > 0 {
			out = append(out, Copy{From: s.user, Service: s.pair.Canary, Weight: base[i]})
		}
	}
	return out
}

// wantedMirrors returns the mirror entries that the rule should have.
func (r *route) wantedMirrors(v *view) []map[string]any {
	if r.routingRules == nil || r.routingRules.Mirror == nil || !r.selected(*v) {
		return nil
	}
	var out []map[string]any
	for _, t := range r.copies(v) {
		if raw, refusal := r.dialect.Mirrored(v.Rule, t, r.routingRules.Mirror.Weight); refusal == nil {
			out = append(out, raw)
		}
	}
	return out
}

// mirrors returns the rule's missing and unexpected mirrors to the canary.
func (r *route) mirrors(v *view) (missing []map[string]any, unexpected []Mirror) {
	missing = r.wantedMirrors(v)
	for _, m := range v.Mirrors {
		if canaryOf(r.pairs, m.Service) == nil {
			continue
		}
		if i := slices.IndexFunc(missing, func(want map[string]any) bool { return within(want, m.Raw) }); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else {
			unexpected = append(unexpected, m)
		}
	}
	return missing, unexpected
}

// removeUnexpected returns the operations that remove all unexpected generated rules or, if there are
// none, one unexpected mirror.
func (r *route) removeUnexpected() []jsonpatch.Operation {
	if ops := r.removeUnexpectedRules(); len(ops) > 0 {
		return ops
	}
	for i := range r.views {
		v := &r.views[i]
		_, unexpected := r.mirrors(v)
		if len(unexpected) == 0 {
			continue
		}
		m := unexpected[0]
		list := rulePointer(v.Rule) + "/" + v.Mirroring
		entry := fmt.Sprintf("%s/%d", list, m.Place)
		ops := []jsonpatch.Operation{jsonpatch.NewOperation("test", entry, m.Raw)}
		if m.Length == 1 { // The list has no entries of the user's.
			return append(ops, jsonpatch.NewOperation("remove", list, nil))
		}
		return append(ops, jsonpatch.NewOperation("remove", entry, nil))
	}
	return nil
}

// addMirrors returns the operations that add mirrors to the first rule that lacks any.
func (r *route) addMirrors() []jsonpatch.Operation {
	for i := range r.views {
		v := &r.views[i]
		missing, _ := r.mirrors(v)
		if len(missing) == 0 {
			continue
		}
		var ops []jsonpatch.Operation
		list := rulePointer(v.Rule) + "/" + v.Mirroring
		if _, there := v.Raw[v.Mirroring].([]any); !there {
			ops = append(ops, jsonpatch.NewOperation("add", list, []any{}))
		}
		for _, raw := range missing {
			ops = append(ops, jsonpatch.NewOperation("add", list+"/-", raw))
		}
		return v.tested(ops)
	}
	return nil
}

// tested prepends a test of the rule's name, if it has one, to ops. An empty patch stays empty.
func (r Rule) tested(ops []jsonpatch.Operation) []jsonpatch.Operation {
	if r.Name == "" || len(ops) == 0 {
		return ops
	}
	return append([]jsonpatch.Operation{jsonpatch.NewOperation("test", rulePointer(r)+"/name", r.Name)}, ops...)
}

// rulePointer returns the JSON pointer of a rule.
func rulePointer(r Rule) string {
	return fmt.Sprintf("/%s/%d", strings.ReplaceAll(r.List, ".", "/"), r.Place)
}

// within reports whether have contains everything in want. It tolerates added defaults and changed
// number types, which come from the API server.
func within(want, have any) bool { return withinFunc(want, have, sameScalar) }

func sameScalar(a, b any) bool { return a == b || fmt.Sprint(a) == fmt.Sprint(b) }

// withinFunc is like within, but compares scalars with same.
func withinFunc(want, have any, same func(want, have any) bool) bool {
	switch want := want.(type) {
	case map[string]any:
		have, ok := have.(map[string]any)
		if !ok {
			return false
		}
		for key, value := range want {
			if !withinFunc(value, have[key], same) {
				return false
			}
		}
		return true
	case []any:
		have, ok := have.([]any)
		return ok && slices.EqualFunc(want, have, func(w, h any) bool { return withinFunc(w, h, same) })
	default:
		return same(want, have)
	}
}

// matchedRule generates the rule for a step's matches, or returns why the API cannot express it.
func (r *route) matchedRule(v *view, routingRules *v1alpha1.Extras) (map[string]any, *Refusal) {
	routingRules = withSession(routingRules, r.session)
	return r.dialect.Matched(v.Rule, matched.name(v.index, r.owner), r.copies(v), routingRules)
}

// withSession duplicates each query-only match with the session cookie added. Header matches outrank
// query matches, so the session rules would otherwise take those requests.
func withSession(routingRules *v1alpha1.Extras, s *providers.Session) *v1alpha1.Extras {
	if s == nil {
		return routingRules
	}
	out := *routingRules
	for _, m := range routingRules.Matches {
		if len(m.Headers) == 0 && len(m.Cookies) == 0 {
			m.Cookies = []v1alpha1.ValueMatch{{Type: v1alpha1.MatchRegularExpression, Name: s.Cookie, Value: ".*"}}
			out.Matches = append(out.Matches[:len(out.Matches):len(out.Matches)], m)
		}
	}
	return &out
}

// refuseRoutingRules returns why a rule cannot support the planned routing rules, or nil.
func (r *route) refuseRoutingRules(v *view) *Refusal {
	for _, e := range r.planned {
		for _, t := range r.copies(v) {
			if e.Mirror == nil {
				break
			}
			if _, refusal := r.dialect.Mirrored(v.Rule, t, e.Mirror.Weight); refusal != nil {
				return refusal
			}
		}
		if len(e.Matches) == 0 {
			continue
		}
		if _, refusal := r.matchedRule(v, e); refusal != nil {
			return refusal
		}
		if other := r.overruled(v, withSession(e, r.session).Matches); other != nil {
			return &Refusal{
				Field:   RulePath(other.Rule, r.dialect.Kind().Matches),
				Problem: fmt.Sprintf("takes precedence over rule %d, but would lose requests to the more specific rule that Weir adds for the step's matches", v.Place),
				Remedy:  "match more headers in it, or take the matches out of the steps",
			}
		}
	}
	return nil
}

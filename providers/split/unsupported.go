package split

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// unsupported returns an error if the selected rules cannot be split at weight. Until the pairs are
// discovered, it skips the checks that need them.
func (r *route) unsupported(weight int32) error {
	var rules []Rule
	for _, v := range r.views {
		if r.selected(v) {
			rules = append(rules, v.Rule)
		}
	}
	if refusal := r.dialect.Refuse(r.object, rules); refusal != nil {
		return refusal.of(r.String())
	}
	if err := r.namedRules(); err != nil {
		return err
	}
	if len(r.pairs) == 0 {
		return nil
	}
	for _, v := range r.views {
		if !r.selected(v) {
			continue
		}
		if err := r.unsupportedRule(v, weight); err != nil {
			return err
		}
	}
	if len(rules) == 0 {
		return r.refuse(r.where(), "no rule has a backend among the Services "+r.stableNames(),
			"name one as a backend, or correct spec.traffic.routeRefs of the Rollout")
	}
	if err := r.tooManyRules(len(rules)); err != nil {
		return err
	}
	return r.tooManyMatches()
}

// tooManyRules returns an error if the generated rules would exceed the limit on rules.
func (r *route) tooManyRules(split int) error {
	most, each, what := r.dialect.Kind().MaxRules, 0, "matches out of the steps"
	if slices.ContainsFunc(r.planned, func(e *v1alpha1.Extras) bool { return len(e.Matches) > 0 }) {
		each++
	}
	if r.session != nil {
		each += len(kinds()) - 1
		what = "sessionAffinity out of spec.traffic"
	}
	if most == 0 || each == 0 || len(r.views)+split*each <= most {
		return nil
	}
	return r.refuse(r.where(), fmt.Sprintf("has %d rules, and %d of them need %d more each for matches and sessions: a route has at most %d", len(r.views), split, each, most),
		"take "+what+", divide the route, or name fewer rules in ruleNames of the Rollout")
}

// tooManyMatches returns an error if the generated rules would exceed the limit on matches.
func (r *route) tooManyMatches() error {
	most, all := r.dialect.Kind().MaxMatches, 0
	for i := range r.views {
		own := len(matchesOf(&r.views[i], r.dialect.Kind().Matches))
		all += own
		if !r.selected(r.views[i]) {
			continue
		}
		if r.session != nil {
			all += own * (len(kinds()) - 1)
		}
		all += r.mostMatched(&r.views[i])
	}
	if most == 0 || all <= most {
		return nil
	}
	return r.refuse(r.where(), fmt.Sprintf("would have %d matches with those of Weir's rules for matches and sessions: a route has at most %d", all, most),
		"take matches out of the steps, or sessionAffinity out of spec.traffic, or divide the route")
}

// mostMatched returns the largest number of matches that any planned step generates for v.
func (r *route) mostMatched(v *view) int {
	most := 0
	for _, e := range r.planned {
		if len(e.Matches) == 0 {
			continue
		}
		raw, _ := r.matchedRule(v, e)
		list, _ := raw[r.dialect.Kind().Matches].([]any)
		most = max(most, len(list))
	}
	return most
}

// namedRules checks that every rule in ruleNames exists and, once the pairs are known, leads to the workload.
func (r *route) namedRules() error {
	for _, name := range r.ref.RuleNames {
		i := slices.IndexFunc(r.views, func(v view) bool { return v.Name == name })
		if i < 0 {
			return r.refuse(r.where()+"[].name", fmt.Sprintf("no rule has the name %q; there are %s", name, r.ruleNames()),
				"name the rule, or correct ruleNames of the Rollout")
		}
		if len(r.pairs) > 0 && !r.views[i].ours() {
			return r.refuse(RulePath(r.views[i].Rule, r.views[i].Entries), "has no backend among the Services "+r.stableNames(),
				"name one as a backend, or take the rule out of ruleNames of the Rollout")
		}
	}
	return nil
}

// unsupportedRule returns an error if v cannot be split at weight.
func (r *route) unsupportedRule(v view, weight int32) error {
	if other := r.otherOwner(v); other != "" {
		return r.refuse(RulePath(v.Rule, v.Entries), fmt.Sprintf("is split by Rollout %q already", other),
			"give each Rollout a rule of its own")
	}
	if refusal := r.refuseRoutingRules(&v); refusal != nil {
		return refusal.of(r.String())
	}
	if refusal := r.refuseSession(&v); refusal != nil {
		return refusal.of(r.String())
	}
	adds := 0
	for _, s := range v.shares {
		if s.pair != nil && s.canary < 0 && !s.orphan {
			adds++
		}
	}
	if most := r.dialect.Kind().MaxBackends; most > 0 && len(v.Backends)+adds > most {
		return r.refuse(RulePath(v.Rule, v.Entries), fmt.Sprintf("has %d backends, which leaves no room for the canary's: a rule has at most %d", len(v.Backends), most),
			"merge backends of the rule, or divide the rule")
	}
	return r.unsupportedWeights(v, weight)
}

// unsupportedWeights returns an error if the user's weights cannot be split finely enough.
func (r *route) unsupportedWeights(v view, weight int32) error {
	base := r.base(v).Weights
	_, owned := v.totals()
	mine := pick(base, owned)
	if !v.hasWeight() {
		return r.refuse(RulePath(v.Rule, v.Entries+"[].weight"), "is 0 for "+r.stableNames()+", so that no traffic can be split",
			"give the backend a weight, or leave the rule out of ruleNames of the Rollout")
	}
	most := limit(base)
	f := v.factor(base, int64(weight))
	for _, w := range mine {
		finest := tooFine(w, most, f, weight)
		if w > 0 && finest > 0 {
			return r.refuse(RulePath(v.Rule, v.Entries+"[].weight"),
				fmt.Sprintf("is %d next to %d, which can be split into %d parts only: too few for %s of it", w, slices.Max(base), w*v.factor(base, int64(finest)), v1alpha1.FormatWeight(finest)),
				"write smaller weights in the same ratio")
		}
	}
	for _, planned := range r.weights {
		if err := r.tooHeavy(v, base, planned); err != nil {
			return err
		}
	}
	return r.tooHeavy(v, base, weight)
}

// tooHeavy returns an error if the split needs a larger weight than the data plane allows.
func (r *route) tooHeavy(v view, base []int64, weight int32) error {
	limitOf := r.dialect.Kind().MaxWeight
	if limitOf == nil {
		return nil
	}
	most, limited := limitOf(r.object)
	if !limited {
		return nil
	}
	change, largest := v.at(base, weight), int64(0)
	for _, e := range change.Edits {
		largest = max(largest, e.Weight)
	}
	for _, c := range change.Copies {
		largest = max(largest, c.Weight)
	}
	if largest <= most {
		return nil
	}
	return r.refuse(RulePath(v.Rule, v.Entries+"[].weight"),
		fmt.Sprintf("would be %d at %s, but this gateway allows at most %d", largest, v1alpha1.FormatWeight(weight), most),
		"write smaller weights in the same ratio, or give the step a rounder weight")
}

// tooFine returns a share that a backend of weight w cannot express, or 0. That is weight if factor f
// rounds it to 0% or 100%, or minShare if even the largest factor, most, is too coarse.
func tooFine(w, most, f int64, weight int32) int32 {
	c := part(w*f, int64(weight))
	switch {
	case weight > 0 && c == 0, int64(weight) < full && c == w*f:
		return max(weight, 1)
	case w*most < minParts:
		return minShare
	}
	return 0
}

// otherOwner returns the name of another Rollout that splits v, or "".
func (r *route) otherOwner(v view) string {
	for _, s := range r.splits {
		if s.Owner == r.owner || !s.covers(v.Name) {
			continue
		}
		if slices.ContainsFunc(v.Backends, func(b Backend) bool { return b.Service == s.Canary || b.Service == s.Stable }) {
			return s.Owner
		}
	}
	return ""
}

// refuse returns an *UnsupportedError for this route.
func (r *route) refuse(field, problem, remedy string) error {
	return &providers.UnsupportedError{Object: r.String(), Field: field, Problem: problem, Remedy: remedy}
}

// stableNames lists the stable Services for messages.
func (r *route) stableNames() string {
	var names []string
	for _, p := range r.pairs {
		names = append(names, p.Stable)
	}
	return strings.Join(names, ", ")
}

// ruleNames lists the route's named rules for messages.
func (r *route) ruleNames() string {
	var names []string
	for _, v := range r.views {
		if v.Name != "" {
			names = append(names, v.Name)
		}
	}
	if len(names) == 0 {
		return "none with a name"
	}
	return strings.Join(names, ", ")
}

// where lists the fields that hold the route's rules, for messages.
func (r *route) where() string {
	lists := listsOf(r.views)
	for i, list := range lists {
		lists[i] = "spec." + list
	}
	return cmp.Or(strings.Join(lists, ", "), "spec")
}

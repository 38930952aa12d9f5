package split

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
)

// kind is the purpose of a generated rule. Each generated rule takes some of the requests of one user's
// rule, and is recognized only by its name, which includes the kind.
type kind string

const (
	// matched takes the requests that satisfy a match of the step.
	matched kind = ""
	// keepCanary takes users assigned to the canary, and keepStable those assigned to stable at this weight.
	keepCanary, keepStable kind = "c", "s"
	// reassign takes users who were assigned to stable at another weight.
	reassign kind = "r"
	// assign takes all other users. It shadows the user's rule, so that rule need not set cookies.
	assign kind = "d"
)

// kinds returns all kinds in order of precedence.
func kinds() []kind { return []kind{matched, keepCanary, keepStable, reassign, assign} }

// name returns the name of the rule generated from the user's rule at index.
func (k kind) name(index int, owner string) string {
	return fmt.Sprintf("weir-%d%s-%s", index, k, owner)
}

// generatedFor returns the owner of the named generated rule, or "" for a user's rule.
func generatedFor(name string) string {
	rest, ok := strings.CutPrefix(name, "weir-")
	if !ok {
		return ""
	}
	number, owner, _ := strings.Cut(rest, "-")
	letter := strings.TrimLeft(number, "0123456789")
	if letter == number || !slices.Contains(kinds(), kind(letter)) {
		return ""
	}
	return owner
}

// generatedRule returns the existing rule of kind k for v, or nil.
func (r *route) generatedRule(v *view, k kind) *Rule {
	return firstOf(r.generated, func(g *Rule) bool { return g.Name == k.name(v.index, r.owner) && g.List == v.List })
}

// source returns the user's rule that a generated rule belongs to, and the generated rule's kind.
func (r *route) source(generated *Rule) (*view, kind) {
	for i := range r.views {
		for _, k := range kinds() {
			if r.generatedRule(&r.views[i], k) == generated {
				return &r.views[i], k
			}
		}
	}
	return nil, ""
}

// wanted returns the generated rules that v should have.
func (r *route) wanted(v *view) map[kind]map[string]any {
	if !r.selected(*v) {
		return nil
	}
	want := map[kind]map[string]any{}
	if r.session.Keeps() {
		want, _ = r.sessionRules(v, r.session)
	}
	if r.routingRules != nil && len(r.routingRules.Matches) > 0 {
		want[matched], _ = r.matchedRule(v, r.routingRules)
	}
	return want
}

// before reports whether rules of kind k go directly before the user's rule. They do if order decides
// between them. Other rules go last, so that they lose ties with the user's other rules.
func (r *route) before(k kind) bool { return r.dialect.Kind().FirstWins || k == assign }

// placed reports whether a generated rule's position gives it the right precedence.
func (r *route) placed(v *view, have *Rule) bool {
	_, k := r.source(have)
	between := 0
	for _, after := range kinds()[slices.Index(kinds(), k)+1:] {
		other := r.generatedRule(v, after)
		if other == nil || r.before(after) != r.before(k) {
			continue
		}
		if other.Place < have.Place {
			return false
		}
		between++
	}
	return !r.before(k) || have.Place == v.Place-1-between
}

// sameRouting reports whether a generated rule has the wanted position, matches and backends. Other
// fields may be outdated.
func (r *route) sameRouting(v *view, have *Rule, want map[string]any) bool {
	field := r.dialect.Kind().Matches
	return r.placed(v, have) && sameMatches(want[field], have.Raw[field]) && within(want[v.Entries], have.Raw[v.Entries])
}

// exact reports whether a generated rule exists with the wanted position and content.
func (r *route) exact(v *view, have *Rule, want map[string]any) bool {
	return have != nil && r.placed(v, have) && r.current(v, have, want)
}

// current reports whether a generated rule equals want. Extra fields count as a difference, so that a
// field removed from the user's rule is removed here too. want is copied from a stored rule and includes
// all defaults, except in the matches if the user's rule has none.
func (r *route) current(v *view, have *Rule, want map[string]any) bool {
	field := r.dialect.Kind().Matches
	raw := have.Raw
	if list, _ := v.Raw[field].([]any); len(list) == 0 && within(want[field], raw[field]) {
		raw = maps.Clone(raw)
		raw[field] = want[field]
	}
	return within(want, raw) && within(raw, want)
}

// unexpected reports whether a generated rule may send the canary more than the target allows. A rule
// that is merely outdated stays until Raise updates it, because removing it would break sessions.
func (r *route) unexpected(generated *Rule) bool {
	v, k := r.source(generated)
	if v == nil || !r.selected(*v) {
		return true
	}
	want := r.wanted(v)[k]
	if k == matched {
		return want == nil || !r.sameRouting(v, generated, want)
	}
	return r.unexpectedSessionRule(v, k, generated, want)
}

// unexpectedRules returns the unexpected generated rules, last first.
func (r *route) unexpectedRules() []*Rule {
	var out []*Rule
	for i := range r.generated {
		if r.unexpected(&r.generated[i]) {
			out = append(out, &r.generated[i])
		}
	}
	slices.SortStableFunc(out, func(a, b *Rule) int { return cmp.Compare(b.Place, a.Place) })
	return out
}

// removeUnexpectedRules returns the operations that remove the unexpected generated rules.
func (r *route) removeUnexpectedRules() []jsonpatch.Operation {
	var ops []jsonpatch.Operation
	for _, rule := range r.unexpectedRules() {
		ops = append(ops, removed(rule)...)
	}
	return ops
}

// removed returns the operations that remove a rule.
func removed(rule *Rule) []jsonpatch.Operation {
	at := rulePointer(*rule)
	return []jsonpatch.Operation{
		jsonpatch.NewOperation("test", at+"/name", rule.Name),
		jsonpatch.NewOperation("remove", at, nil),
	}
}

// move is an insertion or removal, which shifts the rules from index place on.
type move struct {
	place int
	ops   []jsonpatch.Operation
}

// syncRules returns the operations that add, update and remove the generated rules of v.
func (r *route) syncRules(v *view) []jsonpatch.Operation {
	var ops []jsonpatch.Operation
	var moves []move
	const end = 1 << 20
	list := strings.TrimSuffix(rulePointer(v.Rule), fmt.Sprint(v.Place))
	want := r.wanted(v)
	// next holds the insertion index for each result of r.before.
	next := map[bool]int{false: end, true: v.Place}
	for _, k := range slices.Backward(kinds()) {
		have, place := r.generatedRule(v, k), next[r.before(k)]
		if have != nil {
			place = have.Place
			next[r.before(k)] = place
		}
		switch {
		case have == nil && want[k] == nil:
		case have == nil:
			at := fmt.Sprintf("%s%d", list, place)
			if place == end {
				at = list + "-"
			}
			moves = append(moves, move{place, []jsonpatch.Operation{jsonpatch.NewOperation("add", at, want[k])}})
		case want[k] == nil:
			moves = append(moves, move{place, removed(have)})
		case !r.current(v, have, want[k]):
			at := rulePointer(*have)
			ops = append(ops, jsonpatch.NewOperation("test", at+"/name", have.Name), jsonpatch.NewOperation("replace", at, want[k]))
		}
	}
	return v.tested(append(ops, inOrder(moves, end)...))
}

// inOrder returns the operations by descending index, so that none shifts the target of a later one.
// Appends come last, in order of precedence.
func inOrder(moves []move, end int) []jsonpatch.Operation {
	slices.SortStableFunc(moves, func(a, b move) int { return cmp.Compare(b.place, a.place) })
	var ops, last []jsonpatch.Operation
	for _, m := range moves {
		if m.place == end {
			last = append(slices.Clone(m.ops), last...)
			continue
		}
		ops = append(ops, m.ops...)
	}
	return append(ops, last...)
}

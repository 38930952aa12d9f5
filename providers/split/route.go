package split

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// route is one object as one owner sees it.
type route struct {
	dialect Dialect
	object  *unstructured.Unstructured
	ref     v1alpha1.RouteReference
	owner   string
	splits  []split // of all owners
	pairs   []providers.Pair
	// former are the pairs that only the annotation names.
	former []providers.Pair
	views  []view // of the user's rules
	// generated holds the rules that Weir has added for the owner.
	generated []Rule
	// routingRules belong to the current step, and planned to all steps.
	routingRules *v1alpha1.Extras
	planned      []*v1alpha1.Extras
	// weights holds the weights of all steps.
	weights []int32
	// session keeps users with one version, nil for none.
	session *providers.Session
	// totalWeight is the result of Kind.TotalWeight, or 0.
	totalWeight int64
	// patched is true if this version of the object is the result of Weir's own write.
	patched bool
}

// newRoute parses object. It adds the owner's pairs from the annotation to the target's, so that an
// earlier split is found even if discovery returns no Services.
func newRoute(dialect Dialect, object *unstructured.Unstructured, ref v1alpha1.RouteReference, target providers.Target) *route {
	r := &route{dialect: dialect, object: object, ref: ref, owner: target.Owner, routingRules: target.Extras, planned: target.Planned, weights: target.PlannedWeights}
	if dialect.Kind().Cookies {
		r.session = target.Session
	}
	if of := dialect.Kind().TotalWeight; of != nil {
		r.totalWeight = of(object)
	}
	r.splits = parseSplits(object.GetAnnotations()[v1alpha1.SplitAnnotation])
	r.pairs = slices.Clone(target.Pairs)
	for _, s := range r.splits {
		if s.Owner == r.owner && !slices.Contains(r.pairs, s.Pair) && !contradicts(r.pairs, s.Pair) {
			r.pairs, r.former = append(r.pairs, s.Pair), append(r.former, s.Pair)
		}
	}
	records := r.originals()
	for _, rule := range dialect.Rules(object) {
		rule.totalWeight = r.totalWeight
		switch generatedFor(rule.Name) {
		case "":
			r.views = append(r.views, viewOf(rule, len(r.views), r.pairs).withRename(records))
		case r.owner:
			r.generated = append(r.generated, rule)
		default: // Ignore rules generated for other owners.
		}
	}
	return r
}

// contradicts reports whether adding a pair would make a Service both stable and canary. Only an
// edited annotation has such a pair.
func contradicts(pairs []providers.Pair, p providers.Pair) bool {
	return p.Stable == p.Canary || canaryOf(pairs, p.Stable) != nil || stableOf(pairs, p.Canary) != nil
}

// String returns Kind/name.
func (r *route) String() string { return r.ref.Kind + "/" + r.ref.Name }

// split reports whether the route has a canary backend, mirror or generated rule of the owner.
func (r *route) split() bool {
	return len(r.generated) > 0 || slices.ContainsFunc(r.views, func(v view) bool { return v.split() || v.mirrored() })
}

// selected reports whether the owner wants to split v.
func (r *route) selected(v view) bool {
	return v.ours() && (len(r.ref.RuleNames) == 0 || v.Name != "" && slices.Contains(r.ref.RuleNames, v.Name))
}

// token returns the owner's fencing token, or 0.
func (r *route) token() int64 {
	return tokenOf(r.object.GetAnnotations()[v1alpha1.SeqAnnotation], r.owner)
}

// hint returns the weight in the owner's annotation, or -1 if there is none.
func (r *route) hint() int32 {
	hint := int32(-1)
	for _, s := range r.splits {
		if s.Owner == r.owner {
			hint = max(hint, s.Weight)
		}
	}
	return hint
}

// originals returns the user's weights as recorded for the owner.
func (r *route) originals() []original {
	return parseOriginals(r.object.GetAnnotations()[originalAnnotation])[r.owner]
}

// base returns the weights that the user wrote in v.
func (r *route) base(v view) original { return v.base(r.originals(), r.hint()) }

// bound returns the highest weight that the canary may have in a rule.
type bound func(view) int32

// atMost returns the same bound for all rules.
func atMost(weight int32) bound { return func(view) int32 { return weight } }

// beforeIncrease bounds the selected rules by weight, and all others by 0.
func (r *route) beforeIncrease(weight int32) bound {
	return func(v view) int32 {
		if r.selected(v) {
			return weight
		}
		return 0
	}
}

// exceeding returns the first rule above its bound, or nil.
func (r *route) exceeding(limit bound) *view {
	return firstOf(r.views, func(v *view) bool {
		_, highest := v.exposure(r.hint())
		return highest > limit(*v)
	})
}

// decrease returns the next patch for Lower, or nil if none is needed. The patch brings one rule down to
// its bound, removes unexpected rules or one mirror, writes the token, and caps the annotation at
// weight. If a rule's backends have different shares, it uses the lowest, so that none increases.
func (r *route) decrease(weight int32, limit bound, token int64) []jsonpatch.Operation {
	m := r.metadata(token)
	v := r.exceeding(limit)
	for i, s := range m.splits {
		if s.Owner == r.owner {
			m.splits[i].Weight = min(s.Weight, weight)
		}
	}
	if v == nil {
		m.record(r, nil)
		return r.patch(r.removeUnexpected(), m)
	}
	lowest, _ := v.exposure(r.hint())
	m.record(r, v)
	ops := r.dialect.Operations(v.Rule, v.at(r.base(*v).Weights, min(lowest, limit(*v))))
	return r.patch(append(ops, r.removeUnexpectedRules()...), m)
}

// increase returns the next patch for Raise, or nil if none is needed. The patch sets one rule to weight
// and updates its generated rules, restores a rule that is no longer selected, or adds missing mirrors.
// It adds the canary backend even at weight 0, so that a load balancer can prepare for it.
func (r *route) increase(weight int32, token int64) []jsonpatch.Operation {
	m := r.metadata(token)
	m.setSplits(r, weight)
	for i, v := range r.views {
		var c Change
		switch {
		case r.selected(v):
			c = v.at(r.base(v).Weights, weight)
		case v.split():
			c = v.restored(r.base(v))
		}
		// Write the weights first, because inserting rules shifts the index.
		if ops := append(r.dialect.Operations(v.Rule, c), r.syncRules(&r.views[i])...); len(ops) > 0 {
			m.record(r, &r.views[i])
			return r.patch(ops, m)
		}
	}
	m.record(r, nil)
	return r.patch(r.addMirrors(), m)
}

// restore returns the next patch for Restore, or nil if none is needed. The first patch removes the split from
// the annotation, so that the policy does not reapply it. The last removes the original weights and the token,
// and the former pairs, by which the patches before it find their backends.
func (r *route) restore(token int64) []jsonpatch.Operation {
	m := r.metadata(token)
	isOwn := func(s split) bool { return s.Owner == r.owner }
	m.splits = slices.DeleteFunc(m.splits, isOwn)
	for _, p := range r.former {
		m.splits = append(m.splits, split{Owner: r.owner, Pair: p, Rules: r.ref.RuleNames})
	}
	r.routingRules, r.session = nil, nil
	if ops := r.removeUnexpected(); len(ops) > 0 {
		return r.patch(ops, m)
	}
	first := slices.IndexFunc(r.views, view.split)
	var ops []jsonpatch.Operation
	if first >= 0 {
		v := r.views[first]
		ops = r.dialect.Operations(v.Rule, v.restored(r.base(v)))
		if slices.ContainsFunc(r.views[first+1:], view.split) {
			return r.patch(ops, m)
		}
	}
	m.token, m.splits = 0, slices.DeleteFunc(m.splits, isOwn)
	delete(m.originals, r.owner)
	return r.patch(ops, m)
}

// metadata is the content of Weir's annotations on a route.
type metadata struct {
	token     int64
	splits    []split
	originals map[string][]original
}

// metadata returns a copy of the route's metadata with a new token.
func (r *route) metadata(token int64) *metadata {
	return &metadata{
		token:     token,
		splits:    slices.Clone(r.splits),
		originals: parseOriginals(r.object.GetAnnotations()[originalAnnotation]),
	}
}

// setSplits sets the owner's splits to weight.
func (m *metadata) setSplits(r *route, weight int32) {
	m.splits = slices.DeleteFunc(m.splits, func(s split) bool { return s.Owner == r.owner })
	for _, p := range r.pairs {
		m.splits = append(m.splits, split{Owner: r.owner, Pair: p, Weight: weight, Rules: r.ref.RuleNames})
	}
}

// record saves the user's weights of next, of every split rule, and of every rule that the policy may
// split. It rebuilds the list each time, because rules may be added, removed or reordered.
func (m *metadata) record(r *route, next *view) {
	var list []original
	asked := slices.ContainsFunc(m.splits, func(s split) bool { return s.Owner == r.owner })
	for i, v := range r.views {
		if v.split() || next == &r.views[i] || asked && r.selected(v) {
			list = append(list, r.base(v))
		}
	}
	m.originals[r.owner] = list
}

// patch combines ops with the metadata changes and a resourceVersion precondition. It returns nil if
// nothing changes.
func (r *route) patch(ops []jsonpatch.Operation, m *metadata) []jsonpatch.Operation {
	have := r.object.GetAnnotations()
	var label, total string
	if len(m.splits) > 0 {
		label = splitActive
		if r.totalWeight > 0 {
			total = strconv.FormatInt(r.totalWeight, 10)
		}
	}
	all := metadataOperations("annotations", have, map[string]string{
		v1alpha1.SplitAnnotation: formatSplits(m.splits),
		v1alpha1.SeqAnnotation:   withToken(have[v1alpha1.SeqAnnotation], r.owner, m.token),
		originalAnnotation:       formatOriginals(m.originals),
		totalAnnotation:          total,
	})
	all = append(all, metadataOperations("labels", r.object.GetLabels(), map[string]string{splitLabel: label})...)
	all = append(all, ops...)
	if len(all) == 0 {
		return nil
	}
	version := jsonpatch.NewOperation("replace", "/metadata/resourceVersion", r.object.GetResourceVersion())
	return append([]jsonpatch.Operation{version}, all...)
}

// services returns the sorted Services behind the rules that the owner may split, excluding canary Services.
func (r *route) services() []string {
	found := map[string]bool{}
	for _, v := range r.views {
		if len(r.ref.RuleNames) > 0 && !slices.Contains(r.ref.RuleNames, v.Name) {
			continue
		}
		for _, b := range v.Backends {
			found[b.Service] = b.Service != "" && canaryOf(r.pairs, b.Service) == nil
		}
	}
	for _, s := range r.splits {
		delete(found, s.Canary)
	}
	maps.DeleteFunc(found, func(_ string, ok bool) bool { return !ok })
	return slices.Sorted(maps.Keys(found))
}

// RulePath returns the path of a rule's field for messages. It uses the rule's name if there is one.
func RulePath(r Rule, field string) string {
	if r.List == "spec" {
		return r.List + "." + field
	}
	id := fmt.Sprint(r.Place)
	if r.Name != "" {
		id = fmt.Sprintf("name=%q", r.Name)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s[%s].%s", r.List, id, field), ".")
}

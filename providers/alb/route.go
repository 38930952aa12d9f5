package alb

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

const (
	kind = "Ingress"

	awsPrefix    = "alb.ingress.kubernetes.io/"
	actionPrefix = awsPrefix + "actions."
	// After the slash, these are as long as actionPrefix, so that the name of every action fits.
	originalPrefix = "weir.dev/actions."
	pendingPrefix  = "weir.dev/pending."

	// useAnnotation is the port name of a backend that names an action instead of a Service.
	useAnnotation = "use-annotation"
)

// route is an Ingress as one Rollout sees it. Its methods do not modify the Ingress.
type route struct {
	*networkingv1.Ingress
	owner string
	marks split.Marks
	pairs pairs
	// actions lead to the workload. They are sorted by name.
	actions []action
}

// action is an action that leads to the workload.
type action struct {
	name string
	// original is the user's text that is in force, and base its content. pending is a newer text, if any.
	original, pending string
	base              forward
	// isSplit is true if the action has a canary group, and weight is that group's share.
	isSplit bool
	weight  int32
}

// newest returns the content of the user's newest valid text.
func (a action) newest() forward {
	if edited, err := parse(a.pending); err == nil {
		return edited
	}
	return a.base
}

func newRoute(ingress *networkingv1.Ingress, target providers.Target) *route {
	r := &route{Ingress: ingress, owner: target.Owner, marks: split.MarksOf(ingress, target.Owner), pairs: slices.Clone(target.Pairs)}
	for _, pair := range r.marks.Pairs { // An earlier split counts even if its Service is gone.
		if cmp.Or(r.pairs.canaryOf(pair.Stable), r.pairs.stableOf(pair.Stable), r.pairs.canaryOf(pair.Canary)) == "" {
			r.pairs = append(r.pairs, pair)
		}
	}
	used, _ := backends(ingress)
	for _, key := range slices.Sorted(maps.Keys(ingress.Annotations)) {
		if name, ok := strings.CutPrefix(key, actionPrefix); ok {
			a := r.action(name)
			if _, carries := a.base.share(r.pairs); a.isSplit || carries && a.base.hasStable(r.pairs) && slices.Contains(used, name) {
				r.actions = append(r.actions, a)
			}
		}
	}
	return r
}

// action reads the named action, and works out what the user wrote.
func (r *route) action(name string) action {
	text := r.Annotations[actionPrefix+name]
	a := action{name: name, original: r.Annotations[originalPrefix+name], pending: r.Annotations[pendingPrefix+name], isSplit: true, weight: r.marks.Weight}
	a.base, _ = parse(a.original) // Without a valid record, the text is inferred below.
	recorded := a.base.hasStable(r.marks.Pairs) && !a.base.hasCanary(r.pairs)
	live, err := parse(text)
	switch {
	case err != nil && recorded: // AWS keeps the last valid action, so the canary still gets its share.
		if !slices.ContainsFunc(r.pairs, func(p providers.Pair) bool { return strings.Contains(text, strconv.Quote(p.Canary)) }) {
			a.pending = text
		}
		return a
	case !live.hasCanary(r.pairs), !recorded && (r.marks.Token == 0 || !live.hasStable(r.pairs)): // Weir has added nothing.
		return action{name: name, original: text, base: live}
	}
	if merged := live.merged(r.pairs); !recorded || merged.split(r.pairs, 0).String() != a.base.split(r.pairs, 0).String() {
		a.original, a.base = merged.String(), merged // Somebody has edited the split action itself.
	}
	if live.String() != a.base.split(r.pairs, a.weight).String() {
		a.weight, _ = live.share(r.pairs)
	}
	return a
}

// backends returns the names of the actions and of the Services that the rules and the default backend use.
func backends(ingress *networkingv1.Ingress) (actions []string, services []*networkingv1.IngressServiceBackend) {
	add := func(b *networkingv1.IngressBackend) {
		switch {
		case b == nil || b.Service == nil:
		case b.Service.Port.Name == useAnnotation:
			actions = append(actions, b.Service.Name)
		default:
			services = append(services, b.Service)
		}
	}
	add(ingress.Spec.DefaultBackend)
	for _, rule := range ingress.Spec.Rules {
		if rule.HTTP != nil {
			for _, path := range rule.HTTP.Paths {
				add(&path.Backend)
			}
		}
	}
	return unique(actions), services
}

func unique(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}

func (r *route) isSplit() bool {
	return slices.ContainsFunc(r.actions, func(a action) bool { return a.isSplit })
}

// allPairs returns the Services that any Rollout splits on an Ingress.
func allPairs(ingress *networkingv1.Ingress) (all pairs) {
	for _, owner := range split.Owners(ingress) {
		all = append(all, split.MarksOf(ingress, owner).Pairs...)
	}
	return all
}

// next returns the Ingress after the next write, which sets the marks and changes at most one action.
func (r *route) next(marks split.Marks, change func(annotations map[string]string, a action)) *networkingv1.Ingress {
	next := r.DeepCopy()
	for _, a := range r.actions {
		if change(next.Annotations, a); next.Annotations[actionPrefix+a.name] != r.Annotations[actionPrefix+a.name] {
			break
		}
	}
	split.SetMarks(next, r.owner, marks)
	// Drop the records of actions that are no longer split.
	all := allPairs(next)
	for key := range next.Annotations {
		if name, ok := strings.CutPrefix(key, originalPrefix); ok {
			text, exists := next.Annotations[actionPrefix+name]
			if f, err := parse(text); !exists || len(all) == 0 || err == nil && !f.hasCanary(all) {
				delete(next.Annotations, key)
				delete(next.Annotations, pendingPrefix+name)
			}
		}
	}
	return next
}

// canApplyPending reports whether an action has a pending text that AWS would accept with a canary.
func (r *route) canApplyPending(a action, known services) bool {
	edited, err := parse(a.pending)
	return err == nil && r.limitProblem(a.name, edited, nil) == nil && r.stickinessProblem(a, known) == nil
}

// setWeight splits an action, after applying its pending text if possible.
func (r *route) setWeight(annotations map[string]string, a action, weight int32, known services) {
	if r.canApplyPending(a, known) {
		a.original, a.base, a.pending = a.pending, a.newest(), ""
	}
	// A login that was added during the release matters more than draining the canary.
	if !a.base.hasStable(r.pairs) || r.dropsLogin(a, known) {
		restore(annotations, a)
		return
	}
	annotations[originalPrefix+a.name], annotations[actionPrefix+a.name] = a.original, a.base.split(r.pairs, weight).String()
	if annotations[pendingPrefix+a.name] = a.pending; a.pending == "" {
		delete(annotations, pendingPrefix+a.name)
	}
}

// restore gives an action the user's newest text.
func restore(annotations map[string]string, a action) {
	if a.isSplit {
		annotations[actionPrefix+a.name] = cmp.Or(a.pending, a.original)
		delete(annotations, originalPrefix+a.name)
		delete(annotations, pendingPrefix+a.name)
	}
}

func (r *route) raised(weight int32, token int64) *networkingv1.Ingress {
	return r.next(split.Marks{Token: token, Pairs: r.pairs, Weight: weight}, func(annotations map[string]string, a action) {
		r.setWeight(annotations, a, weight, nil) // Raise has checked the Services.
	})
}

func (r *route) lowered(weight int32, token int64, known services) *networkingv1.Ingress {
	marks := split.Marks{Token: token, Pairs: r.marks.Pairs, Weight: min(weight, r.marks.Weight)}
	if r.isSplit() {
		marks.Pairs = r.pairs
	}
	return r.next(marks, func(annotations map[string]string, a action) {
		if a.isSplit {
			r.setWeight(annotations, a, min(weight, a.weight), known)
		}
	})
}

func (r *route) restored(token int64) *networkingv1.Ingress {
	if next := r.next(split.Marks{Token: token, Pairs: r.pairs, Weight: r.marks.Weight}, restore); newRoute(next, providers.Target{Owner: r.owner}).isSplit() {
		return next
	}
	return r.next(split.Marks{}, restore)
}

// Drained returns a copy of ingress in which the canary of the named Rollout has weight 0.
func Drained(ingress *networkingv1.Ingress, rollout string) *networkingv1.Ingress {
	return applyAll(ingress, rollout, func(r *route) *networkingv1.Ingress { return r.lowered(0, r.marks.Token, nil) })
}

// Restored returns a copy of ingress without the changes of the named Rollout.
func Restored(ingress *networkingv1.Ingress, rollout string) *networkingv1.Ingress {
	return applyAll(ingress, rollout, func(r *route) *networkingv1.Ingress { return r.restored(r.marks.Token) })
}

func applyAll(ingress *networkingv1.Ingress, rollout string, step func(*route) *networkingv1.Ingress) *networkingv1.Ingress {
	target := providers.Target{Owner: rollout}
	for range len(newRoute(ingress, target).actions) + 1 {
		ingress = step(newRoute(ingress, target))
	}
	return ingress
}

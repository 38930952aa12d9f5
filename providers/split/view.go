package split

import (
	"slices"

	"github.com/weir-dev/weir/providers"
)

// share is a user's backend and the canary backend split off from it, as indexes into Rule.Backends.
type share struct {
	user, canary int // canary is -1 where there is none
	pair         *providers.Pair
	// orphan is true for a canary backend whose stable backend was removed.
	orphan bool
	// renamed is true if the user has given the stable backend another Service, and kept the canary backend.
	renamed bool
}

// view is a rule as one owner sees it.
type view struct {
	Rule
	// index is the rule's position among the user's rules.
	index  int
	shares []share // one for each entry of the user's, in order
	pairs  []providers.Pair
}

// viewOf pairs the nth backend of each stable Service with the nth backend of its canary Service.
func viewOf(r Rule, index int, pairs []providers.Pair) view {
	v := view{Rule: r, index: index, pairs: pairs}
	waiting := map[string][]int{} // entries of each canary Service, in order
	for i, b := range r.Backends {
		if canaryOf(pairs, b.Service) != nil {
			waiting[b.Service] = append(waiting[b.Service], i)
		}
	}
	for i, b := range r.Backends {
		if canaryOf(pairs, b.Service) != nil {
			continue
		}
		s := share{user: i, canary: -1, pair: stableOf(pairs, b.Service)}
		if s.pair != nil && len(waiting[s.pair.Canary]) > 0 {
			s.canary = waiting[s.pair.Canary][0]
			waiting[s.pair.Canary] = waiting[s.pair.Canary][1:]
		}
		v.shares = append(v.shares, s)
	}
	for _, list := range waiting {
		for _, i := range list {
			v.shares = append(v.shares, share{user: i, canary: -1, pair: canaryOf(pairs, r.Backends[i].Service), orphan: true})
		}
	}
	slices.SortFunc(v.shares, func(a, b share) int { return a.user - b.user })
	return v
}

// withRename returns the view with its only orphan joined to the backend that has taken the place of the
// stable one, if the recorded weights show such a backend. Otherwise the orphan's traffic would go back to
// a Service that the rule no longer names.
func (v view) withRename(records []original) view {
	at := slices.IndexFunc(v.shares, func(s share) bool { return s.orphan })
	if at < 0 {
		return v
	}
	orphan, joined := v.shares[at], v
	for i := range len(v.shares) - 1 {
		joined.shares = slices.Delete(slices.Clone(v.shares), at, at+1)
		s := &joined.shares[i]
		if s.orphan || s.canary >= 0 {
			continue
		}
		s.canary, s.pair, s.renamed = orphan.user, orphan.pair, true
		totals, _ := joined.totals()
		if slices.ContainsFunc(records, func(r original) bool { return r.Rule == v.index && fits(r.Weights, totals) }) {
			return joined
		}
	}
	return v
}

// stableOf returns the pair whose stable Service is service, or nil.
func stableOf(pairs []providers.Pair, service string) *providers.Pair {
	return firstOf(pairs, func(p *providers.Pair) bool { return service != "" && p.Stable == service })
}

// canaryOf returns the pair whose canary Service is service, or nil.
func canaryOf(pairs []providers.Pair, service string) *providers.Pair {
	return firstOf(pairs, func(p *providers.Pair) bool { return service != "" && p.Canary == service })
}

// firstOf returns a pointer to the first item of list that matches, or nil.
func firstOf[T any](list []T, matches func(*T) bool) *T {
	for i := range list {
		if matches(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// ours reports whether the rule has a backend of the workload.
func (v view) ours() bool {
	return slices.ContainsFunc(v.shares, func(s share) bool { return s.pair != nil })
}

// split reports whether the rule has a canary backend.
func (v view) split() bool {
	return slices.ContainsFunc(v.shares, func(s share) bool { return s.canary >= 0 || s.orphan })
}

// mirrored reports whether the rule mirrors to a canary Service.
func (v view) mirrored() bool {
	return slices.ContainsFunc(v.Mirrors, func(m Mirror) bool { return canaryOf(v.pairs, m.Service) != nil })
}

// total returns the combined weight of a user's backend and its canary backend.
func (v view) total(s share) int64 {
	w := v.Backends[s.user].Weight
	if s.canary >= 0 {
		w += v.Backends[s.canary].Weight
	}
	return w
}

// totals returns the total of each share, and whether it belongs to the workload.
func (v view) totals() (totals []int64, owned []bool) {
	for _, s := range v.shares {
		totals = append(totals, v.total(s))
		owned = append(owned, s.pair != nil)
	}
	return totals, owned
}

// hasWeight reports whether any backend of the workload gets traffic.
func (v view) hasWeight() bool {
	return slices.ContainsFunc(v.shares, func(s share) bool { return s.pair != nil && v.total(s) > 0 })
}

// exposure returns the canary's lowest and highest share over the workload's backends that get traffic.
// hint is the requested share, or -1.
func (v view) exposure(hint int32) (lowest, highest int32) {
	lowest = -1
	if !v.coarse() {
		hint = -1
	}
	for _, s := range v.shares {
		total := v.total(s)
		if s.pair == nil || total == 0 {
			continue
		}
		canary := int64(0)
		switch {
		case s.orphan, s.renamed && v.Backends[s.canary].Weight > 0:
			canary = total
		case s.canary >= 0:
			canary = v.Backends[s.canary].Weight
		}
		w := shareOf(canary, total, hint)
		highest = max(highest, w)
		if lowest < 0 || w < lowest {
			lowest = w
		}
	}
	return max(lowest, 0), highest
}

// factor returns the multiplier of the user's weights base at share.
func (v view) factor(base []int64, share int64) int64 {
	_, owned := v.totals()
	if v.totalWeight > 0 && share%full != 0 {
		return factorUpTo(v.totalWeight, base, pick(base, owned), share)
	}
	return factor(base, pick(base, owned), share)
}

// coarse reports whether the weights are too large to scale further, so that shares may be rounded. In
// all other rules Weir writes exact shares.
func (v view) coarse() bool {
	totals, _ := v.totals()
	return 2*slices.Max(append(totals, 0)) > maxWeight || v.totalWeight > 0 && 2*sum(totals) > v.totalWeight
}

// base returns the weights that the user wrote. For a split rule it uses recorded weights with the right
// ratio, preferring the same name and then the same index. If none fit, it infers them.
func (v view) base(records []original, hint int32) original {
	if !v.split() {
		return v.asWritten()
	}
	totals, owned := v.totals()
	as := original{Rule: v.index, Name: v.Name, Weights: totals}
	bestRank := 0
	for _, r := range records {
		if !fits(r.Weights, totals) {
			continue
		}
		rank := 1
		if r.Rule == v.index {
			rank = 2
		}
		if r.Name == v.Name && v.Name != "" {
			rank = 3
		}
		if rank > bestRank {
			as.Weights, as.Unset, as.Zero, bestRank = r.Weights, r.Unset, r.Zero, rank
		}
	}
	if bestRank == 0 {
		_, highest := v.exposure(hint)
		as.Weights = unscale(totals, owned, int64(highest))
	}
	return as
}

// asWritten returns the weights of a rule that is not split.
func (v view) asWritten() original {
	as := original{Rule: v.index, Name: v.Name}
	for i, s := range v.shares {
		b := v.Backends[s.user]
		as.Weights = append(as.Weights, b.Weight)
		if b.Unset {
			as.Unset = append(as.Unset, i)
		}
		if b.Zero {
			as.Zero = append(as.Zero, i)
		}
	}
	return as
}

// fits reports whether totals is a multiple of weights.
func fits(weights, totals []int64) bool {
	if len(weights) != len(totals) {
		return false
	}
	var factor int64
	for i, w := range weights {
		if w == 0 && totals[i] == 0 {
			continue
		}
		if w <= 0 || totals[i]%w != 0 || factor != 0 && totals[i]/w != factor {
			return false
		}
		factor = totals[i] / w
	}
	return true
}

package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file has the token ranges, and checks the restart of whole racks: K16.

const tokensPerNode = 2

// assignTokens puts the nodes on the ring in a random order.
func (w *World) assignTokens() {
	order := rand.New(rand.NewPCG(w.Seed, 0x70c)).Perm(tokensPerNode * len(w.places))
	for position, token := range order {
		w.owners = append(w.owners, token/tokensPerNode)
		w.tokens[token/tokensPerNode][token%tokensPerNode] = strconv.Itoa(7 * (position - len(order)/2))
	}
}

// rackOf numbers the rack of a node within its datacenter.
func (w *World) rackOf(node int) int {
	at := &w.places[node]
	if w.cfg.SplitRacks && at.ordinal == 0 {
		return w.cfg.Racks + at.set%w.cfg.Racks
	}
	return at.set % w.cfg.Racks
}

// replicas of the range that ends at a token, in one datacenter: the next node of each rack, and if
// those are too few, the next of the others.
func (w *World) replicas(position, datacenter int) []int {
	var first, others []int
	for _, node := range slices.Concat(w.owners[position:], w.owners[:position]) {
		switch {
		case w.places[node].datacenter != datacenter || slices.Contains(first, node) || slices.Contains(others, node):
		case slices.ContainsFunc(first, func(i int) bool { return w.rackOf(i) == w.rackOf(node) }):
			others = append(others, node)
		default:
			first = append(first, node)
		}
	}
	all := slices.Concat(first, others)
	return all[:min(len(all), w.cfg.Factor)]
}

// hasQuorum reports whether every token range has one in a datacenter while some nodes are gone.
func (w *World) hasQuorum(datacenter int, isGone func(node int) bool) bool {
	for position := range w.owners {
		if len(slices.DeleteFunc(w.replicas(position, datacenter), isGone)) <= w.cfg.Factor/2 {
			return false
		}
	}
	return true
}

// restartsWith reports whether two nodes were last restarted as one rack.
func (w *World) restartsWith(a, b int) bool {
	return w.ledger.rack[a] != 0 && w.ledger.rack[a] == w.ledger.rack[b]
}

// trackRack notes which nodes a record begins to restart together, and checks that they may.
func (w *World) trackRack(s *shell, st *v1alpha1.CassandraRolloutStatus) {
	l, r := &w.ledger, st.Restarting
	node := w.nodeOf(r.Datacenter, r.Pod)
	switch {
	case !r.WithRack:
		l.rack[node] = 0
		return
	case r.Purpose != v1alpha1.RestartUpdate:
		return // It turns back.
	}
	l.racks++
	datacenter := w.places[node].datacenter
	for _, other := range st.RestartingNodes() {
		i := w.nodeOf(other.Datacenter, other.Pod)
		if l.rack[i] = l.racks; w.rackOf(i) != w.rackOf(node) || !w.cfg.ByRack {
			w.Violate("K16", "%s may not restart with %s", other.Pod, r.Pod)
		}
	}
	if !w.hasQuorum(datacenter, func(i int) bool { return w.rackOf(i) == w.rackOf(node) }) {
		w.Violate("K16", "a token range has no quorum without the rack of %s", r.Pod)
	}
	if _, updated, _ := w.progress(s, datacenter); updated == 0 {
		w.Violate("K16", "%s is the first node of its datacenter, and does not restart alone", r.Pod)
	}
}

// checkRanges checks the token ranges when a node goes down with its rack.
func (w *World) checkRanges(node int, by string) {
	if w.ledger.rack[node] != 0 && !w.hasQuorum(w.places[node].datacenter, func(i int) bool { return w.ledger.fallen[i] && w.restartsWith(node, i) }) {
		w.Violate("K16", "%s takes down %s, and a token range has no quorum", by, w.podName(node))
	}
}

package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// This file models token ranges, and checks K16 for nodes that restart as a rack.

const tokensPerNode = 2

// assignTokens puts the nodes on the ring in a random order.
func (env *environment) assignTokens() {
	order := rand.New(rand.NewPCG(env.Seed, 0x70c)).Perm(tokensPerNode * len(env.places))
	for position, token := range order {
		env.owners = append(env.owners, token/tokensPerNode)
		env.tokens[token/tokensPerNode][token%tokensPerNode] = strconv.Itoa(7 * (position - len(order)/2))
	}
}

// rackOf returns the index of a node's rack within its datacenter.
func (env *environment) rackOf(node int) int {
	at := &env.places[node]
	if env.cfg.SplitRacks && at.ordinal == 0 {
		return env.cfg.Racks + at.set%env.cfg.Racks
	}
	return at.set % env.cfg.Racks
}

// replicas returns the nodes of a datacenter that store the token range ending at position. It picks the
// next node of each rack first, then further nodes in ring order.
func (env *environment) replicas(position, datacenter int) []int {
	var first, others []int
	for _, node := range slices.Concat(env.owners[position:], env.owners[:position]) {
		switch {
		case env.places[node].datacenter != datacenter || slices.Contains(first, node) || slices.Contains(others, node):
		case slices.ContainsFunc(first, func(i int) bool { return env.rackOf(i) == env.rackOf(node) }):
			others = append(others, node)
		default:
			first = append(first, node)
		}
	}
	all := slices.Concat(first, others)
	return all[:min(len(all), env.cfg.Factor)]
}

// hasQuorum reports whether every token range keeps its quorum in a datacenter without the given nodes.
func (env *environment) hasQuorum(datacenter int, isGone func(node int) bool) bool {
	for position := range env.owners {
		if len(slices.DeleteFunc(env.replicas(position, datacenter), isGone)) <= env.cfg.Factor/2 {
			return false
		}
	}
	return true
}

// restartsWith reports whether two nodes were last restarted as one rack.
func (env *environment) restartsWith(a, b int) bool {
	return env.ledger.rack[a] != 0 && env.ledger.rack[a] == env.ledger.rack[b]
}

// trackRack notes which nodes a status update restarts together, and checks that this is safe.
func (env *environment) trackRack(s *reconciler, st *v1alpha1.CassandraRolloutStatus) {
	l, r := &env.ledger, st.Restarting
	node := env.nodeOf(r.Datacenter, r.Pod)
	switch {
	case !r.WithRack:
		l.rack[node] = 0
		return
	case r.Purpose != v1alpha1.RestartUpdate:
		return // The rack is being rolled back.
	}
	l.racks++
	datacenter := env.places[node].datacenter
	for _, other := range st.RestartingNodes() {
		i := env.nodeOf(other.Datacenter, other.Pod)
		if l.rack[i] = l.racks; env.rackOf(i) != env.rackOf(node) || !env.cfg.ByRack {
			env.Violate("K16", "%s may not restart with %s", other.Pod, r.Pod)
		}
	}
	if !env.hasQuorum(datacenter, func(i int) bool { return env.rackOf(i) == env.rackOf(node) }) {
		env.Violate("K16", "a token range has no quorum without the rack of %s", r.Pod)
	}
	if _, updated, _ := env.progress(s, datacenter); updated == 0 {
		env.Violate("K16", "%s is the first node of its datacenter, and does not restart alone", r.Pod)
	}
}

// checkRanges checks the token ranges when a node goes down with its rack.
func (env *environment) checkRanges(node int, by string) {
	if env.ledger.rack[node] != 0 && !env.hasQuorum(env.places[node].datacenter, func(i int) bool { return env.ledger.downByWeir[i] && env.restartsWith(node, i) }) {
		env.Violate("K16", "%s takes down %s, and a token range has no quorum", by, env.podName(node))
	}
}

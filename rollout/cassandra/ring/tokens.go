package ring

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// ranges returns the replicas of each token range, as Cassandra places them. With
// NetworkTopologyStrategy, these are the replicas in one datacenter. It returns nil if the strategy, or
// the tokens of a node, are unknown.
func (r *Ring) ranges(k replication, datacenter string) [][]int {
	if k.factor < 0 {
		return nil
	}
	if k.class == simpleStrategy {
		datacenter = ""
	}
	type token struct {
		value string
		node  int
	}
	var tokens []token
	var racks []string
	nodes := r.nodesOf(datacenter)
	for _, i := range nodes {
		f := &r.facts[i]
		if len(f.tokens) == 0 {
			return nil
		}
		for _, value := range f.tokens {
			tokens = append(tokens, token{value, i})
		}
		if !slices.Contains(racks, f.Rack) {
			racks = append(racks, f.Rack)
		}
	}
	slices.SortFunc(tokens, func(a, b token) int { return compareTokens(a.value, b.value) })
	ranges := make([][]int, len(tokens))
	for first := range tokens {
		// A rack gets a second replica only if there are too few racks.
		replicas, repeats := make([]int, 0, min(k.factor, len(nodes))), k.factor-len(racks)
		for next := first; len(replicas) < cap(replicas); next++ {
			node := tokens[next%len(tokens)].node
			if slices.Contains(replicas, node) {
				continue
			}
			if k.class != simpleStrategy && slices.ContainsFunc(replicas, func(i int) bool { return r.facts[i].Rack == r.facts[node].Rack }) {
				if repeats <= 0 {
					continue
				}
				repeats--
			}
			replicas = append(replicas, node)
		}
		ranges[first] = replicas
	}
	return ranges
}

// compareTokens compares decimal numbers of any size.
func compareTokens(a, b string) int {
	aNegative, bNegative := strings.HasPrefix(a, "-"), strings.HasPrefix(b, "-")
	switch {
	case aNegative && bNegative:
		a, b = b, a
	case aNegative:
		return -1
	case bNegative:
		return 1
	}
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// WhyNotRack returns the reason why the rack of f may not restart at once, or nil if every token range
// keeps its quorum without that rack.
func (r *Ring) WhyNotRack(f *Fact) *Obstacle {
	forbid := func(k replication, message, remedy string) *Obstacle {
		return &Obstacle{Kind: QuorumLost, Lasting: true, Short: "replicas of keyspace " + k.keyspaces[0], Message: message, Remedy: remedy}
	}
	if r.first(nil, (*Fact).IsUp) == nil {
		return r.unknownObstacle(f) // No node is up to list the keyspaces.
	}
	for _, k := range r.replications(f.Datacenter) {
		names, ranges := words.List(k.keyspaces, 5), r.ranges(k, f.Datacenter)
		if ranges == nil {
			return forbid(k, fmt.Sprintf("Weir cannot tell which nodes of %s have the replicas of keyspace %s.", f.Datacenter, names),
				"It needs the tokens of every node, Murmur3Partitioner or RandomPartitioner, and NetworkTopologyStrategy or SimpleStrategy.")
		}
		lost := 0
		for _, replicas := range ranges {
			if left := slices.DeleteFunc(replicas, func(i int) bool { return r.facts[i].sharesRack(f) }); len(left) <= k.factor/2 && len(left) < len(replicas) {
				lost++
			}
		}
		if lost > 0 {
			return forbid(k, fmt.Sprintf("Without rack %s of %s, %d of %d token ranges of keyspace %s have no quorum (%s, replication factor %d).",
				f.Rack, f.Datacenter, lost, len(ranges), names, k.class, k.factor),
				"A whole rack can restart with NetworkTopologyStrategy, replication factor 3 and three racks.")
		}
	}
	return nil
}

package ring

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// Loss is a keyspace that loses its quorum in a datacenter while one node there is down.
type Loss struct {
	Keyspace string
	// Factor is the replication factor; 0 if it is not a number that Weir knows, and then Class
	// has the strategy.
	Factor int
	Class  string
	// Nodes is how many nodes there are to hold the replicas.
	Nodes int
}

// Losses are the keyspaces that lose LOCAL_QUORUM in a datacenter while one node there
// restarts, but for those that may. While all others are up, one line of arithmetic tells.
func (r *Ring) Losses(datacenter string, allowed []string) []Loss {
	said := r.first(-1, func(f *Fact) bool { return f.State == Up })
	if said == nil || slices.Contains(allowed, "*") {
		return nil
	}
	nodes := 0
	for i := range r.facts {
		if r.facts[i].Datacenter == datacenter {
			nodes++
		}
	}
	var losses []Loss
	for i := range said.Answer.Keyspaces {
		k := &said.Answer.Keyspaces[i]
		if k.mayLose(said.Answer) || slices.Contains(allowed, k.Name) {
			continue
		}
		class := unqualified(k.Replication["class"])
		factor, among := k.Replication[datacenter], nodes
		switch class {
		case "NetworkTopologyStrategy":
			if factor == "" {
				continue // It has no data here.
			}
		case "SimpleStrategy":
			factor, among = k.Replication["replication_factor"], len(r.facts)
		default:
			factor = ""
		}
		switch n, err := strconv.Atoi(factor); {
		case err != nil:
			losses = append(losses, Loss{Keyspace: k.Name, Class: class})
		case n > 0 && min(n, among)-1 < n/2+1:
			losses = append(losses, Loss{Keyspace: k.Name, Factor: n, Class: class, Nodes: among})
		}
	}
	return losses
}

// unqualified is the name of a class without its package.
func unqualified(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// mayLose reports whether nobody misses a keyspace that has lost its quorum.
func (k *Keyspace) mayLose(a *Answer) bool {
	switch k.Name {
	case "system_distributed", "system_traces":
		return true
	case "system_auth":
		class := unqualified(a.Authenticator)
		return class == "" || class == "AllowAllAuthenticator"
	}
	return unqualified(k.Replication["class"]) == "LocalStrategy"
}

// whyQuorumSuffers finds keyspaces that would lose their quorum without a node.
func (r *Ring) whyQuorumSuffers(at int, allowed []string) *Obstacle {
	f := &r.facts[at]
	if f.State == Unknown && r.first(-1, func(f *Fact) bool { return f.State == Up }) == nil && !slices.Contains(allowed, "*") {
		return r.sayUnknown(f) // It may serve, and nobody says which keyspaces there are.
	}
	losses := r.Losses(f.Datacenter, allowed)
	if len(losses) == 0 {
		return nil
	}
	names := make([]string, len(losses))
	for i := range losses {
		names[i] = losses[i].Keyspace
	}
	o := &Obstacle{Kind: QuorumLost, Lasting: true, Short: "replicas of keyspace " + words.List(names, 2)}
	l := &losses[0]
	lost := fmt.Sprintf("Without %s, keyspace %s has no quorum in %s: its replication factor there is %d", f.Name(), l.Keyspace, f.Datacenter, l.Factor)
	switch {
	case l.Factor == 0:
		o.Message = fmt.Sprintf("Keyspace %s has the replication strategy %s, so Weir cannot tell whether a restart is safe.", l.Keyspace, l.Class)
		o.Remedy = "If it is, name the keyspace in spec.allowUnavailable."
	case l.Factor >= 3:
		o.Message = lost + ", with only " + words.Count(int32(l.Nodes), "node") + "."
		o.Remedy = "Add nodes, or name the keyspace in spec.allowUnavailable."
	default:
		o.Message = lost + "."
		o.Remedy = "Raise the replication factor to 3 and run a repair, or name the keyspace in spec.allowUnavailable."
	}
	if len(losses) > 1 {
		o.Message += " The same is true of " + words.List(names[1:], 5) + "."
	}
	return o
}

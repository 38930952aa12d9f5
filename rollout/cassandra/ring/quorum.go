package ring

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// Loss is a keyspace that loses its quorum in a datacenter while one node there is down.
type Loss struct {
	Keyspace string
	// Factor is the replication factor, or 0 if unknown. Class is the replication strategy.
	Factor int
	Class  string
	// Nodes is the number of nodes that can hold replicas.
	Nodes int
}

// The replication strategies that Weir knows.
const networkTopologyStrategy, simpleStrategy = "NetworkTopologyStrategy", "SimpleStrategy"

// replication groups the keyspaces that have the same strategy and factor in a datacenter.
type replication struct {
	class string
	// factor is negative if it is unknown.
	factor    int
	keyspaces []string
}

// replications groups the keyspaces that have data in a datacenter and must keep their quorum.
func (r *Ring) replications(datacenter string) (all []replication) {
	source := r.first(nil, (*Fact).IsUp)
	if source == nil {
		return nil
	}
	for i := range source.Answer.Keyspaces {
		k := &source.Answer.Keyspaces[i]
		class, factor := k.replicationIn(datacenter)
		if factor == 0 || k.mayLose(source.Answer) {
			continue
		}
		at := slices.IndexFunc(all, func(other replication) bool { return other.class == class && other.factor == factor })
		if at < 0 {
			at, all = len(all), append(all, replication{class: class, factor: factor})
		}
		all[at].keyspaces = append(all[at].keyspaces, k.Name)
	}
	return all
}

// replicationIn returns the strategy of a keyspace and its factor in a datacenter, which is -1 if it is unknown.
func (k *Keyspace) replicationIn(datacenter string) (class string, factor int) {
	text := ""
	switch class = unqualified(k.Replication["class"]); class {
	case networkTopologyStrategy:
		text = cmp.Or(k.Replication[datacenter], "0")
	case simpleStrategy:
		text = k.Replication["replication_factor"]
	}
	factor, err := strconv.Atoi(text)
	if err != nil {
		return class, -1
	}
	return class, factor
}

// Losses returns the keyspaces, other than the allowed ones, that lose LOCAL_QUORUM in a datacenter
// while one node restarts. It assumes that all other nodes are up.
func (r *Ring) Losses(datacenter string, allowed []string) []Loss {
	if slices.Contains(allowed, "*") {
		return nil
	}
	var losses []Loss
	for _, k := range r.replications(datacenter) {
		loss := Loss{Class: k.class}
		if k.factor > 0 {
			if loss.Factor, loss.Nodes = k.factor, len(r.facts); k.class != simpleStrategy {
				loss.Nodes = len(r.nodesOf(datacenter))
			}
			if min(k.factor, loss.Nodes)-1 > k.factor/2 {
				continue
			}
		}
		for _, loss.Keyspace = range k.keyspaces {
			if !slices.Contains(allowed, loss.Keyspace) {
				losses = append(losses, loss)
			}
		}
	}
	return losses
}

// unqualified returns a class name without its package.
func unqualified(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// mayLose reports whether k can lose its quorum without affecting clients.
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

// whyQuorumLost finds keyspaces that would lose their quorum without a node.
func (r *Ring) whyQuorumLost(at int, allowed []string) *Obstacle {
	f := &r.facts[at]
	if f.State == Unknown && r.first(nil, func(f *Fact) bool { return f.State == Up }) == nil && !slices.Contains(allowed, "*") {
		return r.unknownObstacle(f) // The node may be serving, and no node is up to list the keyspaces.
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

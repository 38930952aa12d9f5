package progress

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// NodeState is the state of a Cassandra node.
type NodeState struct {
	// Class is the dashboard's CSS class.
	Label, Symbol, Class string
	Tone                 Tone
}

// IsNormal reports whether the node is up, and needs no attention.
func (s NodeState) IsNormal() bool { return s.Tone == ToneGood }

// topologyChanges names the states of 'nodetool status' in which a node is up, but not normal.
var topologyChanges = map[string]string{"UJ": "joining", "UL": "leaving", "UM": "moving"}

// NodeStateOf returns the state of node n in a ring.
func NodeStateOf(status *v1alpha1.CassandraRolloutStatus, n *v1alpha1.CassandraNodeStatus) NodeState {
	name, _ := SplitOrdinal(n.Name)
	set, restart := status.StatefulSet(n.Datacenter, name), status.RestartOf(n.Datacenter, n.Name)
	switch {
	case restart != nil && !restart.Cancelled && restart.UnreachableSince == nil:
		return NodeState{"restarting", "↻", "restarting", ToneCanary}
	case strings.HasPrefix(n.State, "D"):
		return NodeState{"down", "✕", "down", ToneBad}
	case !strings.HasPrefix(n.State, "U"):
		return NodeState{"unknown", "?", "unknown", ToneStable}
	case slices.ContainsFunc(status.Ill, func(d v1alpha1.DownNode) bool {
		return d.MissedWrites && d.Datacenter == n.Datacenter && d.Pod == n.Name
	}):
		return NodeState{"missed writes", "!", "missed", ToneWait}
	case topologyChanges[n.State] != "":
		return NodeState{topologyChanges[n.State], "↔", "restarting", ToneCanary}
	case n.Updated && set != nil && set.From != "": // Updated is also true if the release does not change the set.
		return NodeState{"up, updated", "✓", "updated", ToneGood}
	}
	return NodeState{"up", "●", "up", ToneGood}
}

// SplitOrdinal splits a name such as "db-12" into "db" and "12".
func SplitOrdinal(name string) (prefix, ordinal string) {
	prefix = strings.TrimRight(name, "0123456789")
	return strings.TrimSuffix(prefix, "-"), name[len(prefix):]
}

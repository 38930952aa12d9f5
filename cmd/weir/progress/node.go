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
	switch restart := status.RestartOf(n.Datacenter, n.Name); {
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
	case NodeTemplate(status, n) == NewTemplate:
		return NodeState{"up, updated", "✓", "updated", ToneGood}
	}
	return NodeState{"up", "●", "up", ToneGood}
}

// NewTemplate is the result of [NodeTemplate] for a node that the release has updated.
const NewTemplate = "new"

// NodeTemplate says which template n runs: "old", [NewTemplate], or "current" if no release changes its StatefulSet.
func NodeTemplate(status *v1alpha1.CassandraRolloutStatus, n *v1alpha1.CassandraNodeStatus) string {
	name, _ := SplitOrdinal(n.Name)
	switch set := status.StatefulSet(n.Datacenter, name); {
	case !n.Updated:
		return "old"
	case set != nil && set.From != "":
		return NewTemplate
	}
	return "current"
}

// SplitOrdinal splits a name such as "db-12" into "db" and "12".
func SplitOrdinal(name string) (prefix, ordinal string) {
	prefix = strings.TrimRight(name, "0123456789")
	return strings.TrimSuffix(prefix, "-"), name[len(prefix):]
}

package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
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

// Load formats the size of the data of a node or a datacenter, or returns "" if it is unknown.
func Load(bytes int64) string {
	if bytes <= 0 {
		return ""
	}
	return words.Bytes(bytes)
}

// SplitOrdinal splits a name such as "db-12" into "db" and "12".
func SplitOrdinal(name string) (prefix, ordinal string) {
	prefix = strings.TrimRight(name, "0123456789")
	return strings.TrimSuffix(prefix, "-"), name[len(prefix):]
}

// NodeHeader returns the column titles for [Nodes], in the style of 'nodetool status'.
func NodeHeader() []string {
	return []string{"--", "Address", "Host ID", "Rack", "Node", "Version", "Template", "Load"}
}

// Nodes returns a table row for each node of a datacenter.
func Nodes(r *v1alpha1.CassandraRollout, datacenter string) [][]string {
	var rows [][]string
	for i := range r.Status.Nodes {
		if n := &r.Status.Nodes[i]; n.Datacenter == datacenter {
			rows = append(rows, []string{n.State, n.Address, n.HostID, n.Rack, n.Name, n.Version, NodeTemplate(&r.Status, n), cmp.Or(Load(n.Load), "?")})
		}
	}
	return rows
}

// nodeVersions lists the versions of Cassandra in a ring.
func nodeVersions(r *v1alpha1.CassandraRollout) string {
	var all []string
	for i := range r.Status.Nodes {
		if v := r.Status.Nodes[i].Version; v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return strings.Join(all, ", ")
}

// Obstacles are what keeps the nodes of a ring from restarting.
type Obstacles []v1alpha1.RingObstacle

// obstaclesOf returns the current obstacles. That excludes checks that ran before the latest release ended.
func obstaclesOf(status *v1alpha1.CassandraRolloutStatus) Obstacles {
	all := Obstacles{status.Wait.Obstacle}
	isStale := status.Release.Stage.UnderWay() || len(status.History) > 0 && status.CheckedAt.Before(status.History[0].EndTime)
	for i := range status.Checks {
		if o := status.Checks[i].Obstacle; !isStale && !slices.Contains(all, o) {
			all = append(all, o)
		}
	}
	return slices.DeleteFunc(all, func(o v1alpha1.RingObstacle) bool { return o == v1alpha1.RingObstacle{} })
}

// IsCut reports whether n is one end of a broken connection.
func (all Obstacles) IsCut(n *v1alpha1.CassandraNodeStatus) bool {
	end := v1alpha1.PodReference{Name: n.Name, Datacenter: n.Datacenter}
	return slices.ContainsFunc(all, func(o v1alpha1.RingObstacle) bool { return o.Broken && (o.From == end || o.To == end) })
}

// IsUnreachable reports whether Weir cannot reach the cluster of a datacenter.
func (all Obstacles) IsUnreachable(datacenter string) bool {
	return slices.ContainsFunc(all, func(o v1alpha1.RingObstacle) bool { return o.UnreachableDatacenter == datacenter })
}

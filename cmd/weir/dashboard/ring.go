package dashboard

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// maxNamedNodes is the size of the largest ring in which every node shows its name.
const maxNamedNodes = 36

// ringView shows the nodes of a ring by datacenter and rack.
type ringView struct {
	Datacenters []ringDatacenter
	Obstacles   explain.Obstacles
	// IsLarge is true if most nodes show only their ordinal.
	IsLarge bool
	// Table is the text alternative.
	Table table
}

type ringDatacenter struct {
	Name                     string
	IsCurrent, IsUnreachable bool
	// Counts also serves as the legend.
	Counts []nodeCount
	Racks  []ringRack
}

type nodeCount struct {
	explain.NodeState
	Count int
}

type ringRack struct {
	Name  string
	Nodes []ringNode
}

type ringNode struct {
	explain.NodeState
	Name, Ordinal, Version string
	// IsCut is true if the node is one end of a broken connection.
	IsCut bool
}

// StandsOut reports whether n shows its name in a large ring: it has a broken connection, or is one of
// a few nodes in a state other than up.
func (dc ringDatacenter) StandsOut(n ringNode) bool {
	const few = 5
	isRare := slices.ContainsFunc(dc.Counts, func(c nodeCount) bool { return c.NodeState == n.NodeState && c.Count <= few })
	return n.IsCut || isRare && !n.IsNormal()
}

// ringOf returns the view of the nodes in the status of r.
func ringOf(r *v1alpha1.CassandraRollout, obstacles explain.Obstacles) *ringView {
	view := &ringView{
		Obstacles: obstacles, IsLarge: len(r.Status.Nodes) > maxNamedNodes,
		Table: table{Title: "Nodes", Header: []string{"Node", "Datacenter", "Rack", "State", "Version", "Template", "Address", "Host ID", "Load"}},
	}
	for i := range r.Spec.Datacenters {
		name := r.Spec.Datacenters[i].Name
		dc := ringDatacenter{
			Name: name, IsCurrent: name == r.Status.Datacenter && r.Status.Release.Stage.UnderWay(),
			IsUnreachable: obstacles.IsUnreachable(name),
		}
		racks, counts := racksOf(r, name), map[explain.NodeState]int{}
		for _, rackName := range slices.SortedFunc(maps.Keys(racks), compareNumbered) {
			rack := ringRack{Name: rackName}
			for _, n := range racks[rackName] {
				node := ringNode{NodeState: explain.NodeStateOf(&r.Status, n), Name: n.Name, Version: n.Version, IsCut: obstacles.IsCut(n)}
				_, node.Ordinal = explain.SplitOrdinal(n.Name)
				counts[node.NodeState]++
				rack.Nodes = append(rack.Nodes, node)
				state := node.Label + " (" + n.State + ")"
				if node.IsCut {
					state += ", broken connection"
				}
				template := explain.NodeTemplate(&r.Status, n)
				view.Table.Rows = append(view.Table.Rows, []string{n.Name, name, rackName, state, n.Version, template, n.Address, n.HostID, explain.Load(n.Load)})
			}
			dc.Racks = append(dc.Racks, rack)
		}
		for state, count := range counts {
			dc.Counts = append(dc.Counts, nodeCount{state, count})
		}
		slices.SortFunc(dc.Counts, func(a, b nodeCount) int { return cmp.Compare(a.Label, b.Label) })
		view.Datacenters = append(view.Datacenters, dc)
	}
	return view
}

// racksOf returns the nodes of a datacenter by rack. A node that does not answer has no rack in the status.
// It stays with the other pods of its StatefulSet, unless they are in different racks.
func racksOf(r *v1alpha1.CassandraRollout, datacenter string) map[string][]*v1alpha1.CassandraNodeStatus {
	var nodes []*v1alpha1.CassandraNodeStatus
	bySet := map[string][]string{}
	for i := range r.Status.Nodes {
		if n := &r.Status.Nodes[i]; n.Datacenter == datacenter {
			nodes = append(nodes, n)
			if set, _ := explain.SplitOrdinal(n.Name); n.Rack != "" && !slices.Contains(bySet[set], n.Rack) {
				bySet[set] = append(bySet[set], n.Rack)
			}
		}
	}
	slices.SortFunc(nodes, func(a, b *v1alpha1.CassandraNodeStatus) int { return compareNumbered(a.Name, b.Name) })
	racks := map[string][]*v1alpha1.CassandraNodeStatus{}
	for _, n := range nodes {
		rack := cmp.Or(n.Rack, "unknown rack")
		if set, _ := explain.SplitOrdinal(n.Name); len(bySet[set]) == 1 {
			rack = bySet[set][0]
		}
		racks[rack] = append(racks[rack], n)
	}
	return racks
}

// compareNumbered orders names so that "db-9" comes before "db-10".
func compareNumbered(a, b string) int {
	first, _ := explain.SplitOrdinal(a)
	second, _ := explain.SplitOrdinal(b)
	return cmp.Or(cmp.Compare(first, second), len(a)-len(b), cmp.Compare(a, b))
}

package dashboard

import (
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// ringView shows the nodes of a ring.
type ringView struct{ Tables []table }

func ringOf(r *v1alpha1.CassandraRollout) *ringView {
	view := &ringView{}
	for i := range r.Spec.Datacenters {
		name := r.Spec.Datacenters[i].Name
		view.Tables = append(view.Tables, table{Title: "Datacenter: " + name, Header: explain.NodeHeader(), Rows: explain.Nodes(r, name)})
	}
	return view
}

package decide

import (
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// warnScaled warns about added nodes that start with the template of an unfinished release. A partition that
// kept it from them would also give the old template to an updated node that loses its pod.
func (d *decider) warnScaled() {
	if len(d.old.Nodes) == 0 || len(d.nodes) <= len(d.old.Nodes) || len(d.problems) > 0 {
		return
	}
	var added []string
	for i := range d.nodes {
		n := &d.nodes[i]
		k := d.statusOf(n.set)
		if hasNewTemplate(k) && n.set.next(n.ordinal) == k.Revision && (k.HasFailed() || d.owesGates(n.set.Datacenter)) &&
			!slices.ContainsFunc(d.old.Nodes, func(known v1alpha1.CassandraNodeStatus) bool {
				return known.Name == n.name && known.Datacenter == n.set.Datacenter
			}) {
			added = append(added, n.title())
		}
	}
	if len(added) > 0 {
		d.event(EventWarning, "ScaledDuringRelease", "Wait", fmt.Sprintf(
			"Scaling gives %s the template of release %d, which has not passed its gates", words.List(added, 5), d.edit().Release.Number))
	}
}

package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// An updated node can lose its data long after it has rejoined, for example at its second start. A compaction looks
// the same, so a person decides.

const (
	lossCondition = "If no data is missing"
	lossRemedy    = "Check the data directories, volumes and init containers, and whether a compaction or cleanup has freed that much."
)

// setLoad records the load that n must keep.
func (d *decider) setLoad(n *node, load int64) {
	u := d.updateOfNode(n)
	u.Load = load
	d.setUpdateOfNode(n, u)
}

// forgetBaseline lets the current datacenter take a new baseline, unless others still wait for one of its earlier
// changes. What that has lost would otherwise be forgotten.
func (d *decider) forgetBaseline() {
	dc := d.editDatacenter(d.st.Datacenter)
	if !slices.ContainsFunc(dc.FirstFields, func(f v1alpha1.FirstField) bool { return d.in.Now.Sub(f.Time.Time) <= maxPushDelay }) {
		dc.BaselineLoads = nil
	}
}

// ensureBaseline records the loads of all datacenters as the baseline of one, unless it has one.
func (d *decider) ensureBaseline(datacenter string) {
	dc := d.editDatacenter(datacenter)
	if baselineOf(dc, datacenter) > 0 {
		return
	}

	dc.BaselineLoads = nil
	for _, other := range d.datacenters() {
		dc.BaselineLoads = append(dc.BaselineLoads, v1alpha1.DatacenterLoad{Name: other.Name, Load: d.in.Ring.Load(other.Name)})
	}
}

// baselineOf returns the load of a datacenter in the baseline of dc, or 0.
func baselineOf(dc *v1alpha1.CassandraDatacenterStatus, datacenter string) int64 {
	found := firstOf(dc.BaselineLoads, func(l *v1alpha1.DatacenterLoad) bool { return l.Name == datacenter })
	return cmp.Or(found, &v1alpha1.DatacenterLoad{}).Load
}

// hasChange reports whether n is known to run the change of the release.
func (d *decider) hasChange(n *node) bool { return d.isWatched(n) && d.isUpdated(n) }

// awaitLoads reports whether an updated node has yet to report its load after a start, and if so waits.
func (d *decider) awaitLoads() bool {
	n := firstOf(d.nodes, func(n *node) bool {
		f := d.fact(n)
		return f.IsUp() && f.Load == 0 && d.updateOfNode(n).Load > 0 && d.hasChange(n)
	})
	if n == nil {
		return false
	}

	d.awaitRing(&ring.Obstacle{Kind: ring.LoadUnknown, Node: n.pods()[0], Short: n.title() + " to report its load"}, "")

	return true
}

// nodeLossFinding returns the finding for an updated node of dc that has lost most of its data, or nil.
func (d *decider) nodeLossFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	for _, u := range dc.UpdatedNodes {
		if !d.in.Ring.HasLostData(dc.Name, u.Pod, u.Load) {
			continue
		}

		n := d.find(dc.Name, u.Pod)
		if n == nil || d.restartOf(n) != nil || !d.hasChange(n) {
			continue
		}

		return &finding{
			Finding:    v1alpha1.Finding{Type: v1alpha1.FindingDataLoss, Subject: fmt.Sprint(dc.Name, "/", u.Pod, "/", u.Load)},
			datacenter: dc.Name, condition: lossCondition,
			wait: wait{
				short: "a decision about the data of " + n.title(), pods: n.pods(),
				summary: "Node " + n.title() + " has lost most of its data", remedy: lossRemedy,
				detail: fmt.Sprintf("Its load has fallen from %s to %s, so reads from it may miss rows.", words.Bytes(u.Load), words.Bytes(d.fact(n).Load)),
			},
		}
	}

	return nil
}

// datacenterLossFinding returns the finding that keeps the change from further nodes of the current datacenter because dc has
// shrunk with it, or nil.
func (d *decider) datacenterLossFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	here, before := d.st.Datacenter, baselineOf(dc, dc.Name)
	if dc.Name == here || !d.in.Ring.HasShrunk(dc.Name, before, here, baselineOf(dc, here)) {
		return nil
	}
	if !d.in.Ring.IsAccountedFor() {
		return nil // The data of a node that was scaled away is still in the ring.
	}
	if d.countNodes(dc.Name, d.hasChange) == 0 {
		return nil
	}

	return &finding{
		Finding:    v1alpha1.Finding{Type: v1alpha1.FindingDataLoss, Subject: fmt.Sprint(dc.Name, "/", before)},
		datacenter: dc.Name, condition: lossCondition,
		wait: wait{
			short: "a decision about the data of " + dc.Name, summary: "Datacenter " + dc.Name + " has less data than before its update",
			detail: fmt.Sprintf("Its load has fallen from %s to %s, and that of %s has not fallen with it.",
				words.Bytes(before), words.Bytes(d.in.Ring.Load(dc.Name)), here),
			remedy: lossRemedy,
		},
	}
}

// acceptLoss makes the present loads of a datacenter the ones that it must keep.
func (d *decider) acceptLoss(datacenter string) {
	dc := d.editDatacenter(datacenter)
	dc.UpdatedNodes = slices.Clone(dc.UpdatedNodes)
	for i := range dc.UpdatedNodes {
		if f := d.in.Ring.Find(datacenter, dc.UpdatedNodes[i].Pod); f.IsUp() && f.Load > 0 {
			dc.UpdatedNodes[i].Load = f.Load
		}
	}

	dc.BaselineLoads = nil
	d.ensureBaseline(datacenter)
}

package decide

import (
	"cmp"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// The load of a node stays in the status until the node has shown its data or a user has accepted the loss: first in
// its restart, and after that in status.expectedLoads.

func (d *decider) whyLacksData(r *v1alpha1.RestartingNode) *ring.Obstacle {
	return d.in.Ring.WhyLacksData(r.Datacenter, r.Pod, r.Load)
}

// hasShownData reports whether a node is up with about its expected load.
func (d *decider) hasShownData(e v1alpha1.ExpectedLoad) bool {
	return d.in.Ring.Find(e.Pod.Datacenter, e.Pod.Name).IsUp() && d.in.Ring.WhyLacksData(e.Pod.Datacenter, e.Pod.Name, e.Load) == nil
}

// keepLoad records the load of a restart that ends, unless its node has shown its data.
func (d *decider) keepLoad(r *v1alpha1.RestartingNode) {
	if e := (v1alpha1.ExpectedLoad{Pod: v1alpha1.PodReference{Datacenter: r.Datacenter, Name: r.Pod}, Load: r.Load}); e.Load > 0 && !d.hasShownData(e) {
		d.edit().ExpectedLoads = append(slices.Clip(d.st.ExpectedLoads), e)
	}
}

// takeLoad removes the expected load of n from the status, and returns it or 0.
func (d *decider) takeLoad(n *node) int64 {
	all := d.st.ExpectedLoads
	at := slices.IndexFunc(all, func(e v1alpha1.ExpectedLoad) bool { return e.Pod == n.pods()[0] })
	if at < 0 {
		return 0
	}
	d.edit().ExpectedLoads = slices.Delete(slices.Clone(all), at, at+1)
	return all[at].Load
}

// trackLoads forgets the expected loads of nodes that have their data, or were removed.
func (d *decider) trackLoads() {
	isSettled := func(e v1alpha1.ExpectedLoad) bool {
		isRemoved := d.find(e.Pod.Datacenter, e.Pod.Name) == nil && len(d.problems) == 0 && d.in.Ring.IsAccountedFor()
		return isRemoved || d.hasShownData(e)
	}
	if slices.ContainsFunc(d.st.ExpectedLoads, isSettled) {
		d.edit().ExpectedLoads = slices.DeleteFunc(slices.Clone(d.st.ExpectedLoads), isSettled)
	}
}

// awaitData reports whether a node is up without its expected load, and if so makes it the restarting node again,
// which blocks all others. A rollback gives no node a new template, and need not wait.
func (d *decider) awaitData() bool {
	for _, e := range d.st.ExpectedLoads {
		n, lack := d.find(e.Pod.Datacenter, e.Pod.Name), d.in.Ring.WhyLacksData(e.Pod.Datacenter, e.Pod.Name, e.Load)
		if n == nil || n.pod == nil || lack == nil || d.stage() == v1alpha1.StageRollingBack {
			continue
		}
		purpose := v1alpha1.RestartRequest
		if k := d.statusOf(n.set); k != nil && n.pod.Revision != cmp.Or(k.From, k.Revision) {
			purpose = v1alpha1.RestartUpdate
		}
		d.setRestarting([]v1alpha1.RestartingNode{d.newRestart(n, purpose, n.pod.Revision, *gate.Second(d.in.Now))})
		d.awaitReturn(n, d.st.Restarting, lack)
		return true
	}
	return false
}

package decide

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// node is a pod that a StatefulSet should have.
type node struct {
	set     *Set
	ordinal int32
	// name is the pod's name. pod is nil if the pod does not exist.
	name string
	pod  *Pod
}

// nodesOf lists the nodes in the order in which they restart.
func nodesOf(in *Input) []node {
	count := 0
	for i := range in.Sets {
		count += int(in.Sets[i].Replicas)
	}
	nodes := make([]node, 0, count)
	for i := range in.Sets {
		s := &in.Sets[i]
		for o := s.First + s.Replicas - 1; o >= s.First; o-- {
			n := node{set: s, ordinal: o, pod: s.pod(o)}
			if n.pod != nil {
				n.name = n.pod.Name
			} else {
				n.name = s.Name + "-" + strconv.Itoa(int(o))
			}
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// pod returns the pod with the given ordinal, or nil.
func (s *Set) pod(ordinal int32) *Pod {
	return firstOf(s.Pods, func(p *Pod) bool { return p.Ordinal == ordinal })
}

// next returns the revision that a pod would get if it were created now.
func (s *Set) next(ordinal int32) string {
	if ordinal < s.First+s.Partition {
		return s.CurrentRevision
	}
	return s.newest()
}

// oldRevision returns the revision that s is updating from, or "".
func (s *Set) oldRevision() string {
	if s.CurrentRevision != s.UpdateRevision {
		return s.CurrentRevision
	}
	// A StatefulSet that was recreated over its pods has only the newest revision in its status.
	if at := slices.IndexFunc(s.Pods, func(p Pod) bool { return p.Revision != s.UpdateRevision }); at >= 0 {
		return s.Pods[at].Revision
	}
	return ""
}

// isComplete reports whether every pod is ready and has the newest template. In that state the
// StatefulSet controller keeps resetting currentRevision to updateRevision.
func (s *Set) isComplete() bool {
	for o := s.First; o < s.First+s.Replicas; o++ {
		if p := s.pod(o); p == nil || !p.Ready || p.Terminating || p.Revision != s.newest() {
			return false
		}
	}
	return true
}

func (n *node) title() string { return n.name + " (" + n.set.Datacenter + ")" }

// isNew reports whether the node is known to have the newest template.
func (n *node) isNew() bool {
	return n.pod != nil && n.set.Observed && n.pod.Revision == n.set.UpdateRevision
}

// hasStarted reports whether the node's pod is ready with the revision that r is for, and needs no further restart.
func (n *node) hasStarted(r *v1alpha1.RestartingNode) bool {
	return n.pod.Ready && n.pod.Revision == r.Revision && (r.Purpose != v1alpha1.RestartRequest || r.Attempt > 1)
}

// isGone reports whether the pod that r names is terminating or deleted.
func (n *node) isGone(r *v1alpha1.RestartingNode) bool {
	return n.pod == nil || n.pod.UID != r.PodUID || n.pod.Terminating
}

// sidecarWait exceeds the kubelet's longest restart backoff.
const sidecarWait = 6 * time.Minute

// cannotStart reports whether the pod of n needs help to become ready. Sidecars may fail while Cassandra replays
// its commit log, so if Cassandra is running, their failures count only after it has answered for sidecarWait.
func (d *decider) cannotStart(n *node) bool {
	if d.keepsFailing(n) {
		return true
	}
	if n.pod == nil || n.pod.CannotStart == "" {
		return false
	}
	f := d.fact(n)
	return !n.pod.Running || f != nil && f.UID == n.pod.UID && f.IsServingUnready() && d.in.Now.Sub(f.Since) >= sidecarWait
}

// fact returns the polled state of n, or nil.
func (d *decider) fact(n *node) *ring.Fact { return d.in.Ring.Find(n.set.Datacenter, n.name) }

// find returns the node with the given pod name, or nil.
func (d *decider) find(datacenter, pod string) *node {
	return firstOf(d.nodes, func(n *node) bool { return n.set.Datacenter == datacenter && n.name == pod })
}

// firstOf returns a pointer to the first item of list that matches, or nil.
func firstOf[T any](list []T, matches func(*T) bool) *T {
	for i := range list {
		if matches(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// statusOf returns the status entry for s, or nil. Call edit first to get an entry that may be modified.
func (d *decider) statusOf(s *Set) *v1alpha1.StatefulSetStatus {
	return d.st.StatefulSet(s.Datacenter, s.Name)
}

// hasNewTemplate reports whether a StatefulSet has another template than before the release. k may be nil.
func hasNewTemplate(k *v1alpha1.StatefulSetStatus) bool {
	return k != nil && k.From != "" && k.From != k.Revision
}

// allowed returns the lowest partition that s may have.
func (d *decider) allowed(s *Set) int32 {
	if k := d.statusOf(s); k != nil && k.Partition != nil {
		return *k.Partition
	}
	return Held
}

// isOld reports whether a node waits for the newest template of its set, which has not failed.
func (d *decider) isOld(n *node) bool {
	k := d.statusOf(n.set)
	return n.pod != nil && n.set.Observed && !n.isNew() && k != nil && k.Revision == n.set.UpdateRevision && k.FailedRevision != k.Revision
}

// count returns the number of total, new and old nodes in a datacenter. It excludes nodes that stay old
// because the new template has failed.
func (d *decider) count(datacenter string) (all, updated, old int) {
	for i := range d.nodes {
		n := &d.nodes[i]
		if n.set.Datacenter != datacenter {
			continue
		}
		switch {
		case n.isNew():
			updated++
		case d.isOld(n):
			old++
		case d.statusOf(n.set).HasFailed():
			continue
		}
		all++
	}
	return all, updated, old
}

func (d *decider) datacenters() []v1alpha1.CassandraDatacenter { return d.in.Rollout.Spec.Datacenters }

// chooseDatacenter returns the datacenter to update next, or "". It prefers one with a recoverable node,
// then one that a Freeze does not stop, then one that is partly updated, then the first with old nodes or gates left.
func (d *decider) chooseDatacenter() string {
	if n := d.recoverable(); n != nil {
		return n.set.Datacenter
	}
	if datacenter := d.unfrozenDatacenter(); datacenter != "" {
		return datacenter
	}
	first := ""
	for _, dc := range d.datacenters() {
		switch _, _, old := d.count(dc.Name); {
		case old == 0 && !d.owesGates(dc.Name):
		case first != "" && d.isRevert(first) && !d.isRevert(dc.Name): // A change that is being reverted must not spread meanwhile.
		case old > 0 && d.hasUpdatedNode(dc.Name):
			return dc.Name
		case first == "":
			first = dc.Name
		}
	}
	if test := d.firstToHave(first); test != "" && d.countNodes(test, d.isOld) > 0 {
		return test // It may be waiting for its fix.
	}
	return first
}

// hasUpdatedNode reports whether a node of a datacenter has the newest template of a StatefulSet that has changed.
// A revert counts only while a node has yet to return, or it would let the other racks go ahead of their turn.
func (d *decider) hasUpdatedNode(datacenter string) bool {
	hasRevert := d.countNodes(datacenter, func(n *node) bool { return d.isOld(n) && !hasNewTemplate(d.statusOf(n.set)) }) > 0
	return slices.ContainsFunc(d.nodes, func(n node) bool {
		k := d.statusOf(n.set)
		return n.set.Datacenter == datacenter && n.isNew() && k != nil && k.From != "" && (hasRevert || hasNewTemplate(k))
	})
}

// revision returns a hash of a datacenter's name and newest templates.
func (d *decider) revision(datacenter string) string {
	data := []byte(datacenter)
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Datacenter == datacenter {
			if k := d.statusOf(s); k != nil {
				data = append(data, "/"+k.Revision...)
			}
		}
	}
	return hashOf(data)
}

// observe records new templates. A new template revokes the partition that was allowed for the previous one.
func (d *decider) observe() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if !s.Observed || s.UpdateRevision == "" {
			continue
		}
		d.rename(s)
		k := d.statusOf(s)
		if k == nil && d.isForeign(s) {
			continue // Its memory counts only once the other CassandraRollout has let go of it.
		}
		if k != nil && s.Replicas == 0 && s.UpdateRevision != cmp.Or(k.From, k.Revision) {
			// The StatefulSet controller forgets the old template once the last pod is gone.
			d.markScaledToZero(s)
			continue
		}
		if k != nil && k.Revision == s.UpdateRevision {
			if k.MajorVersion != s.Major && k.From != "" { // An older controller did not record it.
				d.editSet(s).MajorVersion = s.Major
			}
			continue
		}
		r := &d.permit().Release
		k = d.editSet(s)
		d.trackWithdrawal(s, k)
		d.trackWithdrawnFields(s, k)
		d.trackContainers(s)
		k.From = cmp.Or(k.From, k.Revision, s.oldRevision())
		if k.From != "" { // An added rack changes no template.
			r.UpdateStarted, r.ExpeditedBy = false, ""
		}
		for j := range d.st.Ill {
			if entry := &d.st.Ill[j]; entry.Datacenter == s.Datacenter && entry.TriedRevision == s.UpdateRevision {
				entry.TriedRevision = ""
			}
		}
		d.keepFailed(s, k)
		k.Revision, k.ChangedAt, k.Partition, k.MajorVersion = s.UpdateRevision, gate.Second(d.in.Now), nil, s.Major
		k.Change, k.ChangedFields, k.EditedConfig = s.Diff, s.ChangedFields, s.EditedConfig
	}
}

// trackContainers adds the changed containers of s to those of the other new templates in its datacenter.
func (d *decider) trackContainers(s *Set) {
	dc := d.editDatacenter(s.Datacenter)
	if d.isReverting(dc.Name) {
		dc.ChangedContainers = nil
	}
	dc.ChangedContainers = gate.AddNames(dc.ChangedContainers, s.ChangedContainers...)
}

// rename moves the status entry for s if its datacenter was renamed. Otherwise a failed template would
// count as new.
func (d *decider) rename(s *Set) {
	if d.statusOf(s) != nil {
		return
	}
	for i := range d.st.Datacenters {
		spec, name := &d.in.Rollout.Spec, d.st.Datacenters[i].Name
		if spec.Datacenter(name) != nil && spec.ClusterOf(name) != spec.ClusterOf(s.Datacenter) {
			continue // This entry is for a StatefulSet in another cluster.
		}
		at := slices.IndexFunc(d.st.Datacenters[i].StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return k.Name == s.Name })
		if at < 0 {
			continue
		}
		before := d.edit().Datacenters[i]
		*d.editSet(s) = before.StatefulSets[at]
		dc := d.statusOfDatacenter(s.Datacenter)
		moved := before
		moved.Name, moved.StatefulSets, moved.GatesPending = dc.Name, dc.StatefulSets, dc.GatesPending || before.GatesPending
		*dc = moved
		d.st.Datacenters[i].StatefulSets = slices.Delete(before.StatefulSets, at, at+1)
		if len(before.StatefulSets) == 1 {
			d.st.Datacenters = slices.Delete(d.st.Datacenters, i, i+1)
		}
		if d.st.Datacenter == before.Name {
			d.st.Datacenter = s.Datacenter
		}
		return
	}
}

// editSet returns the modifiable status entry for s, creating it if necessary.
func (d *decider) editSet(s *Set) *v1alpha1.StatefulSetStatus {
	st := d.edit()
	if k := d.statusOf(s); k != nil {
		return k
	}
	if d.statusOfDatacenter(s.Datacenter) == nil {
		st.Datacenters = append(st.Datacenters, v1alpha1.CassandraDatacenterStatus{Name: s.Datacenter})
	}
	dc := d.statusOfDatacenter(s.Datacenter)
	dc.StatefulSets = append(dc.StatefulSets, v1alpha1.StatefulSetStatus{Name: s.Name})
	return &dc.StatefulSets[len(dc.StatefulSets)-1]
}

// changedAt returns the time of the last template change in a datacenter, or in the whole ring if
// datacenter is "".
func (d *decider) changedAt(datacenter string) time.Time {
	var last time.Time
	for i := range d.st.Datacenters {
		dc := &d.st.Datacenters[i]
		if datacenter != "" && dc.Name != datacenter {
			continue
		}
		for j := range dc.StatefulSets {
			if at := dc.StatefulSets[j].ChangedAt; at != nil && at.After(last) {
				last = at.Time
			}
		}
	}
	return last
}

package decide

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// node is one pod that a StatefulSet ought to have.
type node struct {
	set     *Set
	ordinal int32
	// name of its pod, which is nil while there is none.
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

// pod with an ordinal, nil if there is none.
func (s *Set) pod(ordinal int32) *Pod {
	for i := range s.Pods {
		if s.Pods[i].Ordinal == ordinal {
			return &s.Pods[i]
		}
	}
	return nil
}

// next is the revision that a pod would get which is created now.
func (s *Set) next(ordinal int32) string {
	if ordinal < s.First+s.Partition {
		return s.CurrentRevision
	}
	return s.UpdateRevision
}

// oldRevision is the template that a set is leaving, empty if there is none.
func (s *Set) oldRevision() string {
	if s.CurrentRevision != s.UpdateRevision {
		return s.CurrentRevision
	}
	// The controller of a set that was made anew over its pods knows only the newest template.
	if at := slices.IndexFunc(s.Pods, func(p Pod) bool { return p.Revision != s.UpdateRevision }); at >= 0 {
		return s.Pods[at].Revision
	}
	return ""
}

// isComplete reports whether every pod is ready and has the newest template. The controller
// then forgets the old one, and keeps to that.
func (s *Set) isComplete() bool {
	for o := s.First; o < s.First+s.Replicas; o++ {
		if p := s.pod(o); p == nil || !p.Ready || p.Terminating || p.Revision != s.UpdateRevision {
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

// isGone reports whether the pod of the node with a UID is on its way down, or was.
func (n *node) isGone(r *v1alpha1.RestartingNode) bool {
	return n.pod == nil || n.pod.UID != r.PodUID || n.pod.Terminating
}

// sidecarWait is longer than the kubelet ever waits before it starts a container again.
const sidecarWait = 6 * time.Minute

// cannotStart reports whether the pod of a node will not get ready without help. A Cassandra that runs
// may be replaying its commit log, and its sidecars may fail only because it is not up yet. So they
// count only once it has been answering for a while.
func (d *decider) cannotStart(n *node) bool {
	if n.pod == nil || n.pod.CannotStart == "" {
		return false
	}
	f := d.fact(n)
	return !n.pod.Running || f != nil && f.UID == n.pod.UID && f.IsServingUnready() && d.in.Now.Sub(f.Since) >= sidecarWait
}

// fact is what is known of the node, nil for nothing.
func (d *decider) fact(n *node) *ring.Fact { return d.in.Ring.Find(n.set.Datacenter, n.name) }

// find gives a node by its pod, nil if no set ought to have it.
func (d *decider) find(datacenter, pod string) *node {
	for i := range d.nodes {
		if n := &d.nodes[i]; n.set.Datacenter == datacenter && n.name == pod {
			return n
		}
	}
	return nil
}

// known is what was recorded of a set, nil for nothing. It may be changed after edit alone.
func (d *decider) known(s *Set) *v1alpha1.StatefulSetStatus {
	return d.st.StatefulSet(s.Datacenter, s.Name)
}

// allowed is the lowest partition that a set may have.
func (d *decider) allowed(s *Set) int32 {
	if k := d.known(s); k != nil && k.Partition != nil {
		return *k.Partition
	}
	return Held
}

// isOld reports whether a node waits for the newest template of its set, which has not failed.
func (d *decider) isOld(n *node) bool {
	k := d.known(n.set)
	return n.pod != nil && n.set.Observed && !n.isNew() && k != nil && k.Revision == n.set.UpdateRevision && k.FailedRevision != k.Revision
}

// count gives the nodes of a datacenter: all of them, those that are new, and those that wait
// for a template. Those that stay old, since their template has failed, do not count.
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
		case d.known(n.set).HasFailed():
			continue
		}
		all++
	}
	return all, updated, old
}

// datacenters in the order of the spec.
func (d *decider) datacenters() []v1alpha1.CassandraDatacenter { return d.in.Rollout.Spec.Datacenters }

// choose finds the datacenter in which the release goes on: one with a node that a new template
// may cure, else one that has both new and old nodes, else the first that has old ones. It is
// empty if none has.
func (d *decider) choose() string {
	if n := d.curable(); n != nil {
		return n.set.Datacenter
	}
	first := ""
	for _, dc := range d.datacenters() {
		switch _, updated, old := d.count(dc.Name); {
		case old == 0:
		case updated > 0:
			return dc.Name
		case first == "":
			first = dc.Name
		}
	}
	return first
}

// revision stands for a datacenter and the newest templates of its sets.
func (d *decider) revision(datacenter string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(datacenter))
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Datacenter == datacenter {
			if k := d.known(s); k != nil {
				_, _ = h.Write([]byte("/" + k.Revision))
			}
		}
	}
	return strconv.FormatUint(h.Sum64(), 36)
}

// observe takes note of new templates. A template that changes withdraws what was allowed with
// the one before.
func (d *decider) observe() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if !s.Observed || s.UpdateRevision == "" {
			continue
		}
		d.rename(s)
		k := d.known(s)
		if k != nil && s.Replicas == 0 && s.UpdateRevision != cmp.Or(k.From, k.Revision) {
			// Its controller forgets the old template with the last pod.
			d.missStopped(setName{s.Datacenter, s.Name})
			continue
		}
		if k != nil && k.Revision == s.UpdateRevision {
			continue
		}
		d.permit()
		k = d.remember(s)
		k.From = cmp.Or(k.From, k.Revision, s.oldRevision())
		for j := range d.st.Ill {
			if ill := &d.st.Ill[j]; ill.Datacenter == s.Datacenter && ill.TriedRevision == s.UpdateRevision {
				ill.TriedRevision = ""
			}
		}
		k.Revision, k.ChangedAt, k.Partition = s.UpdateRevision, gate.Second(d.in.Now), nil
	}
}

// rename moves what was recorded of a set to the name that its datacenter has now. Else a template
// that has failed would count as a new one after somebody has corrected the name.
func (d *decider) rename(s *Set) {
	if d.known(s) != nil {
		return
	}
	for i := range d.st.Datacenters {
		spec, name := &d.in.Rollout.Spec, d.st.Datacenters[i].Name
		if spec.Datacenter(name) != nil && spec.ClusterOf(name) != spec.ClusterOf(s.Datacenter) {
			continue // A set of that name in another cluster is another set.
		}
		at := slices.IndexFunc(d.st.Datacenters[i].StatefulSets, func(k v1alpha1.StatefulSetStatus) bool { return k.Name == s.Name })
		if at < 0 {
			continue
		}
		before := d.edit().Datacenters[i]
		*d.remember(s) = before.StatefulSets[at]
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

// remember gives the record of a set, which is made if there is none.
func (d *decider) remember(s *Set) *v1alpha1.StatefulSetStatus {
	st := d.edit()
	if k := d.known(s); k != nil {
		return k
	}
	at := slices.IndexFunc(st.Datacenters, func(dc v1alpha1.CassandraDatacenterStatus) bool { return dc.Name == s.Datacenter })
	if at < 0 {
		at = len(st.Datacenters)
		st.Datacenters = append(st.Datacenters, v1alpha1.CassandraDatacenterStatus{Name: s.Datacenter})
	}
	dc := &st.Datacenters[at]
	dc.StatefulSets = append(dc.StatefulSets, v1alpha1.StatefulSetStatus{Name: s.Name})
	return &dc.StatefulSets[len(dc.StatefulSets)-1]
}

// changedAt is when a template of a datacenter has changed last, or of any if that is empty.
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

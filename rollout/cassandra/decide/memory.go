package decide

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Memory is what Weir knows about a datacenter. The reconciler keeps a copy on a StatefulSet, so that renaming or
// recreating a CassandraRollout forgets no failure, crash or loss of data.
type Memory struct {
	Datacenter     v1alpha1.CassandraDatacenterStatus `json:"datacenter"`
	FailedRollback *v1alpha1.FailedRollback           `json:"failedRollback,omitempty"`
	// Formats and MajorVersion are those of status.release. They decide whether a node can go back.
	Formats      []string `json:"formats,omitempty"`
	MajorVersion int32    `json:"majorVersion,omitempty"`
	// Jobs are those of the datacenter's nodes. Finishing is that of status.release.
	Jobs      []v1alpha1.NodeJobStatus `json:"jobs,omitempty"`
	Finishing bool                     `json:"finishing,omitempty"`
}

// Memories returns the memory of each datacenter in a status.
func Memories(st *v1alpha1.CassandraRolloutStatus) []Memory {
	all := make([]Memory, len(st.Datacenters))
	for i := range st.Datacenters {
		all[i] = Memory{Datacenter: st.Datacenters[i], FailedRollback: st.FailedRollback, Formats: st.Release.Formats, MajorVersion: st.Release.MajorVersion}
		all[i].Finishing = st.Release.Finishing
		for _, job := range st.Jobs {
			if job.Pod.Datacenter == st.Datacenters[i].Name {
				all[i].Jobs = append(all[i].Jobs, job)
			}
		}
	}

	return all
}

// isForeign reports whether the label of s names another owner.
func (d *decider) isForeign(s *Set) bool { return s.Label != "" && s.Label != d.in.Rollout.Name }

// adoptMemories copies what an earlier CassandraRollout knew into the status.
func (d *decider) adoptMemories() {
	for i := range d.in.Memories {
		m := &d.in.Memories[i]
		if d.statusOfDatacenter(m.Datacenter.Name) != nil || !d.isCurrent(m) {
			continue
		}

		dc := *m.Datacenter.DeepCopy()
		for j := range dc.StatefulSets {
			k := &dc.StatefulSets[j]
			if !isPartitionDone(d.set(setName{dc.Name, k.Name}), k) {
				k.Partition = nil
			}
		}

		st := d.permit()
		st.Datacenters = append(st.Datacenters, dc)
		if st.FailedRollback == nil {
			st.FailedRollback = m.FailedRollback
		}
		if st.Release.MajorVersion == 0 {
			st.Release.Formats, st.Release.MajorVersion = m.Formats, m.MajorVersion
		}
		d.adoptJobs(m)
	}
}

// adoptJobs takes over the Jobs of m. If they are the last ones of a release, that goes on.
func (d *decider) adoptJobs(m *Memory) {
	st := d.edit()
	st.Jobs = slices.Concat(st.Jobs, m.Jobs)
	if !m.Finishing || len(m.Jobs) == 0 || d.stage() != v1alpha1.StageIdle {
		return
	}

	r := &st.Release
	r.Number++
	r.Stage, r.StartTime, r.Finishing = v1alpha1.StageProgressing, gate.Second(d.in.Now), true
	d.enter(m.Datacenter.Name)
}

// isCurrent reports whether m describes the StatefulSets as they are. They may have been updated without Weir since.
func (d *decider) isCurrent(m *Memory) bool {
	isOwn := false
	for _, k := range m.Datacenter.StatefulSets {
		s := d.set(setName{m.Datacenter.Name, k.Name})
		if s == nil {
			continue
		}

		if s.UpdateRevision != k.Revision && !s.runs(k.Revision) && !s.runs(k.From) {
			return false
		}
		isOwn = isOwn || !d.isForeign(s)
	}

	return isOwn
}

// isPartitionDone reports whether s still has the partition of k, and that covers only updated pods. It then restarts
// no node, and keeps an evicted one from being downgraded. s may be nil.
func isPartitionDone(s *Set, k *v1alpha1.StatefulSetStatus) bool {
	if s == nil || k.Partition == nil || s.Partition != *k.Partition || s.UpdateRevision != k.Revision {
		return false
	}

	return !slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Ordinal >= s.First+s.Partition && p.Revision != k.Revision })
}

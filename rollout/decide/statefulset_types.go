package decide

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// StatefulSet is what a decision needs to know about a StatefulSet besides [Target]. It is always read live.
//
// A revision is the name of a ControllerRevision, as in the label controller-revision-hash. Target.Revision
// is status.updateRevision. Until the generation is observed, it is the revision that has the template, or
// else [PendingRevision]. Target.MaxUnavailable is at least 1. Target.PausedBy is PausedByRollback if the
// annotation weir.dev/rolled-back names Target.Revision. The other fields about the pause are unused.
//
// Input.Sets has an entry for each ControllerRevision that a pod, the StatefulSet or the Rollout names, with
// that name as Name, Revision and Hash. It needs only Core and the fields from Crash on, because the core
// counts the pods. Stalled is when a pod of the revision last became available, or when its oldest
// unavailable pod was created, whichever is later.
type StatefulSet struct {
	Partition int32
	// CurrentRevision is status.currentRevision, from which pods below the partition are created.
	CurrentRevision string
	// PinnedRevision and PinnedFrom are Revision and Partition of the last EffectSetRevision with Raise.
	// Lowering the partition clears them.
	PinnedRevision string
	PinnedFrom     int32
	// StablePruned is true if only Weir's copy of the stable ControllerRevision is left. Input.Sets has it.
	StablePruned bool
	// Counted and CountedUpdated are status.replicas and status.updatedReplicas.
	Counted, CountedUpdated int32
	// CountedReady is status.readyReplicas.
	CountedReady int32
	// Token is the fencing token, or 0.
	Token int64
	// Pods has an entry for each of spec.replicas, by ordinal. A missing pod has only its name.
	Pods []Pod
	// Condemned are the pods that a scale-down has yet to remove, by ordinal. Input.Sets ignores them.
	Condemned []Pod
}

// PendingRevision stands for a template that has no ControllerRevision yet. No pod has it.
const PendingRevision = "pending"

// RolledBackRevision is the revision of a pod after [EffectRelabelPod]. No ControllerRevision has that name,
// so any later update replaces the pod, with or without Weir.
const RolledBackRevision = "rolled-back"

// Pod is one pod of a StatefulSet.
type Pod struct {
	Name     string
	UID      types.UID
	Revision string
	// Created and Deleted are the creationTimestamp and the deletionTimestamp, if any.
	Created, Deleted time.Time
	// Started is when the pod last started a container.
	Started time.Time
	// AvailableAt is when a ready pod became available, or will.
	AvailableAt time.Time
	// Ready and Available are false for a terminating pod.
	Ready, Available, Terminating bool
	// Token is the fencing token, or 0.
	Token int64
}

// The effects on StatefulSets. EffectLabel and EffectUnlabel also write weir.dev/owner-kind, and
// EffectRevertTemplate also sets the partition to 0. A change of the partition or of the current revision
// with Raise first keeps a copy of the stable ControllerRevision.
const (
	// EffectSetPartition sets the partition to Partition, unless TokenOnly is set, and writes the token.
	// It sets weir.dev/rolled-back to Revision if [IsRolledBack], and removes it if Revision is being released.
	// Requires, if it lowers the partition: the generation is observed, the template is Revision, and spec.replicas is Size.
	EffectSetPartition EffectKind = "SetPartition"
	// EffectSetRevision sets status.currentRevision to Revision, and marks the generation as not observed.
	// Once it is observed again, the StatefulSet controller has either seen the revision or overwritten it.
	// With Raise, it first records that the revision is meant for the pods from the index Partition up.
	// Requires: the StatefulSet has that ControllerRevision. The partition is v1alpha1.HeldPartition, or it is 0
	// and the template is Revision.
	EffectSetRevision EffectKind = "SetRevision"
	// EffectRestoreRevision creates the stable ControllerRevision from its copy, if it was pruned.
	EffectRestoreRevision EffectKind = "RestoreRevision"
	// EffectRelabelPod gives the pod Name the revision RolledBackRevision, and writes its token.
	// Requires: it has UID.
	EffectRelabelPod EffectKind = "RelabelPod"
	// EffectFencePod writes only the token of the pod Name. Requires: it has UID.
	EffectFencePod EffectKind = "FencePod"
	// EffectDeletePod deletes the pod Name. Requires: it has UID; the generation is observed; the pod is
	// not ready, or all other pods are available; it would return with Revision, unless that is empty.
	EffectDeletePod EffectKind = "DeletePod"
)

// exists reports whether the pod is there and not terminating.
func (p *Pod) exists() bool { return p.UID != "" && !p.Terminating }

// is reports whether the pod exists with a revision.
func (p *Pod) is(revision string) bool { return p.exists() && p.Revision == revision }

// isOther reports whether the pod exists with a different revision.
func (p *Pod) isOther(revision string) bool { return p.exists() && p.Revision != revision }

// all yields every pod, including the condemned ones.
func (s *StatefulSet) all(yield func(*Pod) bool) {
	for _, pods := range [...][]Pod{s.Pods, s.Condemned} {
		for i := range pods {
			if !yield(&pods[i]) {
				return
			}
		}
	}
}

func (s *StatefulSet) isEmpty() bool { return len(s.Pods)+len(s.Condemned) == 0 }

func (s *StatefulSet) withRevision(revision string) []*Pod {
	return filter(slices.Collect(s.all), func(p *Pod) bool { return p.is(revision) })
}

// isCounted reports whether the status has the numbers of all pods, and of those with the template's revision.
func (s *StatefulSet) isCounted(revision string) bool {
	pods := filter(slices.Collect(s.all), func(p *Pod) bool { return p.UID != "" })
	return int(s.Counted) == len(pods) && int(s.CountedUpdated) == len(s.withRevision(revision))
}

// pinnedFrom returns the index of the lowest pod for which a revision was pinned, or 0.
func (s *StatefulSet) pinnedFrom(revision string) int32 {
	if revision != s.PinnedRevision {
		return 0
	}
	return s.PinnedFrom
}

// lastCondemned returns the pod that a scale-down removes next, or nil.
func (s *StatefulSet) lastCondemned() *Pod {
	if len(s.Condemned) == 0 {
		return nil
	}
	return &s.Condemned[len(s.Condemned)-1]
}

// first returns the pod with the lowest ordinal that matches, and its index. It returns nil if none does.
func (s *StatefulSet) first(matches func(*Pod) bool) (*Pod, int32) {
	for i := range s.Pods {
		if matches(&s.Pods[i]) {
			return &s.Pods[i], int32(i)
		}
	}
	return nil, int32(len(s.Pods))
}

func (s *StatefulSet) has(matches func(*Pod) bool) bool {
	p, _ := s.first(matches)
	return p != nil
}

func isUnavailable(p *Pod) bool { return !p.Available }

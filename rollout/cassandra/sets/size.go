package sets

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	// maxNodes is the size of the largest ring. The status has no room for more.
	maxNodes = 1000
	// maxSets is how many StatefulSets of a datacenter the status has room for.
	maxSets = 64
	// maxAbsent is how many nodes of a cluster may lack a pod with an address. Weir needs memory for every
	// pair of nodes, even if they do not exist.
	maxAbsent = 300
)

// replicasOf returns the replicas of a StatefulSet. If too many do not exist, as after a typo, it adds a problem
// and returns the number of those that do, so that the StatefulSet stays held.
func (f *Facts) replicasOf(set *appsv1.StatefulSet, pods []corev1.Pod) int32 {
	replicas, present, room := ptr.Deref(set.Spec.Replicas, 1), int32(0), int32(maxAbsent)
	for i := range pods {
		if pods[i].Status.PodIP != "" {
			present++
		}
	}
	for _, m := range f.Members {
		if m.Pod == nil || m.Pod.Status.PodIP == "" {
			room--
		}
	}
	if replicas-present <= max(room, 0) {
		return replicas
	}
	f.problem(v1alpha1.ReasonUnsupported, "StatefulSet %s has spec.replicas %d, but %d pods with an address. At most %d nodes of a cluster may lack one. Correct spec.replicas, or wait for the pods.",
		set.Name, replicas, present, maxAbsent)
	return max(present, 1)
}

// limitMembers refuses a ring that is too large. None of its nodes is polled.
func (f *Facts) limitMembers() {
	if len(f.Members) > maxNodes {
		f.problem(v1alpha1.ReasonUnsupported, "The StatefulSets have %d replicas in all, and Weir supports rings of up to %d nodes. Correct their spec.replicas, or the selectors in spec.datacenters.", len(f.Members), maxNodes)
		f.Members = nil
	}
}

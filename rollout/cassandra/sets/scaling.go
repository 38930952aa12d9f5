package sets

import (
	"cmp"
	"slices"
	"strconv"

	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// maxReplicasAnnotation makes admission refuse more replicas. An added node would get a template that has yet to pass
// its gates, and a partition that prevented that would downgrade an updated node that loses its pod.
const maxReplicasAnnotation = "weir.dev/max-replicas"

// maxReplicas returns the value for that annotation, or "" if nodes may be added. The status must list set.
func maxReplicas(st *v1alpha1.CassandraRolloutStatus, set StatefulSet) string {
	k := st.StatefulSet(set.Datacenter, set.Name)
	replicas := int(ptr.Deref(set.Spec.Replicas, 1))

	// Without pods, any template becomes the current one. Medusa relies on that to restore a backup.
	isUnreleased := set.Status.UpdateRevision != k.From && set.Status.UpdateRevision != k.Revision
	if replicas == 0 && isUnreleased && set.Labels[operatorLabel] == "" {
		return "0"
	}
	if replicas == 0 {
		return ""
	}

	owesGates := slices.ContainsFunc(st.Datacenters, func(dc v1alpha1.CassandraDatacenterStatus) bool {
		return dc.Name == set.Datacenter && dc.GatesPending
	})
	if !owesGates || k.From == "" || k.From == k.Revision {
		return ""
	}
	if k.Partition == nil && set.Status.CurrentRevision != k.Revision {
		return ""
	}

	// The first value stays, so that users can undo a scale-down.
	return cmp.Or(set.Annotations[maxReplicasAnnotation], strconv.Itoa(replicas))
}

package workload

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// PartitionWarning returns a warning if the cluster has no mutating policies and the manifest of r's
// StatefulSet lacks the partition, or "". It cannot tell for tools that do not apply manifests.
func PartitionWarning(r *v1alpha1.Rollout, set metav1.Object) string {
	if !r.Spec.IsStatefulSet() || r.Status.Workload.Hold != v1alpha1.HoldPaused || !lacksPartition(set) {
		return ""
	}
	return fmt.Sprintf("the manifest of StatefulSet %s does not hold its pods, so this cluster refuses a revert or a fix during a release: "+
		"set spec.updateStrategy.rollingUpdate.partition to %d in it", set.GetName(), v1alpha1.HeldPartition)
}

// lacksPartition reports whether a StatefulSet was applied, on the server or by kubectl, without the held partition.
func lacksPartition(set metav1.Object) bool {
	isApplied := func(field string) bool {
		return slices.ContainsFunc(set.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool {
			return m.Operation == metav1.ManagedFieldsOperationApply && m.FieldsV1 != nil && bytes.Contains(m.FieldsV1.GetRawBytes(), []byte(`"f:`+field+`"`))
		})
	}
	if isApplied("selector") { // Only a whole manifest has it.
		return !isApplied("partition")
	}
	var last appsv1.StatefulSet
	if json.Unmarshal([]byte(set.GetAnnotations()[corev1.LastAppliedConfigAnnotation]), &last) != nil {
		return false
	}
	update := last.Spec.UpdateStrategy.RollingUpdate
	return update == nil || ptr.Deref(update.Partition, 0) < v1alpha1.HeldPartition
}

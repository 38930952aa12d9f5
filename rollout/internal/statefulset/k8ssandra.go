package statefulset

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// IsOfK8ssandra reports whether set comes from a K8ssandraCluster. The operator's own labels end at the
// CassandraDatacenter, which Weir may not read, but it mounts this ConfigMap in every pod.
func IsOfK8ssandra(set *appsv1.StatefulSet) bool {
	return slices.ContainsFunc(set.Spec.Template.Spec.Volumes, func(v corev1.Volume) bool {
		return v.Name == "metrics-agent-config" && v.ConfigMap != nil && strings.HasSuffix(v.ConfigMap.Name, "-metrics-agent-config")
	})
}

package objects

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// PodReadiness returns a pod's Ready condition, or the zero value if it has none.
func PodReadiness(pod *corev1.Pod) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c
		}
	}
	return corev1.PodCondition{}
}

// IsPodReady reports whether a pod is ready. A terminating pod can be.
func IsPodReady(pod *corev1.Pod) bool { return PodReadiness(pod).Status == corev1.ConditionTrue }

// Text returns the string at a path of an unstructured object, or "".
func Text(object map[string]any, path ...string) string {
	text, _, _ := unstructured.NestedString(object, path...)
	return text
}

// Children returns the objects in the list at a path of an unstructured object, without copying them. An item
// of another type becomes an empty object, so that the indexes are those of the list.
func Children(object map[string]any, path ...string) []map[string]any {
	field, _, _ := unstructured.NestedFieldNoCopy(object, path...)
	list, _ := field.([]any)
	children := make([]map[string]any, len(list))
	for i, item := range list {
		if children[i], _ = item.(map[string]any); children[i] == nil {
			children[i] = map[string]any{}
		}
	}
	return children
}

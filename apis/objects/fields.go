package objects

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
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

// SplitImage splits an image reference without validating it. The tag and digest may be empty.
func SplitImage(reference string) (repository, tag, digest string) {
	repository, digest, _ = strings.Cut(reference, "@")
	// A colon before the last slash starts the registry's port.
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") {
		repository, tag = repository[:colon], repository[colon+1:]
	}
	return repository, tag, digest
}

package podstatus

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/objects"
)

// IsEnding reports whether a pod is being disrupted or deleted, or is in a terminal phase.
func IsEnding(pod *corev1.Pod) bool {
	return IsDisrupted(pod) || pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// IsDisrupted reports whether the cluster is removing a pod, as in a drain, a preemption or a node loss.
func IsDisrupted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
}

// IsInitializing reports whether a pod is running an init container other than a sidecar.
func IsInitializing(pod *corev1.Pod) bool {
	for i, status := range pod.Status.InitContainerStatuses {
		if status.State.Running != nil && runsOnce(pod, i) {
			return true
		}
	}
	return false
}

// IsCreating reports whether a pod has a node, but waits for its volumes or its network.
func IsCreating(pod *corev1.Pod) bool {
	all := statuses(pod)
	return len(all) > 0 && !slices.ContainsFunc(all, func(s corev1.ContainerStatus) bool {
		w := s.State.Waiting
		return w == nil || w.Reason != "ContainerCreating" && w.Reason != "PodInitializing"
	})
}

// HasUnreadyContainer reports whether a container or sidecar is not ready. Losing a node does not make
// it true, because the containers keep their last status.
func HasUnreadyContainer(pod *corev1.Pod) bool {
	for i, status := range statuses(pod) {
		if !status.Ready && !isDone(pod, i, &status) {
			return true
		}
	}
	return false
}

// statuses returns a pod's container statuses, init containers first.
func statuses(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// runsOnce reports whether statuses(pod)[index] belongs to an init container other than a sidecar.
func runsOnce(pod *corev1.Pod, index int) bool {
	if index >= len(pod.Status.InitContainerStatuses) {
		return false
	}
	policy := specOf(pod, pod.Status.InitContainerStatuses[index].Name).RestartPolicy
	return policy == nil || *policy != corev1.ContainerRestartPolicyAlways
}

// isDone reports whether statuses(pod)[index] belongs to an init container that has succeeded.
func isDone(pod *corev1.Pod, index int, status *corev1.ContainerStatus) bool {
	return runsOnce(pod, index) && status.State.Terminated != nil && status.State.Terminated.ExitCode == 0
}

// specOf returns the named container, or the zero value.
func specOf(pod *corev1.Pod, name string) corev1.Container {
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.Name == name {
			return c
		}
	}
	return corev1.Container{}
}

// readyChanged returns when a pod's readiness last changed, or else when the pod was created.
func readyChanged(pod *corev1.Pod) time.Time {
	if changed := objects.PodReadiness(pod).LastTransitionTime; !changed.IsZero() {
		return changed.Time
	}
	return pod.CreationTimestamp.Time
}

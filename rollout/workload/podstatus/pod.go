package podstatus

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// IsEnding reports whether somebody is taking a pod away, or it has ended for good.
func IsEnding(pod *corev1.Pod) bool {
	return IsDisrupted(pod) || pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// IsDisrupted reports whether the cluster takes a pod away, as for a drain, a preemption or a lost node.
func IsDisrupted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
}

// IsInitializing reports whether a pod runs an init container that is no sidecar.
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

// HasUnreadyContainer reports whether a container or a sidecar is not ready. A pod whose node is lost
// has none: the last status of its containers stays.
func HasUnreadyContainer(pod *corev1.Pod) bool {
	for i, status := range statuses(pod) {
		if !status.Ready && !isDone(pod, i, &status) {
			return true
		}
	}
	return false
}

// statuses returns the statuses of a pod's init containers, and then those of the others.
func statuses(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// runsOnce reports whether the status at an index is that of an init container that is no sidecar.
func runsOnce(pod *corev1.Pod, index int) bool {
	if index >= len(pod.Status.InitContainerStatuses) {
		return false
	}
	policy := specOf(pod, pod.Status.InitContainerStatuses[index].Name).RestartPolicy
	return policy == nil || *policy != corev1.ContainerRestartPolicyAlways
}

// isDone reports whether the status at an index is that of an init container that has succeeded.
func isDone(pod *corev1.Pod, index int, status *corev1.ContainerStatus) bool {
	return runsOnce(pod, index) && status.State.Terminated != nil && status.State.Terminated.ExitCode == 0
}

// specOf returns a container of a pod, or an empty one.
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
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && !c.LastTransitionTime.IsZero() {
			return c.LastTransitionTime.Time
		}
	}
	return pod.CreationTimestamp.Time
}

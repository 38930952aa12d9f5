package sets

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// unscheduledFor is how long a pod may wait for a machine before it counts as one that
	// cannot start.
	unscheduledFor = 5 * time.Minute
	// pulledFor is how long its image may take to be there: registries are away for a minute at times.
	pulledFor = 2 * time.Minute
	// endings of a container that was never ready, after which it will not start by itself.
	endings = 3
)

// isRunning reports whether a container of a pod has a process.
func isRunning(pod *corev1.Pod, container string) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == container && s.State.Running != nil })
}

// cannotStart says why a container of a pod will not start without help; empty while they all
// still may. A container that runs may take as long as it likes: it may be replaying its commit log.
func cannotStart(pod *corev1.Pod, now time.Time) string {
	if IsReady(pod) || pod.DeletionTimestamp != nil {
		return ""
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && now.Sub(c.LastTransitionTime.Time) >= unscheduledFor {
			return "its pod cannot be scheduled: " + c.Message
		}
	}
	unfinished := slices.DeleteFunc(slices.Clone(pod.Status.InitContainerStatuses), func(s corev1.ContainerStatus) bool {
		return s.State.Terminated != nil && s.State.Terminated.ExitCode == 0
	})
	for _, status := range slices.Concat(unfinished, pod.Status.ContainerStatuses) {
		if why := neverStarts(&status, now.Sub(pod.CreationTimestamp.Time)); why != "" {
			return "container " + status.Name + " " + why
		}
	}
	return ""
}

// neverStarts says why one container of a pod with some age does not start. The reasons are the
// kubelet's.
func neverStarts(status *corev1.ContainerStatus, age time.Duration) string {
	waiting, last := status.State.Waiting, status.LastTerminationState.Terminated
	if status.State.Terminated != nil {
		last = status.State.Terminated
	}
	if waiting != nil {
		switch waiting.Reason {
		case "ErrImagePull", "ImagePullBackOff":
			if age >= pulledFor {
				return "cannot get its image " + status.Image
			}
		case "ErrImageNeverPull", "InvalidImageName":
			return "cannot get its image " + status.Image
		case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
			return "cannot be started: " + waiting.Message
		}
	}
	// The restart after the third ending is the one that the kubelet counts as the third.
	ended := status.RestartCount
	if status.State.Terminated != nil || waiting != nil && waiting.Reason == "CrashLoopBackOff" {
		ended++
	}
	if ended >= endings && last != nil && status.State.Running == nil {
		return fmt.Sprintf("has ended %d times, last with exit code %d (%s)", ended, last.ExitCode, last.Reason)
	}
	return ""
}

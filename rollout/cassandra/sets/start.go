package sets

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

const (
	// scheduleTimeout is how long a pod may be unschedulable before it counts as unable to start.
	scheduleTimeout = 5 * time.Minute
	// pullTimeout is how long image pulls may fail. It allows for a brief registry outage.
	pullTimeout = 2 * time.Minute
	// maxExits is the number of exits after which an unready container counts as unable to start.
	maxExits = 3
)

// startedAt returns when the named container started, if it is running.
func startedAt(pod *corev1.Pod, container string) (at time.Time, isRunning bool) {
	for i := range pod.Status.ContainerStatuses {
		if s := &pod.Status.ContainerStatuses[i]; s.Name == container && s.State.Running != nil {
			return s.State.Running.StartedAt.Time, true
		}
	}
	return time.Time{}, false
}

// restartsOf returns how often the kubelet has restarted the named container.
func restartsOf(pod *corev1.Pod, container string) int32 {
	for i := range pod.Status.ContainerStatuses {
		if s := &pod.Status.ContainerStatuses[i]; s.Name == container {
			return s.RestartCount
		}
	}

	return 0
}

// lastExit returns the latest exit of the matching containers, unless the cluster has caused it, as with a reboot.
// The empty name stands for the whole pod.
func lastExit(pod *corev1.Pod, matches func(container string) bool) (exit decide.Exit) {
	for _, end := range podstatus.Ends(pod, nil) {
		if end.Blame == podstatus.Version && end.Ended.After(exit.Ended) && matches(end.Container) {
			exit = decide.Exit{Container: end.Container, Ended: end.Ended, Cause: end.Cause()}
			if end.Started.Unix() > 0 { // A container that never started reports the Unix epoch.
				exit.Started = end.Started
			}
		}
	}
	// A pod that was never ready has been unready since it reached its machine.
	const tolerance = 2 * time.Second
	start := pod.Status.StartTime
	exit.WasReady = !IsReady(pod) && start != nil && ReadyChangedAt(pod).After(start.Add(tolerance)) && ReadyChangedAt(pod).Before(exit.Ended.Add(time.Minute))
	return exit
}

// cannotStart returns the reason why a pod needs help to start, or "". A running container has no time
// limit, because it may be replaying its commit log.
func cannotStart(pod *corev1.Pod, now time.Time) string {
	if IsReady(pod) || pod.DeletionTimestamp != nil {
		return ""
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && now.Sub(c.LastTransitionTime.Time) >= scheduleTimeout {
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

// neverStarts is like cannotStart for one container. age is the age of the pod.
func neverStarts(status *corev1.ContainerStatus, age time.Duration) string {
	waiting, last := status.State.Waiting, status.LastTerminationState.Terminated
	if status.State.Terminated != nil {
		last = status.State.Terminated
	}
	if waiting != nil {
		switch waiting.Reason {
		case "ErrImagePull", "ImagePullBackOff":
			if age >= pullTimeout {
				return "cannot get its image " + status.Image
			}
		case "ErrImageNeverPull", "InvalidImageName":
			return "cannot get its image " + status.Image
		case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
			return "cannot be started: " + waiting.Message
		}
	}
	// RestartCount does not include an exit until the container starts again.
	ended := status.RestartCount
	if status.State.Terminated != nil || waiting != nil && waiting.Reason == "CrashLoopBackOff" {
		ended++
	}
	if ended >= maxExits && last != nil && status.State.Running == nil {
		return fmt.Sprintf("has ended %d times, last with exit code %d (%s)", ended, last.ExitCode, last.Reason)
	}
	return ""
}

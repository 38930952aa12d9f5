package podstatus

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Failure returns why a pod that does not restart its containers has failed, or nil if its
// status does not say. If the kubelet has ended the pod, Container is the last one that ran.
func Failure(pod *corev1.Pod) *Trouble {
	if pod.Status.Reason != "" {
		t := podEnd(pod)
		if logged := Logged(pod); len(logged) > 0 {
			t.Container = logged[len(logged)-1]
		}
		return &t
	}
	for i, status := range statuses(pod) {
		isSidecar := i < len(pod.Status.InitContainerStatuses) && !runsOnce(pod, i) // Sidecars are killed when the pod ends.
		if end := status.State.Terminated; end != nil && end.ExitCode != 0 && !isSidecar {
			t := containerEnd(pod, &status, end, nil)
			t.Text = fmt.Sprintf("container %s of pod %s has failed (%s)", status.Name, pod.Name, t.Cause())
			return &t
		}
	}
	return nil
}

// Logged returns the names of a pod's containers that have run, and whose logs the kubelet has.
func Logged(pod *corev1.Pod) []string {
	if pod.Status.Reason == "Evicted" {
		return nil // The kubelet removes its containers at once.
	}
	var names []string
	for _, status := range statuses(pod) {
		end := status.State.Terminated
		if status.State.Running != nil || end != nil && !neverRan(end) && end.Reason != "ContainerStatusUnknown" {
			names = append(names, status.Name)
		}
	}
	return names
}

// CreateFailure returns the message of the owner's latest FailedCreate event, or "".
func CreateFailure(ctx context.Context, c client.Reader, owner client.Object) string {
	if e := newest(eventsOf(ctx, c, owner), func(e *corev1.Event) bool { return e.Reason == "FailedCreate" }); e != nil {
		return detail(e.Message)
	}
	return ""
}

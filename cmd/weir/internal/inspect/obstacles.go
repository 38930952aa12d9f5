package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// obstacles describes the problems of the pods that are not ready, and then the restarts of the suspect revisions.
func (p *Pods) obstacles(ctx context.Context, c client.Client, suspects []string) []string {
	var down, restarted []corev1.Pod
	for _, revision := range slices.Sorted(maps.Keys(p.ByRevision)) {
		for _, pod := range p.ByRevision[revision] {
			switch isSuspect := slices.Contains(suspects, revision); {
			case !IsReady(&pod) && (isSuspect || podOf(&pod).isActive):
				down = append(down, pod)
			case isSuspect && len(podstatus.Ends(&pod, nil)) > 0:
				restarted = append(restarted, pod)
			}
		}
	}
	pods := append(down, restarted...)
	var lines []string
	for i := range pods {
		pod := &pods[i]
		if len(lines) >= maxObstacles {
			return append(lines, fmt.Sprintf("%d more pods are not shown", len(pods)-i))
		}
		lines = append(lines, obstaclesOf(pod, podstatus.Events(ctx, c, pod))...)
	}
	return lines
}

// maxObstacles limits the number of lines about pods. A ReplicaSet creates hundreds of pods if the
// kubelet rejects them.
const maxObstacles = 10

// obstaclesOf describes why a pod is not ready and why its containers restarted.
func obstaclesOf(pod *corev1.Pod, events []corev1.Event) []string {
	var lines []string
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			lines = append(lines, fmt.Sprintf("pod %s: %s: %s", pod.Name, condition.Reason, condition.Message))
		}
	}
	if t := podstatus.Waiting(pod, events); t != nil && t.Ended.IsZero() && !IsReady(pod) {
		lines = append(lines, t.Text)
	}
	for _, end := range podstatus.Ends(pod, events) {
		switch {
		case end.Container == "":
			lines = append(lines, end.Text)
		case end.BacksOff:
			lines = append(lines, fmt.Sprintf("pod %s, container %s: %s after %d restarts (%s)", pod.Name, end.Container, podstatus.CrashLoopBackOff, end.Restarts, end.Cause()))
		default:
			lines = append(lines, fmt.Sprintf("pod %s, container %s: restarted %d times (%s)", pod.Name, end.Container, end.Restarts, end.Cause()))
		}
	}
	return lines
}

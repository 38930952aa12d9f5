package cli

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// podObstacles describes the canary pods that do not start, and why.
func podObstacles(ctx context.Context, c client.Client, r *v1alpha1.Rollout) ([]string, error) {
	if r.Status.Canary.Revision == "" || !r.Status.Release.Stage.UnderWay() {
		return nil, nil
	}
	var pods corev1.PodList
	err := c.List(ctx, &pods, client.InNamespace(r.Namespace),
		client.MatchingLabels{revisionLabel: r.Status.Canary.Revision})
	if err != nil {
		return nil, fmt.Errorf("cannot list the canary's pods: %w", err)
	}
	return obstacleLines(ctx, c, pods.Items), nil
}

// obstacleLines describes the problems of pods.
func obstacleLines(ctx context.Context, c client.Client, pods []corev1.Pod) []string {
	var lines []string
	for i := range pods {
		pod := &pods[i]
		if len(lines) >= maxObstacles {
			return append(lines, fmt.Sprintf("%d more pods are not shown", len(pods)-i))
		}
		var events []corev1.Event
		if !inspect.IsReady(pod) || len(podstatus.Ends(pod, nil)) > 0 {
			events = podstatus.Events(ctx, c, pod)
		}
		lines = append(lines, obstaclesOf(pod, events)...)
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
	if t := podstatus.Waiting(pod, events); t != nil && t.Ended.IsZero() && !inspect.IsReady(pod) {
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

package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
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
			lines = append(lines, fmt.Sprintf("pod %s, container %s: %s after %s (%s)", pod.Name, end.Container, podstatus.CrashLoopBackOff, words.Count(end.Restarts, "restart"), end.Cause()))
		default:
			lines = append(lines, fmt.Sprintf("pod %s, container %s: restarted %s (%s)", pod.Name, end.Container, words.Count(end.Restarts, "time"), end.Cause()))
		}
	}
	return lines
}

// isCrashedConsumer reports whether a workload without traffic was rolled back after its canary crashed.
func isCrashedConsumer(r *v1alpha1.Rollout) bool {
	stage, failures := r.Status.Release.Stage, r.Status.Release.PodFailures
	rolledBack := stage == v1alpha1.StageRollingBack || stage == v1alpha1.StageAborted
	return rolledBack && r.Spec.Traffic == nil && failures.Count > 0 && failures.LastTime != nil
}

// stableCrashes reports stable pods that have crashed since the canary last did. A queue hands the message
// that crashed one consumer to the next, so the version may not be at fault.
func stableCrashes(pods []corev1.Pod, since time.Time) []string {
	var crashes []podstatus.Trouble
	for i := range pods {
		ends := podstatus.Ends(&pods[i], nil)
		if j := slices.IndexFunc(ends, func(end podstatus.Trouble) bool {
			return end.Container != "" && end.Blame == podstatus.Version && !end.Ended.Before(since)
		}); j >= 0 {
			crashes = append(crashes, ends[j])
		}
	}
	if len(crashes) > 0 {
		last := slices.MaxFunc(crashes, func(a, b podstatus.Trouble) int { return a.Ended.Compare(b.Ended) })
		return []string{fmt.Sprintf("%s crashed after the canary did, so the cause may be a message or a dependency, and not the new version. Most recently, %s.",
			words.Count(int32(len(crashes)), "stable pod"), last.Text)}
	}
	return nil
}

package cli

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestObstacles(t *testing.T) {
	waiting := func(name, reason string) []corev1.ContainerStatus {
		return []corev1.ContainerStatus{{Name: name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
	}
	crashing := waiting("setup", "CrashLoopBackOff")
	crashing[0].RestartCount, crashing[0].LastTerminationState.Terminated = 2, &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 3, FinishedAt: metav1.NewTime(noon)}
	for want, tc := range map[string]struct {
		status corev1.PodStatus
		events []corev1.Event
	}{
		"container setup: CrashLoopBackOff after 2 restarts (exit code 3)": {
			status: corev1.PodStatus{InitContainerStatuses: crashing, ContainerStatuses: waiting("web", "PodInitializing")},
		},
		`configmap "files" not found`: {
			status: corev1.PodStatus{ContainerStatuses: waiting("web", "ContainerCreating")},
			events: []corev1.Event{{Reason: "FailedMount", Message: `MountVolume.SetUp failed for volume "files" : configmap "files" not found`}},
		},
	} {
		if got := obstaclesOf(&corev1.Pod{Status: tc.status}, tc.events); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want only %q", got, want)
		}
	}
}

package workload

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestHealth checks what the only pod of a version shows ten minutes after its promotion.
func TestHealth(t *testing.T) {
	const name = "web-" + stableHash + "-0"
	const crashes = "container web of pod " + name + " does not stay up (exit code 1)"
	created, stopped := metav1.NewTime(epoch.Add(-time.Minute)), metav1.NewTime(epoch.Add(-5*time.Second))
	stop := func(reason string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Status.Conditions[0].LastTransitionTime = stopped
			if c := &p.Status.ContainerStatuses[0]; reason != "" {
				c.State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
				c.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: reason, ExitCode: 1, FinishedAt: stopped}
			}
		}
	}
	exit := func(restarts int32) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			stop("")(p)
			c := &p.Status.ContainerStatuses[0]
			c.RestartCount, c.State.Terminated = restarts, &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1, StartedAt: created, FinishedAt: stopped}
		}
	}
	for title, tc := range map[string]struct {
		edit     func(*corev1.Pod)
		want     decide.Health
		failures int
	}{
		"Starts": {edit: func(*corev1.Pod) {}, want: decide.Health{StartBy: epoch.Add(time.Minute), ScaleUpBy: epoch.Add(2 * time.Minute)}},
		"Runs": {
			edit: func(p *corev1.Pod) {
				p.Status.ContainerStatuses[0].State.Running = &corev1.ContainerStateRunning{StartedAt: stopped}
			},
			want: decide.Health{StartBy: epoch.Add(time.Minute), ScaleUpBy: stopped.Add(2 * time.Minute)},
		},
		"StartupProbe": {
			edit: func(p *corev1.Pod) {
				p.Spec.Containers[0].StartupProbe = &corev1.Probe{PeriodSeconds: 10, FailureThreshold: 30}
			},
			want: decide.Health{StartBy: epoch.Add(6 * time.Minute), ScaleUpBy: epoch.Add(7 * time.Minute)},
		},
		"AwaitsNode": {
			edit: func(p *corev1.Pod) {
				p.Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "no nodes"}
			},
			want: decide.Health{StartBy: epoch.Add(time.Minute), ScaleUpBy: epoch.Add(2 * time.Minute), Cause: "pod " + name + " cannot be scheduled: no nodes"},
		},
		"NoImage": {
			edit: func(p *corev1.Pod) {
				p.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}
			},
			want: decide.Health{IsFault: true, Cause: "container web of pod " + name + ` cannot get its image "web:v1"`},
		},
		"Crashes":      {edit: stop("Error"), want: decide.Health{IsFault: true, Cause: crashes, Failing: crashes}, failures: 1},
		"FirstCrash":   {edit: exit(0), want: decide.Health{IsFault: true, Cause: crashes}, failures: 1},
		"SecondCrash":  {edit: exit(1), want: decide.Health{IsFault: true, Cause: crashes, Failing: crashes}, failures: 1},
		"Unready":      {edit: stop(""), want: decide.Health{IsFault: true}, failures: 1},
		"NodeRestarts": {edit: stop("Unknown"), want: decide.Health{IsFault: true}},
	} {
		set := owned(stableHash, "v1", 4, func(rs *appsv1.ReplicaSet) { rs.Status.AvailableReplicas = 0 })
		pods := podsOf(set, 1, func(p *corev1.Pod) {
			p.CreationTimestamp, p.Status.StartTime, p.Status.Conditions[0].Status = created, &created, corev1.ConditionFalse
			p.Spec.Containers, p.Status.ContainerStatuses = []corev1.Container{{Name: "web", Image: "web:v1"}}, []corev1.ContainerStatus{{Name: "web"}}
		}, tc.edit)
		r := rollout()
		r.Status.Release.Stage = v1alpha1.StageIdle
		r.Status.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, EndTime: new(metav1.NewTime(epoch.Add(-10 * time.Minute)))}}
		facts := observe(t, r, append(pods, deployment(), set, service())...)
		if tc.want.Pod = name; tc.want.Cause == "" {
			tc.want.Cause = "pod " + name + " is not ready"
		}
		if diff := cmp.Diff(tc.want, facts.Health); diff != "" || len(facts.Failures) != tc.failures {
			t.Errorf("%s: got failures %v, want %d; -want, +got:\n%s", title, facts.Failures, tc.failures, diff)
		}
	}
}

package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

func TestObstacles(t *testing.T) {
	waiting := func(name, reason string) []corev1.ContainerStatus {
		return []corev1.ContainerStatus{{Name: name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
	}
	crashing := waiting("setup", "CrashLoopBackOff")
	crashing[0].RestartCount, crashing[0].LastTerminationState.Terminated = 2, &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 3, FinishedAt: metav1.NewTime(fixture.Noon)}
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

// TestObstaclesOfDeadService checks that the stable pods are explained, also to a user who may not read the Deployment.
func TestObstaclesOfDeadService(t *testing.T) {
	r, stuck := fixture.Rollout(v1alpha1.ReasonServiceDown, "", nil), pod("a", "old", false)
	r.Status.Stable.Revision = "old"
	stuck.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable"}}
	forbid := func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
		return apierrors.NewForbidden(appsv1.Resource("deployments"), "web", errors.New("no role"))
	}
	for _, funcs := range []interceptor.Funcs{{}, {Get: forbid}} {
		e, err := Explain(t.Context(), fixture.Client().WithObjects(deployment(), stuck).WithInterceptorFuncs(funcs).Build(), explain.SubjectOf(r), fixture.Noon)
		fixture.WantTexts(t, fmt.Sprint(e.Obstacles, err), "pod a: Unschedulable", "<nil>")
	}
}

func TestStableCrashes(t *testing.T) {
	ended := func(name, revision, reason string, after time.Duration) *corev1.Pod {
		end := &corev1.ContainerStateTerminated{Reason: reason, ExitCode: 255, FinishedAt: metav1.NewTime(fixture.Noon.Add(after))}
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop", Labels: map[string]string{"pod-template-hash": revision}},
			Status:     corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "app", RestartCount: 1, LastTerminationState: corev1.ContainerState{Terminated: end}}}},
		}
	}
	c := fixture.Client().WithObjects(
		deployment(),
		ended("earlier", "old", "Error", -time.Minute), ended("first", "old", "Error", time.Minute), ended("second", "old", "OOMKilled", 2*time.Minute),
		ended("rebooted", "old", "Unknown", time.Hour), ended("canary", "new", "Error", time.Hour),
	).Build()
	for name, tc := range map[string]struct {
		edit func(*v1alpha1.Rollout)
		want bool
	}{
		"Since":          {func(*v1alpha1.Rollout) {}, true},
		"NoneSince":      {func(r *v1alpha1.Rollout) { r.Status.Release.PodFailures.LastTime.Time = fixture.Noon.Add(time.Hour) }, false},
		"CanaryStayedUp": {func(r *v1alpha1.Rollout) { r.Status.Release.PodFailures.Count = 0 }, false},
		"Routed":         {func(r *v1alpha1.Rollout) { r.Spec.Traffic = &v1alpha1.Traffic{} }, false},
		"Promoted":       {func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageIdle }, false},
	} {
		r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: "indexer", Namespace: "shop"}}
		r.Status.Stable.Revision = "old"
		r.Status.Release = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageAborted, PodFailures: v1alpha1.PodFailures{Count: 3, LastTime: new(metav1.NewTime(fixture.Noon))}}
		tc.edit(r)
		r.Spec.WorkloadRef.Name = "web"
		e, err := Explain(t.Context(), c, explain.SubjectOf(r), fixture.Noon)
		if err != nil {
			t.Fatal(err)
		}
		switch got := strings.Join(e.Pods[len(explain.New(r, fixture.Noon).Pods):], "\n"); {
		case !tc.want && got != "":
			t.Errorf("%s: got %q, want nothing", name, got)
		case tc.want && (!strings.HasPrefix(got, "2 stable pods crashed after the canary") || !strings.Contains(got, "pod second")):
			t.Errorf("%s: got %q, want two pods and the latest crash", name, got)
		}
	}
}

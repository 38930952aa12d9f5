package inspect

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/rollout/explain"
)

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

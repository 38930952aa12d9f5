package cli

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

func TestNextToRestart(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	pod := func(name string, age time.Duration, ready bool) corev1.Pod {
		status := corev1.ConditionFalse
		if ready {
			status = corev1.ConditionTrue
		}
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, CreationTimestamp: metav1.NewTime(now.Add(-age))},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}},
		}
	}
	const old, recent = time.Hour, -time.Minute
	cases := map[string]struct {
		reason string
		pods   []corev1.Pod
		size   int
		want   []string
		left   bool
	}{
		"Down":   {"pods that do not serve go at once", []corev1.Pod{pod("a", old, false), pod("b", old, false)}, 2, []string{"a", "b"}, true},
		"Serves": {"ready pods restart one by one", []corev1.Pod{pod("a", old, true), pod("b", old, true)}, 2, []string{"a"}, true},
		"Waits":  {"the next one waits until the last one is back", []corev1.Pod{pod("a", recent, false), pod("b", old, true)}, 2, nil, true},
		"Single": {"the only pod is restarted too", []corev1.Pod{pod("a", old, true)}, 1, []string{"a"}, true},
		"Done":   {"newer pods are kept", []corev1.Pod{pod("a", recent, true), pod("b", recent, false)}, 2, nil, false},
	}
	for name, tc := range cases {
		next, left := nextToRestart(tc.pods, now, tc.size)
		var got []string
		for _, p := range next {
			got = append(got, p.Name)
		}
		if diff := cmp.Diff(tc.want, got); diff != "" || left != tc.left {
			t.Errorf("%s: %s: left %t, -want +got:\n%s", name, tc.reason, left, diff)
		}
	}
}

// TestRestartCoversItsSecond checks a pod that was created just before the command. Its time has no fraction.
func TestRestartCoversItsSecond(t *testing.T) {
	t.Parallel()
	s := newStatefulRelease(interceptor.Funcs{}, keptPods, func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) { set.Spec.Replicas = new(int32(1)) })
	pod := &corev1.Pod{}
	err := s.api.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web-1"}, pod)
	pod.Name, pod.ResourceVersion, pod.CreationTimestamp = "web-5", "", metav1.Now()
	w, readErr := inspect.Read(t.Context(), s.api, s.Rollout)
	if err := errors.Join(err, readErr, s.api.Create(t.Context(), pod), s.restartStable(t.Context(), w)); err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, s.printed.String(), "pod web-5 is restarted")
}

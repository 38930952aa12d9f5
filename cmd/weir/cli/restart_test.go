package cli

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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

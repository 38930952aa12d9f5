package sets

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestDownSinceDeletion checks that a ready, terminating pod counts as down since its deletion, not its
// start. Otherwise it would seem to need a repair.
func TestDownSinceDeletion(t *testing.T) {
	started, deleted := time.Unix(1000, 0), time.Unix(90000, 0)
	pod := &corev1.Pod{}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(started)}}
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = new(metav1.NewTime(deleted.Add(time.Minute))), new(int64(60))
	if got := ReadyChangedAt(pod); !got.Equal(deleted) {
		t.Errorf("a ready pod that terminates: got %s, want %s", got, deleted)
	}
	pod.Status.Conditions[0].Status = corev1.ConditionFalse
	if got := ReadyChangedAt(pod); !got.Equal(started) {
		t.Errorf("a pod that was never ready: got %s, want %s", got, started)
	}
}

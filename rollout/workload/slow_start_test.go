package workload

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/rollout/decide"
)

func TestFailedProbesOfSlowStart(t *testing.T) {
	pod := func(age time.Duration, startup *corev1.Probe) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{UID: "web", CreationTimestamp: metav1.NewTime(epoch.Add(-age))},
			Spec:       corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{Name: "web", StartupProbe: startup}}},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "web"}}},
		}
	}
	young, broken := pod(time.Minute, nil), pod(time.Minute, nil)
	broken.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError"}
	for name, tc := range map[string]struct {
		pods []*corev1.Pod
		want bool
	}{
		"Young":        {[]*corev1.Pod{young, young}, true},
		"StartupProbe": {[]*corev1.Pod{pod(5*time.Minute, &corev1.Probe{PeriodSeconds: 10, FailureThreshold: 30})}, true},
		"Overdue":      {[]*corev1.Pod{pod(5*time.Minute, nil)}, false},
		"BrokenFirst":  {[]*corev1.Pod{broken, young}, false},
		"BrokenLast":   {[]*corev1.Pod{young, broken}, false},
	} {
		in := &inspector{read: epoch, pods: tc.pods, events: map[types.UID][]corev1.Event{"web": {{Reason: "Unhealthy", Message: "Readiness probe failed"}}}}
		var fact decide.Set
		if in.inspect(&fact); fact.Stuck == "" || fact.MayBeSlow != tc.want {
			t.Errorf("%s: got the cause %q, and MayBeSlow %t", name, fact.Stuck, fact.MayBeSlow)
		}
	}
}

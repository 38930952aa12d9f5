package podstatus

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func podWith(status corev1.ContainerStatus) *corev1.Pod {
	status.Name = "web"
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "web-0"},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web:gone"}}},
		Status:     corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{status}},
	}
}

func event(reason, message string, at time.Duration) corev1.Event {
	return corev1.Event{
		Reason: reason, Message: message, LastTimestamp: metav1.NewTime(epoch.Add(at)),
		InvolvedObject: corev1.ObjectReference{FieldPath: "spec.containers{web}"},
	}
}

func TestFailedPods(t *testing.T) {
	for _, tc := range []struct {
		reason, message string
		want            Blame
	}{
		{"Evicted", `Usage of EmptyDir volume "cache" exceeds the limit "1Mi". `, Version},
		{"Evicted", `Container web exceeded its local ephemeral storage limit "1Mi". `, Version},
		{"Evicted", "Pod ephemeral local storage usage exceeds the total limit of containers 1Mi. ", Version},
		{"Evicted", "The node was low on resource: memory. Threshold quantity: 100Mi, available: 9Mi. ", Cluster},
		{"Evicted", "The node was low on resource: memory. Container web was using 9Gi, request is 1Gi, has larger consumption of memory. ", Unclear},
		{"Evicted", "The node was low on resource: pids. Threshold quantity: 1k, available: 9. ", Unclear},
		{"Evicted", "Pod was rejected: The node had condition: [DiskPressure]. ", Cluster},
		{"OutOfcpu", "Pod was rejected: Node didn't have enough resource: cpu", Placement},
		{"Terminated", "Pod was terminated in response to imminent node shutdown.", Cluster},
		{"SysctlForbidden", "Pod was rejected: forbidden sysctl", Node},
		{"ReasonOfNextYear", "", Node},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodFailed, Reason: tc.reason, Message: tc.message}}
		pod.Status.StartTime = new(metav1.NewTime(epoch.Add(-time.Hour)))
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, LastTransitionTime: metav1.NewTime(epoch)}}
		if ends := Ends(pod, nil); len(ends) != 1 || ends[0].Blame != tc.want || ends[0].Reason != tc.reason || !ends[0].Ended.Equal(epoch) {
			t.Errorf("%s %q: got %+v, want blame %d", tc.reason, tc.message, ends, tc.want)
		}
	}
}

func TestRestarts(t *testing.T) {
	const probe = "Container web failed liveness probe, will be restarted"
	resized := func(at time.Duration) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Containers[0].ResizePolicy = []corev1.ContainerResizePolicy{{ResourceName: "memory", RestartPolicy: corev1.RestartContainer}}
			p.ManagedFields = []metav1.ManagedFieldsEntry{{Subresource: "resize", Time: &metav1.Time{Time: epoch.Add(at)}}}
		}
	}
	for name, tc := range map[string]struct {
		reason string
		edit   func(*corev1.Pod)
		events []corev1.Event
		cause  string
		blame  Blame
	}{
		"Exit":          {reason: "Error", cause: "exit code 1"},
		"OutOfMemory":   {reason: OOMKilled, edit: resized(time.Hour), cause: "OOMKilled, exit code 1"},
		"Probe":         {reason: "Error", events: []corev1.Event{event("Killing", probe, time.Hour)}, cause: probe + "; exit code 1"},
		"EarlierProbe":  {reason: "Error", events: []corev1.Event{event("Killing", probe, -time.Second)}, cause: "exit code 1"},
		"Reboot":        {reason: "Unknown", cause: "Unknown, exit code 1", blame: Cluster},
		"Resize":        {reason: "Error", edit: resized(time.Hour - time.Second), cause: "Resized, exit code 1", blame: Cluster},
		"EarlierResize": {reason: "Error", edit: resized(time.Minute), cause: "exit code 1"},
	} {
		pod := podWith(corev1.ContainerStatus{RestartCount: 1, LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			Reason: tc.reason, ExitCode: 1, Message: "secret output", StartedAt: metav1.NewTime(epoch), FinishedAt: metav1.NewTime(epoch.Add(time.Hour)),
		}}})
		if tc.edit != nil {
			tc.edit(pod)
		}
		if ends := Ends(pod, tc.events); len(ends) != 1 || ends[0].Cause() != tc.cause || ends[0].Blame != tc.blame {
			t.Errorf("%s: got %+v, want %q with blame %d", name, ends, tc.cause, tc.blame)
		}
	}
}

func TestWaiting(t *testing.T) {
	waits := func(reason, message string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
	}
	const noImage = `container web of pod web-0 cannot get its image "web:gone"`
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	mount := []corev1.Event{event("FailedMount", `secret "tls" not found`, 0), event("Scheduled", "", time.Second)}
	for name, tc := range map[string]struct {
		state  corev1.ContainerState
		events []corev1.Event
		want   string
	}{
		"Running":  {state: running},
		"Creating": {state: waits("ContainerCreating", "")},
		"Pull":     {state: waits("ErrImagePull", "attempt 1"), want: noImage},
		"BackOff":  {state: waits("ImagePullBackOff", "attempt 2"), want: noImage},
		"Config":   {state: waits("CreateContainerConfigError", "no\nsecret"), want: "container web of pod web-0 cannot be started (CreateContainerConfigError): no secret"},
		"Hook":     {state: waits("PostStartHookError", "secret output"), want: "container web of pod web-0 cannot be started (PostStartHookError)"},
		"Mount":    {state: waits("PodInitializing", ""), events: mount, want: `pod web-0 does not become ready (FailedMount): secret "tls" not found`},
		"Mounted":  {state: running, events: mount},
		"Probe":    {state: running, events: []corev1.Event{event("Unhealthy", "Readiness probe failed", 0)}, want: "pod web-0 does not become ready (Unhealthy): Readiness probe failed"},
	} {
		var got string
		if trouble := Waiting(podWith(corev1.ContainerStatus{State: tc.state}), tc.events); trouble != nil {
			got = trouble.Text
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

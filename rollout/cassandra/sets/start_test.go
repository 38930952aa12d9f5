package sets

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestCannotStart checks which container states count as unable to start.
func TestCannotStart(t *testing.T) {
	waiting := func(reason string, restarts int32) corev1.ContainerStatus {
		return corev1.ContainerStatus{
			Name: "cassandra", Image: "example/cassandra:1", RestartCount: restarts, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3, Reason: "Error"}},
		}
	}
	running := waiting("", 9)
	running.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	cases := map[string]struct {
		age    time.Duration
		status corev1.ContainerStatus
		want   string
	}{
		"RegistryIsAway": {time.Minute, waiting("ErrImagePull", 0), ""},
		"NoImage":        {2 * time.Minute, waiting("ImagePullBackOff", 0), "cannot get its image example/cassandra:1"},
		"BadName":        {0, waiting("InvalidImageName", 0), "cannot get its image"},
		"EndedTwice":     {time.Hour, waiting("CrashLoopBackOff", 1), ""},
		"EndedThrice":    {time.Minute, waiting("CrashLoopBackOff", 2), "has ended 3 times, last with exit code 3"},
		"Runs":           {time.Hour, running, ""},
	}
	now := time.Unix(1_800_000_000, 0)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(now.Add(-tc.age))}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{tc.status}
			if got := cannotStart(pod, now); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// TestOtherContainers checks that failures of other containers are distinguished from Cassandra's, even
// if its container has a custom name and follows an injected proxy.
func TestOtherContainers(t *testing.T) {
	type statuses = []corev1.ContainerStatus
	runs := corev1.ContainerStatus{Name: "db", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	waits := corev1.ContainerStatus{Name: "db", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}}}
	ended := func(name string, code int32) corev1.ContainerStatus {
		return corev1.ContainerStatus{Name: name, RestartCount: 2, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}}}
	}
	proxy := runs
	proxy.Name = "proxy"
	cases := map[string]struct {
		init, containers statuses
		want             string
		running          bool
	}{
		"InitSucceedsAtLast": {statuses{ended("config", 0)}, statuses{waits}, "", false},
		"InitFails":          {statuses{ended("config", 1)}, statuses{waits}, "container config has ended 3 times", false},
		"SidecarCrashes":     {nil, statuses{ended("proxy", 1), runs}, "container proxy has ended 3 times", true},
		"OnlySidecarRuns":    {nil, statuses{proxy, ended("db", 0)}, "container db has ended 3 times", false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			set := &appsv1.StatefulSet{}
			set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "db"}}
			pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "proxy"}, {Name: "db"}}}}
			pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses = tc.init, tc.containers
			var facts Facts
			facts.add(&v1alpha1.CassandraRollout{}, "eu-1", set, []corev1.Pod{pod})
			if got := facts.Sets[0].Pods[0]; (got.CannotStart == "") != (tc.want == "") || !strings.Contains(got.CannotStart, tc.want) || got.Running != tc.running {
				t.Errorf("got %+v, want %q and running: %t", got, tc.want, tc.running)
			}
		})
	}
}

func TestLastExit(t *testing.T) {
	start := time.Unix(1e9, 0)
	at := func(seconds int) metav1.Time { return metav1.NewTime(start.Add(time.Duration(seconds) * time.Second)) }
	for name, tc := range map[string]struct {
		reason           string
		ready            corev1.ConditionStatus
		changed          int
		counts, wasReady bool
	}{
		"Crash":       {"Error", corev1.ConditionFalse, 201, true, true},
		"Killed":      {"OOMKilled", corev1.ConditionFalse, 150, true, true},
		"NeverReady":  {"Error", corev1.ConditionFalse, 0, true, false},
		"ReadyAgain":  {"Error", corev1.ConditionTrue, 230, true, false},
		"LaterOutage": {"Error", corev1.ConditionFalse, 900, true, false},
		"Reboot":      {"Unknown", corev1.ConditionFalse, 201, false, false},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{
			StartTime:  new(at(0)),
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: tc.ready, LastTransitionTime: at(tc.changed)}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "cassandra", LastTerminationState: corev1.ContainerState{
				Terminated: &corev1.ContainerStateTerminated{Reason: tc.reason, ExitCode: 1, StartedAt: at(1), FinishedAt: at(200)},
			}}},
		}}
		if got := lastExit(pod, func(name string) bool { return name == "cassandra" }); got.Ended.Equal(at(200).Time) != tc.counts || got.WasReady != tc.wasReady {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

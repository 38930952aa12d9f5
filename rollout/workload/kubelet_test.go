package workload

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// recordedPod returns a pod with a status that e2e/suites/node has recorded from a real kubelet.
// The name is the file in testdata/kubelet, a slash, and the name of the status.
func recordedPod(t *testing.T, name string) corev1.Pod {
	t.Helper()
	fault, status, _ := strings.Cut(name, "/")
	data, err := os.ReadFile(filepath.Join("testdata", "kubelet", fault+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	type named struct {
		Name   string           `json:"name"`
		Status corev1.PodStatus `json:"status"`
	}
	var file struct {
		Spec     corev1.PodSpec `json:"spec"`
		Statuses []named        `json:"statuses"`
	}
	if err := yaml.UnmarshalStrict(data, &file); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(file.Statuses, func(s named) bool { return s.Name == status })
	if i < 0 {
		t.Fatalf("%s has no status %q", fault, status)
	}
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "web-0", CreationTimestamp: metav1.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)},
		Spec:       file.Spec,
		Status:     file.Statuses[i].Status,
	}
}

// recordedFacts returns the facts of a ReplicaSet whose only pod is a recordedPod.
func recordedFacts(t *testing.T, name string) decide.Set {
	t.Helper()
	fact, _ := recordedInStep(t, name, nil)
	return fact
}

// recordedInStep is like recordedFacts for a step that began at the given time. It also returns the pod
// failures.
func recordedInStep(t *testing.T, name string, step *metav1.MicroTime) (decide.Set, []decide.PodFailure) {
	t.Helper()
	pod, rs := recordedPod(t, name), canarySet(1)
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(rs, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}
	if strings.HasPrefix(name, "resized/restarted") { // The recordings have no metadata.
		pod.ManagedFields = []metav1.ManagedFieldsEntry{{Subresource: "resize", Time: new(metav1.NewTime(pod.CreationTimestamp.Add(11 * time.Second)))}}
	}
	fact, s := decide.Set{Size: 1}, &snapshot{rollout: rollout(), pods: []corev1.Pod{pod}, read: epoch}
	s.rollout.Status.Release.VerifiedAt = step
	in := s.inspector(set{ReplicaSet: rs})
	in.inspect(&fact)
	fact.Available, _ = countReady(in.pods)
	return fact, podFailures(in.failures)
}

// TestRecordedFailures checks that failures are detected in pods that are ready again or have ended.
func TestRecordedFailures(t *testing.T) {
	step := new(metav1.NewMicroTime(time.Date(2000, time.January, 1, 0, 0, 12, 0, time.UTC)))
	for name, cause := range map[string]string{
		"liveness-only/restarted": "container web of pod web-0 does not stay up (Completed, exit code 0)",
		"liveness/restarted":      "container web of pod web-0 does not stay up (Completed, exit code 0)",
		"crash-later/restarted":   "container web of pod web-0 does not stay up (exit code 3)",
		"oom-later/restarted":     "container web of pod web-0 does not stay up (OOMKilled, exit code 137)",
		"sidecar/restarted":       "container proxy of pod web-0 does not stay up (exit code 3)",
		"refused/failed":          `pod web-0 has failed (SysctlForbidden): Pod was rejected: forbidden sysctl: "net.core.somaxconn" not allowlisted`,
		"evicted-at-start/failed": `pod web-0 has failed (Evicted): Usage of EmptyDir volume "cache" exceeds the limit "1Mi"`,
	} {
		if _, got := recordedInStep(t, name, step); len(got) != 1 || !got[0].Counts || got[0].Message != cause {
			t.Errorf("%s: got %+v, want one failure that counts: %s", name, got, cause)
		}
	}
	for _, name := range []string{"resized/restarted", "resized/restarted twice", "liveness/serving"} {
		if _, got := recordedInStep(t, name, step); len(got) != 0 {
			t.Errorf("%s: got %+v, want no failure", name, got)
		}
	}
}

func TestRecordedPodsThatServe(t *testing.T) {
	for _, name := range []string{"crash-later/serving", "liveness-only/serving", "sidecar/serving", "resized/restarted", "resized/restarted twice"} {
		if got := recordedFacts(t, name); got.Available != 1 || got.Crash != nil || got.Faltering || got.Stuck != "" || got.Obstacle != "" {
			t.Errorf("%s: got %+v, want one available pod and no trouble", name, got)
		}
	}
}

func TestRecordedPodsThatCrash(t *testing.T) {
	type crash struct {
		Container, Reason string
		Restarts          int32
		EndsRelease       bool
	}
	for name, want := range map[string]crash{
		"crash-later/exited":            {"web", "Error", 1, false},
		"crash-later/CrashLoopBackOff":  {"web", "CrashLoopBackOff", 1, true},
		"oom-later/exited":              {"web", "OOMKilled", 1, true},
		"oom-later/CrashLoopBackOff":    {"web", "CrashLoopBackOff", 1, true},
		"oom-no-probe/exited":           {"web", "OOMKilled", 1, true},
		"oom-no-probe/CrashLoopBackOff": {"web", "CrashLoopBackOff", 1, true},
		"sidecar/exited":                {"proxy", "Error", 1, false},
		"sidecar/CrashLoopBackOff":      {"proxy", "CrashLoopBackOff", 1, true},
		"liveness/unready":              {"web", "Completed", 1, false},
	} {
		got := recordedFacts(t, name)
		if got.Available != 0 || got.Crash == nil || !got.Faltering {
			t.Errorf("%s: got %+v, want a crash and no available pod", name, got)
			continue
		}
		if diff := cmp.Diff(want, crash{got.Crash.Container, got.Crash.Reason, got.Crash.Restarts, got.Crash.Suffices()}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestRecordedPodsThatNeverServe checks that a pod that was never ready counts as stuck, not crashed.
// The version is blamed, and the deadline runs from the pod's start.
func TestRecordedPodsThatNeverServe(t *testing.T) {
	for name, cause := range map[string]string{
		"claim/unschedulable":                   `persistentvolumeclaim "missing" not found`,
		"command/RunContainerError":             "container web of pod web-0 cannot be started (RunContainerError)",
		"command/CrashLoopBackOff":              "container web of pod web-0",
		"image/ErrImagePull":                    `cannot get its image "127.0.0.1:1/missing:v1"`,
		"image/ImagePullBackOff":                `cannot get its image "127.0.0.1:1/missing:v1"`,
		"init/exited":                           "container setup of pod web-0 does not stay up (exit code 3)",
		"init/CrashLoopBackOff":                 "container setup of pod web-0 does not stay up (exit code 3)",
		"oom-at-start/exited":                   "container web of pod web-0 does not stay up (OOMKilled",
		"post-start/PostStartHookError":         "(PostStartHookError)",
		"refused/failed":                        "SysctlForbidden",
		"evicted-at-start/failed":               "exceeds the limit",
		"oom-at-start/CrashLoopBackOff":         "container web of pod web-0 does not stay up",
		"post-start/CrashLoopBackOff":           "container web of pod web-0",
		"secret-env/CreateContainerConfigError": "container web of pod web-0 cannot be started (CreateContainerConfigError)",
	} {
		got := recordedFacts(t, name)
		if got.Available != 0 || got.Crash != nil || got.Obstacle != "" || got.Stalled.Year() != 2000 || !strings.Contains(got.Stuck, cause) {
			t.Errorf("%s: got %+v, want it stalled and stuck with %q", name, got, cause)
		}
	}
}

func TestRecordedPodThatWaitsForVolume(t *testing.T) {
	pod := recordedPod(t, "secret-volume/ContainerCreating")
	if got := recordedFacts(t, "secret-volume/ContainerCreating"); got.Available != 0 || got.Obstacle != "" || !podstatus.IsCreating(&pod) {
		t.Errorf("got %+v, want a pod that is being created, and no fault of the cluster", got)
	}
}

package workload

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/rollout/decide"
)

// jobWithPod returns the gate's Job and a pod with the given status and matching containers.
func jobWithPod(status corev1.PodStatus) (*batchv1.Job, *corev1.Pod) {
	labels := map[string]string{batchv1.ControllerUidLabel: "job-uid"}
	job := testJob(func(j *batchv1.Job) { j.UID, j.Spec.Selector = "job-uid", &metav1.LabelSelector{MatchLabels: labels} })
	pod := &corev1.Pod{Status: status, ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: "p", Labels: labels,
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))},
	}}
	for _, s := range status.InitContainerStatuses {
		pod.Spec.InitContainers = append(pod.Spec.InitContainers, corev1.Container{Name: s.Name})
	}
	for _, s := range status.ContainerStatuses {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: s.Name, Image: s.Name + ":1"})
	}
	return job, pod
}

func stillRuns(name string) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
}

func TestJobPods(t *testing.T) {
	type all = []corev1.ContainerStatus
	exited := func(name string, code int32, reason, message string) corev1.ContainerStatus {
		return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Reason: reason, Message: message}}}
	}
	waits := func(reason string) all {
		return all{{Name: "test", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
	}
	const failed = "BackoffLimitExceeded: "
	ofJob := "job/" + testName()
	cases := map[string]struct {
		status   corev1.PodStatus
		why, log string
		blocked  bool
	}{
		"Exited": {
			status: corev1.PodStatus{Phase: corev1.PodFailed, ContainerStatuses: all{exited("test", 1, "Error", "password=hunter2")}},
			why:    failed + "container test of pod p has failed (exit code 1)", log: ofJob,
		},
		"InitContainer": {
			status: corev1.PodStatus{Phase: corev1.PodFailed, InitContainerStatuses: all{exited("seed", 2, "Error", "")}, ContainerStatuses: waits("PodInitializing")},
			why:    failed + "container seed of pod p has failed (exit code 2)", log: "p -c seed",
		},
		"NoSuchCommand": {
			status: corev1.PodStatus{Phase: corev1.PodFailed, ContainerStatuses: all{exited("test", 128, "StartError", "curl: not found")}},
			why:    failed + "container test of pod p has failed (StartError, curl: not found)",
		},
		"Evicted": {
			status: corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", ContainerStatuses: all{exited("test", 137, "Error", "")}},
			why:    failed + "pod p has failed (Evicted)",
		},
		"NoImage": {
			status: corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: waits("ImagePullBackOff")},
			why:    `container test of pod p cannot get its image "test:1"`, blocked: true,
		},
		"NoNode": {
			status: corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
				{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "2 Insufficient cpu. preemption: no"},
			}},
			why: "no node takes pod p: 2 Insufficient cpu", blocked: true,
		},
		"Linkerd": {
			status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: all{stillRuns("linkerd-proxy"), exited("test", 0, "Completed", "")}},
			why: "container test has exited with code 0, but linkerd-proxy keeps the pod running; make the proxy a native sidecar " +
				"with the annotation config.alpha.linkerd.io/proxy-enable-native-sidecar=true in the CronJob's pod template",
			log: ofJob, blocked: true,
		},
		"FailedBesideProxy": {
			status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: all{stillRuns("istio-proxy"), exited("test", 1, "Error", "")}},
			why: "container test has exited with code 1, but istio-proxy keeps the pod running; make the proxy a native sidecar " +
				"with the annotation sidecar.istio.io/nativeSidecar=true in the CronJob's pod template",
			log: ofJob,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			job, pod := jobWithPod(tc.status)
			if tc.status.Phase == corev1.PodFailed {
				finished(batchv1.JobFailed, "BackoffLimitExceeded")(job)
			}
			c, _ := newTestClient(t, job, pod)
			got, err := c.observeJobs(t.Context(), tested(), false)
			if err != nil || len(got) != 1 || got[0].Why != tc.why || got[0].Log != tc.log || got[0].Blocked != tc.blocked {
				t.Errorf("got %+v, %v; want the reason %q and the log %q", got, err, tc.why, tc.log)
			}
		})
	}
}

// TestJobWaitsForCluster checks that a Job is pending, with the cause, while the cluster keeps it from running.
func TestJobWaitsForCluster(t *testing.T) {
	type all = []corev1.ContainerStatus
	disrupted := []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}}
	initializes := func(seed corev1.ContainerStatus) corev1.PodStatus {
		return corev1.PodStatus{
			Phase: corev1.PodPending, StartTime: new(metav1.NewTime(epoch)), InitContainerStatuses: all{stillRuns("istio-proxy"), seed},
			Conditions: []corev1.PodCondition{{Type: corev1.PodInitialized, Status: corev1.ConditionFalse}},
		}
	}
	noImage := corev1.ContainerStatus{Name: "seed", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}
	for name, tc := range map[string]struct {
		status  corev1.PodStatus
		age     time.Duration
		pending bool
		cause   string
	}{
		"NodeLost":      {status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: disrupted, ContainerStatuses: all{stillRuns("test")}}, pending: true, cause: "has not replaced"},
		"NotReplaced":   {status: corev1.PodStatus{Phase: corev1.PodFailed, Conditions: disrupted}, pending: true, cause: "has not replaced"},
		"BesideSidecar": {status: initializes(noImage), pending: true, cause: "cannot get its image"},
		"Initializes":   {status: initializes(stillRuns("seed"))},
		"JustCreated":   {status: corev1.PodStatus{Phase: corev1.PodPending}, pending: true},
		"NoScheduler":   {status: corev1.PodStatus{Phase: corev1.PodPending}, age: time.Minute, pending: true, cause: "to schedule pod p"},
	} {
		job, pod := jobWithPod(tc.status)
		pod.CreationTimestamp = metav1.NewTime(epoch.Add(-tc.age))
		if len(pod.Spec.InitContainers) > 0 {
			pod.Spec.InitContainers[0].RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
		}
		c, _ := newTestClient(t, job, pod)
		got, err := c.observeJobs(t.Context(), tested(), false)
		if err != nil || len(got) != 1 || got[0].Pending != tc.pending || got[0].Blocked != (tc.cause != "") || !strings.Contains(got[0].Why, tc.cause) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

// TestSuspendSavesLog checks that a Job is suspended even if its log is too long or unreadable.
func TestSuspendSavesLog(t *testing.T) {
	const head = "pod p\ncontainer test:\n  "
	for name, tc := range map[string]struct {
		log  string
		err  error
		want string
	}{
		"Lines":  {log: "one\n\x1b[1mtwo\n", want: head + "one\n  [1mtwo"},
		"Long":   {log: strings.Repeat("x", 2*logBytes) + "end", want: head + strings.Repeat("x", logBytes-3) + "end"},
		"Denied": {err: errors.New("forbidden"), want: head + "cannot read the log: forbidden"},
	} {
		t.Run(name, func(t *testing.T) {
			job, pod := jobWithPod(corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{stillRuns("istio-proxy"), stillRuns("test")}})
			r := tested()
			c, api := newTestClient(t, r, job, pod)
			c.ReadLog = func(context.Context, *corev1.Pod, *corev1.PodLogOptions) ([]byte, error) {
				return []byte(tc.log), tc.err
			}
			if err := c.Apply(t.Context(), Basis{Rollout: r}, decide.Effect{Kind: decide.EffectSuspendJob, Name: job.Name}); err != nil {
				t.Fatal(err)
			}
			if err := api.Get(t.Context(), key(r, job.Name), job); err != nil {
				t.Fatal(err)
			}
			if got := job.Annotations[logAnnotation]; got != tc.want || job.Spec.Suspend == nil {
				t.Errorf("got the log %q and suspend %v, want %q", got, job.Spec.Suspend, tc.want)
			}
		})
	}
}

// TestJobStart checks that a Job's time counts from its first pod, unless that pod was disrupted.
func TestJobStart(t *testing.T) {
	for _, isDisrupted := range []bool{false, true} {
		runsSince := func(name string, start time.Time) (*batchv1.Job, *corev1.Pod) {
			status := stillRuns("test")
			status.State.Running.StartedAt = metav1.NewTime(start)
			job, pod := jobWithPod(corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{status}})
			pod.Name, pod.CreationTimestamp = name, metav1.NewTime(start)
			return job, pod
		}
		want := epoch.Add(-time.Hour)
		job, first := runsSince("first", want)
		_, second := runsSince("second", epoch)
		if isDisrupted {
			want, first.Status.Conditions = epoch, []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}}
		}
		c, _ := newTestClient(t, job, first, second)
		if got, err := c.observeJobs(t.Context(), tested(), false); err != nil || len(got) != 1 || !got[0].Started.Equal(want) {
			t.Errorf("disrupted %t: got %+v, %v", isDisrupted, got, err)
		}
	}
}

package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

const (
	// jobPodsTimeout bounds the reads of a Job's pods and logs, which must not delay a rollback.
	jobPodsTimeout = 2 * time.Second
	// logLines and logBytes are how much of a container's log is saved.
	logLines, logBytes = 20, 4096
	// maxLogs limits the number of containers whose logs are saved.
	maxLogs = 8
)

// jobPods returns the pods of a Job, newest first.
func (c *Client) jobPods(ctx context.Context, job *batchv1.Job) ([]corev1.Pod, error) {
	selector, err := metav1.LabelSelectorAsSelector(job.Spec.Selector)
	if err != nil {
		return nil, fmt.Errorf("cannot read spec.selector of Job %q: %w", job.Name, err)
	}
	var list corev1.PodList
	if err := c.live.List(ctx, &list, client.InNamespace(job.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return nil, fmt.Errorf("cannot list the pods of Job %q: %w", job.Name, err)
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, job) })
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
	return pods, nil
}

// explainJob adds the state of a Job's pods to its facts.
func (c *Client) explainJob(ctx context.Context, job *batchv1.Job, fact *gate.Job) {
	ctx, cancel := context.WithTimeout(ctx, jobPodsTimeout)
	defer cancel()
	pods, err := c.jobPods(ctx, job)
	if err != nil {
		fact.Pending = true // There is no evidence that the test ran, so it must not time out.
		return
	}
	if fact.State == gate.JobFailed {
		// Kubernetes deletes the pods that were still running.
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return p.Status.Phase != corev1.PodFailed || p.DeletionTimestamp != nil })
		if len(pods) > 0 {
			fact.Why += words.Because(podFailure(&pods[0]))
			fact.Log = failureLog(job, pods)
		}
		return
	}
	if slices.ContainsFunc(pods, hasLog) {
		fact.Log = "job/" + job.Name
	}
	fact.Pending = len(pods) == 0 || waitsForCluster(&pods[0])
	if why := c.jobObstacle(ctx, job, pods); why != "" {
		fact.Why, fact.Blocked = why, fact.Pending
	}
	for i := range pods {
		if start := lastStart(&pods[i]); !start.IsZero() && !podstatus.IsDisrupted(&pods[i]) {
			fact.Started = start
		}
	}
}

// waitsForCluster reports whether a Job's pod has yet to start or be replaced, or is kept running only
// by a mesh proxy.
func waitsForCluster(pod *corev1.Pod) bool {
	if podstatus.IsDisrupted(pod) {
		return true
	}
	if pod.Status.Phase == corev1.PodPending {
		return !podstatus.IsInitializing(pod)
	}
	return pod.Status.Phase == corev1.PodRunning && !slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return nativeSidecars[s.Name] == "" && (s.State.Terminated == nil || s.State.Terminated.ExitCode != 0)
	})
}

// lastStart returns when the last container of a pod started, or zero if none has.
func lastStart(pod *corev1.Pod) (last time.Time) {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if running := s.State.Running; running != nil {
			last = latest(last, running.StartedAt.Time)
		} else if end := s.State.Terminated; end != nil && end.StartedAt.Unix() > 0 {
			last = latest(last, end.StartedAt.Time)
		}
	}
	return last
}

// jobObstacle returns why a Job makes no progress, or "" if no reason is known.
func (c *Client) jobObstacle(ctx context.Context, job *batchv1.Job, pods []corev1.Pod) string {
	if len(pods) == 0 {
		if refusal := podstatus.CreateFailure(ctx, c.live, job); refusal != "" {
			return "its pod cannot be created: " + refusal
		}
		return ""
	}
	pod := &pods[0]
	if podstatus.IsDisrupted(pod) {
		return fmt.Sprintf("the cluster has taken pod %s away and has not replaced it yet%s", pod.Name, words.Because(podstatus.CreateFailure(ctx, c.live, job)))
	}
	if who := pendingReason(pod); who != "" && c.now().Sub(pod.CreationTimestamp.Time) > eventsAfter {
		return "it waits for " + who
	}
	if condition := unschedulable(pod); condition != nil {
		return fmt.Sprintf("no node takes pod %s%s", pod.Name, words.Because(words.Headline(condition.Message)))
	}
	switch pod.Status.Phase {
	case corev1.PodFailed:
		return podFailure(pod)
	case corev1.PodRunning:
		if why := lingeringContainer(pod); why != "" {
			return why
		}
	default:
	}
	var events []corev1.Event
	if podstatus.IsCreating(pod) {
		events = podstatus.Events(ctx, c.live, pod)
	}
	if trouble := podstatus.Waiting(pod, events); trouble != nil {
		return trouble.Text
	}
	return ""
}

// nativeSidecars are the annotations of a pod that make a mesh inject its proxy as a native sidecar.
var nativeSidecars = map[string]string{
	"istio-proxy":   "sidecar.istio.io/nativeSidecar",
	"linkerd-proxy": "config.alpha.linkerd.io/proxy-enable-native-sidecar",
}

// lingeringContainer returns a message that names the container that keeps a pod running after another has exited,
// and the fix. It returns "" if there is no such container.
func lingeringContainer(pod *corev1.Pod) string {
	all := pod.Status.ContainerStatuses
	ended := slices.IndexFunc(all, func(s corev1.ContainerStatus) bool { return s.State.Terminated != nil })
	runs := slices.IndexFunc(all, func(s corev1.ContainerStatus) bool { return s.State.Running != nil })
	if ended < 0 || runs < 0 {
		return ""
	}
	remedy := "if that is a sidecar, make it a native sidecar: move it to initContainers with restartPolicy Always"
	if annotation, ok := nativeSidecars[all[runs].Name]; ok {
		remedy = fmt.Sprintf("make the proxy a native sidecar with the annotation %s=true in the CronJob's pod template", annotation)
	}
	return fmt.Sprintf("container %s has exited with code %d, but %s keeps the pod running; %s",
		all[ended].Name, all[ended].State.Terminated.ExitCode, all[runs].Name, remedy)
}

// podFailure returns why a pod has failed, or "" if its status does not say.
func podFailure(pod *corev1.Pod) string {
	if end := podstatus.Failure(pod); end != nil {
		return end.Text
	}
	return ""
}

// failureLog returns the arguments of kubectl logs for the newest of a Job's failed pods that has
// a log, or "" if none has. Given a Job, kubectl picks any pod and its first container.
func failureLog(job *batchv1.Job, pods []corev1.Pod) string {
	logged := func(pod corev1.Pod) bool {
		end := podstatus.Failure(&pod)
		return end != nil && slices.Contains(podstatus.Logged(&pod), end.Container)
	}
	at := slices.IndexFunc(pods, logged)
	switch {
	case at < 0:
		return ""
	case slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !logged(p) || len(p.Spec.Containers)+len(p.Spec.InitContainers) > 1 }):
		return pods[at].Name + " -c " + podstatus.Failure(&pods[at]).Container
	default:
		return "job/" + job.Name
	}
}

// hasLog reports whether any container of a pod has a log.
func hasLog(pod corev1.Pod) bool { return len(podstatus.Logged(&pod)) > 0 }

// lastLines returns the tail of the newest pod log of a Job, the text of a read error, or "" if there is
// no log. It omits injected containers.
func (c *Client) lastLines(ctx context.Context, job *batchv1.Job) string {
	ctx, cancel := context.WithTimeout(ctx, jobPodsTimeout)
	defer cancel()
	pods, err := c.jobPods(ctx, job)
	if err != nil {
		return words.Line(err.Error())
	}
	at := slices.IndexFunc(pods, hasLog)
	if at < 0 || c.ReadLog == nil {
		return ""
	}
	pod, own := &pods[at], containers(&job.Spec.Template.Spec)
	names := slices.DeleteFunc(podstatus.Logged(pod), func(name string) bool {
		return !slices.ContainsFunc(own, func(c corev1.Container) bool { return c.Name == name })
	})
	lines := []string{"pod " + pod.Name}
	for _, name := range names[max(0, len(names)-maxLogs):] {
		lines = append(lines, "container "+name+":")
		log, err := c.ReadLog(ctx, pod, &corev1.PodLogOptions{Container: name, TailLines: new(int64(logLines)), LimitBytes: new(int64(logLines * logBytes))})
		if err != nil {
			log = []byte("cannot read the log: " + err.Error())
		}
		for line := range strings.Lines(string(log[max(0, len(log)-logBytes):])) {
			lines = append(lines, "  "+strings.TrimRight(words.Line(line), " "))
		}
	}
	return strings.Join(lines, "\n")
}

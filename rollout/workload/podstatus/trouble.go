package podstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/rollout/words"
)

// Trouble is one reason why a pod is or was down.
type Trouble struct {
	// Container is empty if the trouble concerns the whole pod.
	Container string
	// Reason is the kubelet's reason. Detail adds information such as an exit code.
	Reason, Detail string
	// Text is a clause for user-facing messages. It names the pod.
	Text  string
	Blame Blame
	// Started and Ended are the times of the terminated run. Ended is zero for a waiting pod.
	Started, Ended time.Time
	// Restarts is the container's restart count, and BacksOff is true if it is in CrashLoopBackOff.
	Restarts int32
	BacksOff bool
	// IsOfRegistry is true if an image pull fails for a reason that affects all tags.
	IsOfRegistry bool
}

// maxDetail is how much of the kubelet's message is kept.
const maxDetail = 240

// Ends returns why a failed pod has ended, or else the latest unexpected termination of each container.
// The pod's events, which may be nil, add failed probes and hooks.
func Ends(pod *corev1.Pod, events []corev1.Event) []Trouble {
	if pod.Status.Phase == corev1.PodFailed && pod.Status.Reason != "" {
		return []Trouble{podEnd(pod)}
	}
	var ends []Trouble
	for i, status := range statuses(pod) {
		end := status.LastTerminationState.Terminated
		if now := status.State.Terminated; now != nil && !IsEnding(pod) && !isDone(pod, i, &status) {
			end = now
		}
		if end != nil && (end.ExitCode != 0 || !runsOnce(pod, i)) {
			ends = append(ends, containerEnd(pod, &status, end, events))
		}
	}
	return ends
}

func podEnd(pod *corev1.Pod) Trouble {
	s := &pod.Status
	t := Trouble{Reason: s.Reason, Detail: detail(s.Message), Blame: blameFor(s.Reason, s.Message, Node)}
	// A pod's status has no failure time, and removed containers have none either. Use the latest known time.
	times := []time.Time{readyChanged(pod)}
	if s.StartTime != nil {
		times = append(times, s.StartTime.Time)
	}
	for _, status := range statuses(pod) {
		if end := status.State.Terminated; end != nil {
			times = append(times, end.FinishedAt.Time)
		}
	}
	t.Ended = slices.MaxFunc(times, time.Time.Compare)
	t.Text = fmt.Sprintf("pod %s has failed (%s)%s", pod.Name, t.Reason, words.Because(t.Detail))
	return t
}

func containerEnd(pod *corev1.Pod, status *corev1.ContainerStatus, end *corev1.ContainerStateTerminated, events []corev1.Event) Trouble {
	t := Trouble{
		Container: status.Name, Reason: end.Reason, Restarts: status.RestartCount,
		Started: end.StartedAt.Time, Ended: cmp.Or(end.FinishedAt.Time, readyChanged(pod)),
		Detail:   fmt.Sprintf("exit code %d", end.ExitCode),
		BacksOff: status.State.Waiting != nil && status.State.Waiting.Reason == CrashLoopBackOff,
	}
	if end.Signal != 0 {
		t.Detail = fmt.Sprintf("signal %d", end.Signal)
	}
	killed := newest(events, func(e *corev1.Event) bool {
		probe := e.Reason == "Killing" && strings.Contains(e.Message, " probe")
		return (probe || e.Reason == "FailedPostStartHook") && isAbout(e, status.Name) && !timeOf(e).Before(t.Started)
	})
	switch {
	case killed != nil:
		t.Detail = detail(killed.Message) + "; " + t.Detail
	case neverRan(end):
		t.Detail = detail(end.Message) // Other messages are the container's own output.
	case end.Reason != OOMKilled && isResized(pod, status.Name, t.Ended):
		t.Reason = Resized
	}
	t.Blame = blameFor(t.Reason, "", Version)
	t.Text = fmt.Sprintf("container %s of pod %s does not stay up (%s)", status.Name, pod.Name, t.Cause())
	return t
}

// neverRan reports whether a container has ended because the runtime could not start it.
func neverRan(end *corev1.ContainerStateTerminated) bool {
	return end.Reason == "StartError" || end.Reason == "ContainerCannotRun"
}

// Cause returns the reason and the detail. It leaves out the reason Error, which says nothing.
func (t *Trouble) Cause() string {
	if t.Reason == "" || t.Reason == "Error" {
		return t.Detail
	}
	return t.Reason + ", " + t.Detail
}

// resizeTime is how long the kubelet may take to act on a resize, besides the pod's grace period.
const resizeTime = time.Minute

// isResized reports whether a container that ended at a time was restarted for a resize. Only the
// field managers record when a pod was last resized.
func isResized(pod *corev1.Pod, container string, ended time.Time) bool {
	restarts := slices.ContainsFunc(specOf(pod, container).ResizePolicy, func(p corev1.ContainerResizePolicy) bool {
		return p.RestartPolicy == corev1.RestartContainer
	})
	limit := resizeTime + time.Duration(ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0))*time.Second
	return restarts && slices.ContainsFunc(pod.ManagedFields, func(m metav1.ManagedFieldsEntry) bool {
		return m.Subresource == "resize" && m.Time != nil && ended.Sub(m.Time.Time) <= limit
	})
}

// Waiting returns why an unready pod does not start, or nil if the kubelet has given no reason. The text
// is stable across the kubelet's retries. events may be nil.
func Waiting(pod *corev1.Pod, events []corev1.Event) *Trouble {
	for _, status := range statuses(pod) {
		w := status.State.Waiting
		if w == nil || slices.Contains([]string{"", "ContainerCreating", "PodInitializing", CrashLoopBackOff}, w.Reason) {
			continue
		}
		t := &Trouble{Container: status.Name, Reason: w.Reason, Blame: blameFor(w.Reason, w.Message, Version)}
		if t.Blame == Registry {
			t.Detail = specOf(pod, status.Name).Image
			t.Text = fmt.Sprintf("container %s of pod %s cannot get its image %q", status.Name, pod.Name, t.Detail)
			if fault := registryFault(w, t.Detail, events); fault != "" {
				t.Text, t.IsOfRegistry = t.Text+": the registry "+fault, true
			}
			return t
		}
		if w.Reason != "PostStartHookError" { // That message has the hook's output, which may be secret.
			t.Detail = detail(w.Message)
		}
		t.Text = fmt.Sprintf("container %s of pod %s cannot be started (%s)%s", status.Name, pod.Name, w.Reason, words.Because(t.Detail))
		return t
	}
	for _, end := range Ends(pod, events) {
		if end.Blame != Cluster {
			return &end
		}
	}
	e := newest(events, func(e *corev1.Event) bool {
		const unknown = Blame(-1)
		return blameFor(e.Reason, e.Message, unknown) != unknown && (e.Reason == Unhealthy) != IsCreating(pod)
	})
	if e == nil {
		return nil
	}
	t := &Trouble{Reason: e.Reason, Detail: detail(e.Message), Blame: blameFor(e.Reason, e.Message, Node)}
	t.Text = fmt.Sprintf("pod %s does not become ready (%s): %s", pod.Name, t.Reason, t.Detail)
	return t
}

// detail shortens a kubelet message to one line.
func detail(message string) string {
	return words.Clip(strings.TrimSuffix(strings.Join(strings.Fields(message), " "), "."), maxDetail)
}

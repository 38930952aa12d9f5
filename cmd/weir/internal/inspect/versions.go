package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Role is the part that a version has in a release.
type Role string

// Values of Role.
const (
	Stable Role = "stable"
	Canary Role = "canary"
	// Other is a version that has pods although the status does not name it, such as the previous one.
	Other Role = "other"
)

// Version is one revision of a workload, with its pods.
type Version struct {
	Role     Role
	Revision string
	// Desired is the number of pods that the version should have, or has if that is more.
	Desired, Ready, Restarts int32
	// Listed is false if the counts come from the Rollout's status. Pods and Restarts are then unknown.
	Listed bool
	// Pods has the pods with problems first.
	Pods []Pod
}

// Health classifies a pod. Lower values need more attention.
type Health int

// Values of Health.
const (
	Failing Health = iota
	// Starting means that the pod is not ready, and reports no failure.
	Starting
	Ready
	Terminating
)

// String returns the name of h in lower case.
func (h Health) String() string { return [...]string{"failing", "starting", "ready", "terminating"}[h] }

// Pod is the state of one pod.
type Pod struct {
	Name, Node string
	// Status is a reason such as Running, NotReady or CrashLoopBackOff.
	Status   string
	Health   Health
	Restarts int32
	Created  time.Time
	// isActive is false if the pod is terminating or has ended.
	isActive bool
}

// StatusVersions returns the stable version and the canary, as far as the status of r names them.
func StatusVersions(r *v1alpha1.Rollout) []Version {
	var all []Version
	add := func(role Role, s v1alpha1.RevisionStatus) {
		all = append(all, Version{Role: role, Revision: s.Revision, Desired: max(s.Replicas, s.AvailableReplicas), Ready: s.AvailableReplicas})
	}
	stable, canary := r.Status.Stable, r.Status.Canary
	if stable.Revision != "" {
		add(Stable, stable)
	}
	if canary.Revision != "" && canary.Revision != stable.Revision {
		add(Canary, canary)
	}
	return all
}

// ReadVersions returns the stable version, the canary and any other version that has pods, in that order.
// If it cannot list the pods, it returns [StatusVersions] and the error.
func ReadVersions(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) ([]Version, error) {
	all := StatusVersions(r)
	pods, err := ReadPods(ctx, c, r)
	if err != nil {
		return all, err
	}
	for _, revision := range slices.Sorted(maps.Keys(pods.ByRevision)) {
		if revision != r.Status.Stable.Revision && revision != r.Status.Canary.Revision {
			all = append(all, Version{Role: Other, Revision: revision})
		}
	}
	for i := range all {
		v := &all[i]
		v.Listed, v.Ready = true, 0
		for _, pod := range pods.ByRevision[v.Revision] {
			v.Pods = append(v.Pods, podOf(&pod))
		}
		slices.SortFunc(v.Pods, func(a, b Pod) int { // Comparing the lengths puts db-2 before db-10.
			return cmp.Or(cmp.Compare(a.Health, b.Health), cmp.Compare(b.Restarts, a.Restarts), len(a.Name)-len(b.Name), cmp.Compare(a.Name, b.Name))
		})
		var active int32
		for _, p := range v.Pods {
			if p.isActive {
				active++
			}
			if v.Restarts += p.Restarts; p.Health == Ready {
				v.Ready++
			}
		}
		if replicas := pods.spec.Replicas; v.Role == Stable && replicas != nil && !r.Status.Release.Stage.UnderWay() && r.Status.Canary.Replicas == 0 {
			v.Desired = *replicas // The status may predate a change of the size.
		}
		v.Desired = max(v.Desired, active)
	}
	return all, nil
}

func podOf(pod *corev1.Pod) Pod {
	status, health := statusOf(pod)
	p := Pod{Name: pod.Name, Node: pod.Spec.NodeName, Status: words.Line(status), Health: health, Created: pod.CreationTimestamp.Time}
	p.isActive = health != Terminating && pod.Status.Phase != corev1.PodFailed && pod.Status.Phase != corev1.PodSucceeded
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		p.Restarts += c.RestartCount
	}
	return p
}

// statusOf returns the reason for a pod's state, mostly in the words of 'kubectl get pods'.
func statusOf(pod *corev1.Pod) (string, Health) {
	phase := pod.Status.Phase
	switch {
	case pod.DeletionTimestamp != nil:
		return "Terminating", Terminating
	case phase == corev1.PodFailed, phase == corev1.PodSucceeded:
		return cmp.Or(pod.Status.Reason, string(phase)), Failing
	case IsReady(pod):
		return string(corev1.PodRunning), Ready
	}
	var waiting string
	for i, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		var prefix string
		if i < len(pod.Status.InitContainerStatuses) {
			prefix = "Init:"
		}
		switch w, t := c.State.Waiting, c.State.Terminated; {
		case w != nil && slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, w.Reason):
			waiting = w.Reason
		case w != nil:
			return prefix + w.Reason, Failing
		case t != nil && (t.ExitCode != 0 || prefix == ""):
			return prefix + cmp.Or(t.Reason, fmt.Sprintf("ExitCode:%d", t.ExitCode)), Failing
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			waiting = c.Reason
		}
	}
	if phase == corev1.PodRunning {
		phase = "NotReady"
	}
	return cmp.Or(waiting, string(phase), string(corev1.PodPending)), Starting
}

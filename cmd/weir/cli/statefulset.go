package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
	rolloutworkload "github.com/weir-dev/weir/rollout/workload"
)

// statefulSetKind implements workloadKind for StatefulSets.
type statefulSetKind struct{}

func (statefulSetKind) name() string { return v1alpha1.KindStatefulSet }

// isOfRollout reports whether a StatefulSet is marked as a Rollout's.
func isOfRollout(set client.Object) bool {
	return set.GetAnnotations()[v1alpha1.OwnerKindAnnotation] == v1alpha1.KindRollout
}

// refuseRing returns an error if a CassandraRollout manages the StatefulSet. Its label may equal a Rollout's name.
func refuseRing(set client.Object) error {
	// A label without annotations comes from a manifest, and names no kind.
	marks := set.GetAnnotations()
	if !isManaged(set) || isOfRollout(set) || marks[v1alpha1.OwnerKindAnnotation]+marks[v1alpha1.SeqAnnotation] == "" {
		return nil
	}
	ring := set.GetLabels()[v1alpha1.RolloutLabel]
	return fmt.Errorf("StatefulSet %s lacks the annotation %s=Rollout, so it counts as part of CassandraRollout %s and was not changed: see %s",
		set.GetName(), v1alpha1.OwnerKindAnnotation, ring, words.Command("why", words.Reference(set.GetNamespace(), "wcr/"+ring)))
}

// restart evicts pods only during a Freeze, and if they return as stable. After a rollback, the
// controller replaces them.
func (statefulSetKind) restart(ctx context.Context, s rolloutOperations, w *unstructured.Unstructured) error {
	if err := refuseRing(w); err != nil {
		return err
	}
	if subject := explain.SubjectOf(s.object); subject.KeepsUpdatedPods {
		return fmt.Errorf("StatefulSet %s keeps the pods of failed release %d, and after a restart a lost one would return as stable: nothing was changed. "+
			"To restart a pod with the version that it has, delete it. To roll the pods back, run: %s", w.GetName(), subject.Release.Number, subject.DecisionCommand("abort"))
	}
	if r := s.object; r.Spec.OnFailure == v1alpha1.FailureHold && r.Status.Release.Stage.GoesUp() && r.Status.Canary.Replicas > 0 {
		return fmt.Errorf("release %d has updated pods of StatefulSet %s, and after a restart a lost one would return as stable although onFailure is Hold: "+
			"nothing was changed. Wait for the release to end, or delete a pod to restart it with the version that it has", r.Status.Release.Number, w.GetName())
	}
	current, _, _ := unstructured.NestedString(w.Object, "status", "currentRevision")
	if st := &s.object.Status; current == st.Stable.Revision && st.Canary.Replicas == 0 && s.mayRestartInFreeze(ctx, w) {
		return s.restartInFreeze(ctx, w, appsv1.ControllerRevisionHashLabelKey)
	}
	return s.markRestart(ctx, w)
}

func (k statefulSetKind) letGo(ctx context.Context, s rolloutOperations, key client.ObjectKey, dryRun bool) error {
	set := &appsv1.StatefulSet{}
	if err := s.api.Get(ctx, key, set); err != nil {
		return fmt.Errorf("cannot read StatefulSet %s in namespace %s: %w", key.Name, key.Namespace, err)
	}
	if err := refuseRing(set); err != nil {
		return err
	}
	steps := []patchStep{labelOff(k, set)}
	if update := set.Spec.UpdateStrategy.RollingUpdate; update != nil {
		const patch = `{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}`
		steps = append(steps, patchStep{fmt.Sprintf("patch %s -p '%s'", kubectlName(k, key), patch), set, json.RawMessage(patch)})
		if ptr.Deref(update.Partition, 0) > 0 {
			if err := s.warnOfRollout(k, key.Name); err != nil {
				return err
			}
		}
	}
	if err := s.runSteps(ctx, steps, dryRun); err != nil || dryRun {
		return err
	}
	return s.printf("A StatefulSet may wait forever for a pod that is not ready. If the update stops, delete that pod.\n")
}

// ordinal is the place of one pod in a StatefulSet.
type ordinal struct {
	name string
	// pod is nil if it does not exist. revision is also empty if it is terminating.
	pod      *corev1.Pod
	revision string
	// unavailable says why the pod is not available, or is empty.
	unavailable string
}

// readOrdinals returns an entry for each replica of r's StatefulSet, lowest first. It returns nil if that is
// gone or too large, which the Rollout reports.
func readOrdinals(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) ([]ordinal, error) {
	set := &appsv1.StatefulSet{}
	if err := c.Get(ctx, workloadKey(r), set); err != nil {
		return nil, client.IgnoreNotFound(fmt.Errorf("cannot read the StatefulSet: %w", err))
	}
	if ptr.Deref(set.Spec.Replicas, 1) > rolloutworkload.MaxStatefulSetReplicas {
		return nil, nil
	}
	selector, err := metav1.LabelSelectorAsSelector(set.Spec.Selector)
	if err != nil {
		return nil, fmt.Errorf("cannot use the selector of StatefulSet %s: %w", set.Name, err)
	}
	var list corev1.PodList
	if err := c.List(ctx, &list, client.InNamespace(set.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return nil, fmt.Errorf("cannot list the StatefulSet's pods: %w", err)
	}
	pods := map[string]*corev1.Pod{}
	for i := range list.Items {
		pods[list.Items[i].Name] = &list.Items[i]
	}
	first := int(ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)
	all := make([]ordinal, ptr.Deref(set.Spec.Replicas, 1))
	for i := range all {
		o := &all[i]
		o.name = fmt.Sprintf("%s-%d", set.Name, first+i)
		if o.pod = pods[o.name]; o.pod != nil && o.pod.DeletionTimestamp == nil {
			o.revision = o.pod.Labels[appsv1.ControllerRevisionHashLabelKey]
		}
		o.unavailable = whyUnavailable(o.pod, time.Duration(set.Spec.MinReadySeconds)*time.Second)
	}
	return all, nil
}

// whyUnavailable returns the reason why a pod, which may be nil, is not available, or "".
func whyUnavailable(pod *corev1.Pod, minReady time.Duration) string {
	switch {
	case pod == nil:
		return "does not exist"
	case pod.DeletionTimestamp != nil:
		return "is terminating"
	case !inspect.IsReady(pod):
		return "is not ready"
	case minReady > 0 && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && time.Since(c.LastTransitionTime.Time) < minReady
	}):
		return "has not been ready for minReadySeconds"
	}
	return ""
}

// maxPodNames limits the pods that one sentence names.
const maxPodNames = 20

func (statefulSetKind) describePods(ctx context.Context, c client.Client, r *v1alpha1.Rollout, e *explanation) []error {
	if e.State == v1alpha1.ReasonStable {
		return nil
	}
	ordinals, err := readOrdinals(ctx, c, r)
	if err != nil {
		return []error{err}
	}
	others := map[string][]string{}
	var (
		updated, lines []string
		down, up       []corev1.Pod
	)
	for _, o := range ordinals {
		isUpdated := o.revision != "" && o.revision == r.Status.Canary.Revision
		if isUpdated {
			updated = append(updated, o.name)
		} else if o.revision != "" {
			others[o.revision] = append(others[o.revision], o.name)
		}
		if o.pod != nil && o.unavailable != "" {
			down = append(down, *o.pod)
		} else if isUpdated {
			up = append(up, *o.pod)
		}
	}
	release := &r.Status.Release
	if len(updated) > 0 || len(ordinals) > 0 && release.Stage.UnderWay() {
		lines = append(lines, fmt.Sprintf("Updated pods (%d of %d): %s.", len(updated), len(ordinals), cmp.Or(words.List(updated, maxPodNames), "none")))
	}
	for _, revision := range slices.Sorted(maps.Keys(others)) {
		title, names := "Pods of revision "+revision, others[revision]
		if revision == r.Status.Stable.Revision {
			title = "Stable pods"
		}
		lines = append(lines, fmt.Sprintf("%s (%d of %d): %s.", title, len(names), len(ordinals), words.List(names, maxPodNames)))
	}
	if i := slices.IndexFunc(ordinals, func(o ordinal) bool { return o.unavailable != "" }); i >= 0 {
		text := "Pod %s %s."
		if release.Stage == v1alpha1.StageRollingBack || release.Stage.UnderWay() && release.VerifiedAt == nil {
			text = "The release waits for pod %s, which %s."
		}
		lines = append(lines, fmt.Sprintf(text, ordinals[i].name, ordinals[i].unavailable))
	}
	e.Pods, e.Obstacles = append(lines, e.Pods...), obstacleLines(ctx, c, append(down, up...))
	return nil
}

package statefulset

import (
	"context"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
)

// Writer makes the fenced writes of one decision. Its methods return fence.ErrPrecondition or
// fence.ErrFenced if they decline.
type Writer struct {
	// Fence reaches the cluster that has the StatefulSet.
	Fence *fence.Client
	// Owner has recorded the decision with the fencing token Token. Confirm checks that it is unchanged.
	Owner   v1alpha1.Key
	Token   int64
	Confirm fence.Confirmation
}

func (w Writer) get(ctx context.Context, kind, name string, into client.Object) error {
	if err := w.Fence.Live.Get(ctx, client.ObjectKey{Namespace: w.Owner.Namespace, Name: name}, into); err != nil {
		return fmt.Errorf("cannot read %s %q: %w", kind, name, fence.Missing(err))
	}
	return nil
}

// Get reads a StatefulSet. It fails if that has another owner or is fenced.
func (w Writer) Get(ctx context.Context, name string) (*appsv1.StatefulSet, error) {
	set := &appsv1.StatefulSet{}
	if err := w.get(ctx, v1alpha1.KindStatefulSet, name, set); err != nil {
		return nil, err
	}
	if HasOtherKind(set, w.Owner.Kind) {
		return nil, fence.Unmet("StatefulSet %q belongs to another kind (annotation %s)", name, v1alpha1.OwnerKindAnnotation)
	}
	if label := set.Labels[v1alpha1.RolloutLabel]; label != "" && label != w.Owner.Name {
		return nil, fence.Unmet("StatefulSet %q has the label %s=%s", name, v1alpha1.RolloutLabel, label)
	}
	return set, fence.Check(set, w.Token)
}

// GetRolling is like Get, but also requires the RollingUpdate strategy. An effect that takes a pod
// down needs a partition to hold the other pods.
func (w Writer) GetRolling(ctx context.Context, name string) (*appsv1.StatefulSet, error) {
	set, err := w.Get(ctx, name)
	if err == nil && !IsRolling(set) {
		return nil, fence.Unmet("StatefulSet %q has update strategy %s", name, set.Spec.UpdateStrategy.Type)
	}
	return set, err
}

// GetPod reads a pod. It fails if the pod is terminating, replaced or fenced.
func (w Writer) GetPod(ctx context.Context, name string, uid types.UID) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	if err := w.get(ctx, "pod", name, pod); err != nil {
		return nil, err
	}
	if pod.UID != uid || pod.DeletionTimestamp != nil {
		return nil, fence.Unmet("pod %q is going, or another one", name)
	}
	return pod, fence.Check(pod, w.Token)
}

// GetRevision reads a ControllerRevision of set.
func (w Writer) GetRevision(ctx context.Context, set *appsv1.StatefulSet, name string) (*appsv1.ControllerRevision, error) {
	revision := &appsv1.ControllerRevision{}
	if err := w.get(ctx, "ControllerRevision", name, revision); err != nil {
		return nil, err
	}
	if !metav1.IsControlledBy(revision, set) {
		return nil, fence.Unmet("ControllerRevision %q does not belong to StatefulSet %q", name, set.Name)
	}
	return revision, nil
}

// Patch writes the partition, labels and annotations of after with the token, unless nothing would change.
func (w Writer) Patch(ctx context.Context, before, after *appsv1.StatefulSet) error {
	if fence.TokenOf(after) != w.Token {
		fence.SetToken(after, w.Token)
	}
	if Partition(before) == Partition(after) && maps.Equal(before.Labels, after.Labels) && maps.Equal(before.Annotations, after.Annotations) {
		return nil
	}
	return w.Fence.Patch(ctx, w.Confirm, before, after)
}

// SetRevision makes a held StatefulSet create its pods from one of its revisions. One that is not held must
// already create all pods from it.
func (w Writer) SetRevision(ctx context.Context, set *appsv1.StatefulSet, revision string) error {
	return w.setStatus(ctx, set, revision, set.Status.ObservedGeneration)
}

// SetRevisionUnobserved is like SetRevision, but also makes [IsObserved] false until the controller writes the
// status again. It can do so only after this write has reached its cache.
func (w Writer) SetRevisionUnobserved(ctx context.Context, set *appsv1.StatefulSet, revision string) error {
	return w.setStatus(ctx, set, revision, min(set.Status.ObservedGeneration, set.Generation-1))
}

func (w Writer) setStatus(ctx context.Context, set *appsv1.StatefulSet, revision string, observed int64) error {
	if isInUse := Partition(set) == 0 && CheckTemplate(set, revision) == nil; !isInUse && Partition(set) < v1alpha1.HeldPartition {
		return fence.Unmet("StatefulSet %q is not held", set.Name)
	}
	if _, err := w.GetRevision(ctx, set, revision); err != nil || set.Status.CurrentRevision == revision && set.Status.ObservedGeneration == observed {
		return err
	}
	after := set.DeepCopy()
	after.Status.CurrentRevision, after.Status.ObservedGeneration = revision, observed
	fence.SetToken(after, w.Token)
	return w.Fence.PatchStatus(ctx, w.Confirm, set, after)
}

// FencePod writes only the token of a pod, so that older deletions fail.
func (w Writer) FencePod(ctx context.Context, name string, uid types.UID) error {
	return w.LabelPod(ctx, name, uid, nil)
}

// LabelPod sets labels of a pod, and writes its token.
func (w Writer) LabelPod(ctx context.Context, name string, uid types.UID, labels map[string]string) error {
	pod, err := w.GetPod(ctx, name, uid)
	if err != nil {
		return err
	}
	after := pod.DeepCopy()
	for key, value := range labels {
		metav1.SetMetaDataLabel(&after.ObjectMeta, key, value)
	}
	fence.SetToken(after, w.Token)
	return w.Fence.Patch(ctx, w.Confirm, pod, after)
}

// DeletePod deletes a pod of set if it would return with revision, or if revision is empty.
func (w Writer) DeletePod(ctx context.Context, set *appsv1.StatefulSet, pod *corev1.Pod, revision string) error {
	switch next := NextRevision(set, Ordinal(pod)); {
	case !metav1.IsControlledBy(pod, set):
		return fence.Unmet("pod %q does not belong to StatefulSet %q", pod.Name, set.Name)
	case !IsObserved(set):
		return fence.Unmet("the controller has not seen the newest StatefulSet %q", set.Name)
	case revision != "" && next != revision:
		return fence.Unmet("pod %q would return with %q instead of %q", pod.Name, next, revision)
	}
	return w.Fence.Delete(ctx, w.Confirm, pod, metav1.DeletePropagationBackground)
}

// CheckTemplate checks that the controller has seen the newest template of set, and names it revision.
func CheckTemplate(set *appsv1.StatefulSet, revision string) error {
	if !IsObserved(set) || set.Status.UpdateRevision != revision {
		return fence.Unmet("the newest template of StatefulSet %q is not known to be %q", set.Name, revision)
	}
	return nil
}

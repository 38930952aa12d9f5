// Package statefulset reads and writes the partition, revisions and pods of a StatefulSet, for both
// Rollouts and CassandraRollouts. It makes no decisions.
package statefulset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// IsRolling reports whether set has the RollingUpdate strategy.
func IsRolling(set *appsv1.StatefulSet) bool {
	return set.Spec.UpdateStrategy.Type == appsv1.RollingUpdateStatefulSetStrategyType
}

// Partition returns the partition of set. A set without the RollingUpdate strategy counts as held,
// because it has no partition to write.
func Partition(set *appsv1.StatefulSet) int32 {
	if !IsRolling(set) {
		return v1alpha1.HeldPartition
	}
	if set.Spec.UpdateStrategy.RollingUpdate == nil {
		return 0
	}
	return ptr.Deref(set.Spec.UpdateStrategy.RollingUpdate.Partition, 0)
}

// SetPartition sets the partition in memory.
func SetPartition(set *appsv1.StatefulSet, at int32) {
	if set.Spec.UpdateStrategy.RollingUpdate == nil {
		set.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{}
	}
	set.Spec.UpdateStrategy.RollingUpdate.Partition = ptr.To(at)
}

// IsObserved reports whether the controller has acted on the newest generation.
func IsObserved(set *appsv1.StatefulSet) bool { return set.Status.ObservedGeneration == set.Generation }

// NextRevision returns the revision that a new pod with the given ordinal would get.
func NextRevision(set *appsv1.StatefulSet, ordinal int32) string {
	if ordinal-FirstOrdinal(set) < Partition(set) {
		return set.Status.CurrentRevision
	}
	return set.Status.UpdateRevision
}

// FirstOrdinal returns the ordinal of the first pod. The partition counts from there.
func FirstOrdinal(set *appsv1.StatefulSet) int32 {
	if set.Spec.Ordinals == nil {
		return 0
	}
	return set.Spec.Ordinals.Start
}

// oversizedPods is how many pods are read of a StatefulSet beyond MaxReplicas, which may fill the cluster.
const oversizedPods = 1000

// Pods reads the pods of a StatefulSet, by ordinal.
func Pods(ctx context.Context, live client.Reader, set *appsv1.StatefulSet) ([]corev1.Pod, error) {
	list := &corev1.PodList{}
	var limit client.Limit
	if ptr.Deref(set.Spec.Replicas, 1) > MaxReplicas {
		limit = oversizedPods
	}
	if err := listSelected(ctx, live, set, "pods", list, limit); err != nil {
		return nil, err
	}
	// Several StatefulSets may have equal selectors.
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, set) })
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return int(Ordinal(&a) - Ordinal(&b)) })
	return pods, nil
}

// Ordinal returns the number at the end of a pod's name.
func Ordinal(pod *corev1.Pod) int32 {
	n, err := strconv.ParseInt(pod.Name[strings.LastIndexByte(pod.Name, '-')+1:], 10, 32)
	if err != nil {
		return -1 // The StatefulSet controller did not create this pod.
	}
	return int32(n)
}

// PodName returns the name of the pod with the given ordinal.
func PodName(set *appsv1.StatefulSet, ordinal int32) string {
	return set.Name + "-" + strconv.Itoa(int(ordinal))
}

// Revisions reads the ControllerRevisions of a StatefulSet, oldest first.
func Revisions(ctx context.Context, live client.Reader, set *appsv1.StatefulSet) ([]appsv1.ControllerRevision, error) {
	list := &appsv1.ControllerRevisionList{}
	if err := listSelected(ctx, live, set, "ControllerRevisions", list, 0); err != nil {
		return nil, err
	}
	revisions := slices.DeleteFunc(list.Items, func(r appsv1.ControllerRevision) bool { return !metav1.IsControlledBy(&r, set) })
	slices.SortStableFunc(revisions, func(a, b appsv1.ControllerRevision) int { return cmp.Compare(a.Revision, b.Revision) })
	return revisions, nil
}

// listSelected lists the objects that match the selector of set. A limit of 0 means all.
func listSelected(ctx context.Context, live client.Reader, set *appsv1.StatefulSet, what string, list client.ObjectList, limit client.Limit) error {
	selector, err := metav1.LabelSelectorAsSelector(set.Spec.Selector)
	if err != nil {
		return fmt.Errorf("cannot read the selector of StatefulSet %q: %w", set.Name, err)
	}
	if err := live.List(ctx, list, client.InNamespace(set.Namespace), client.MatchingLabelsSelector{Selector: selector}, limit); err != nil {
		return fmt.Errorf("cannot list the %s of StatefulSet %q: %w", what, set.Name, err)
	}
	return nil
}

// MaxReplicas is the size of the largest StatefulSet that Weir releases. A decision needs memory for every
// replica, even if it has no pod.
const MaxReplicas = 10000

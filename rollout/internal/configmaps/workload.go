package configmaps

import (
	"context"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// workload gives access to what Deployments and StatefulSets have in common.
type workload struct {
	object       client.Object
	kind         string
	meta         *metav1.ObjectMeta
	template     *corev1.PodTemplateSpec
	historyLimit *int32
	isHeld       bool
}

// workloadOf wraps a typed Deployment or StatefulSet.
func workloadOf(obj client.Object) workload {
	if s, ok := obj.(*appsv1.StatefulSet); ok {
		return workload{s, v1alpha1.KindStatefulSet, &s.ObjectMeta, &s.Spec.Template, s.Spec.RevisionHistoryLimit, statefulset.Partition(s) > 0}
	}
	d := obj.(*appsv1.Deployment)
	return workload{d, v1alpha1.KindDeployment, &d.ObjectMeta, &d.Spec.Template, d.Spec.RevisionHistoryLimit, d.Spec.Paused}
}

func (w workload) clone() workload { return workloadOf(w.object.DeepCopyObject().(client.Object)) }

func (w workload) ref() v1alpha1.WorkloadReference {
	return v1alpha1.WorkloadReference{Kind: w.kind, Name: w.meta.Name}
}

// id returns the value of CopyOfAnnotation.
func (w workload) id() string { return w.kind + "/" + w.meta.Name }

// isManagedBy reports whether the named Rollout can hold the workload.
func (w workload) isManagedBy(rollout string) bool {
	if s, ok := w.object.(*appsv1.StatefulSet); ok && (!statefulset.IsClaimed(s, rollout) || !statefulset.IsRolling(s)) {
		return false
	}
	return w.meta.Labels[v1alpha1.RolloutLabel] == rollout && w.meta.DeletionTimestamp == nil
}

// hold does in memory what the hold policies do for a new template. They exempt Weir.
func (w workload) hold() {
	switch o := w.object.(type) {
	case *appsv1.StatefulSet:
		statefulset.SetPartition(o, v1alpha1.HeldPartition)
	case *appsv1.Deployment:
		if by := o.Annotations[v1alpha1.PausedByAnnotation]; !o.Spec.Paused || by == "" || by == v1alpha1.PausedByRollback {
			metav1.SetMetaDataAnnotation(w.meta, v1alpha1.PausedByAnnotation, v1alpha1.PausedByWeir)
		}
		o.Spec.Paused = true
	}
}

// revisions returns the templates of the workload's ReplicaSets or ControllerRevisions, by revision.
func (w workload) revisions(ctx context.Context, live client.Reader, rollout string) (map[string]*corev1.PodTemplateSpec, error) {
	found := map[string]*corev1.PodTemplateSpec{}
	switch o := w.object.(type) {
	case *appsv1.StatefulSet:
		all, err := statefulset.Revisions(ctx, live, o)
		for i := 0; i < len(all) && err == nil; i++ {
			found[all[i].Name], err = template.DecodeRevision(&all[i])
		}
		return found, err
	case *appsv1.Deployment:
		own, err := metav1.LabelSelectorAsSelector(o.Spec.Selector)
		if err != nil {
			return nil, fmt.Errorf("cannot read spec.selector of Deployment %q: %w", o.Name, err)
		}
		for _, selector := range []labels.Selector{labels.SelectorFromSet(labels.Set{v1alpha1.ManagedLabel: rollout}), own} {
			var list appsv1.ReplicaSetList
			if err := live.List(ctx, &list, client.InNamespace(o.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
				return nil, fmt.Errorf("cannot list the ReplicaSets of Deployment %q: %w", o.Name, err)
			}
			for i := range list.Items {
				if set := &list.Items[i]; metav1.GetControllerOfNoCopy(set) == nil || metav1.IsControlledBy(set, o) {
					maps.Copy(found, template.Kept[*corev1.PodTemplateSpec](set))
					found[set.Labels[template.HashLabel]] = &set.Spec.Template
				}
			}
		}
	}
	return found, nil
}

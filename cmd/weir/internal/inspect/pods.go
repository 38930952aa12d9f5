// Package inspect reads what the status of a release cannot show, such as its pods, templates and queue,
// for the command line and the dashboard.
package inspect

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Pods are the pods of a Rollout's workload.
type Pods struct {
	ByRevision map[string][]corev1.Pod
	// spec also holds the selector, replicas and minReadySeconds of a Deployment.
	spec appsv1.StatefulSetSpec
}

// ReadPods reads the pods of r's workload. For a user who may not read the Deployment, it finds those of
// the revisions in the status.
func ReadPods(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) (*Pods, error) {
	var set appsv1.StatefulSet
	w, err := Read(ctx, c, r)
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(w.Object, &set)
	} else if apierrors.IsForbidden(err) && !r.Spec.IsStatefulSet() {
		set.Spec.Selector, err = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: revisionLabel, Operator: metav1.LabelSelectorOpIn, Values: []string{r.Status.Stable.Revision, r.Status.Canary.Revision}},
		}}, nil
	}
	if err != nil {
		return nil, err
	}
	all, err := listPods(ctx, c, r.Namespace, set.Spec.Selector)
	pods := &Pods{ByRevision: map[string][]corev1.Pod{}, spec: set.Spec}
	for i := range all {
		if revision := revisionOf(&all[i], r); revision != "" {
			pods.ByRevision[revision] = append(pods.ByRevision[revision], all[i])
		}
	}
	return pods, err
}

func listPods(ctx context.Context, c client.Reader, namespace string, wanted *metav1.LabelSelector) ([]corev1.Pod, error) {
	var list corev1.PodList
	selector, err := metav1.LabelSelectorAsSelector(wanted)
	if err == nil {
		err = c.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector})
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the pods: %w", err)
	}
	return list.Items, nil
}

// revisionLabel identifies the revision of a Deployment's pod.
const revisionLabel = appsv1.DefaultDeploymentUniqueLabelKey

// IsWarmingUp reports whether a pod is ready, but has not been for minReadySeconds.
func (p *Pods) IsWarmingUp(pod corev1.Pod) bool {
	minReady := time.Duration(p.spec.MinReadySeconds) * time.Second
	return minReady > 0 && IsReady(&pod) && time.Since(objects.PodReadiness(&pod).LastTransitionTime.Time) < minReady
}

// revisionOf returns the revision of a pod, or "" if it does not belong to r's workload. Selectors may overlap.
func revisionOf(pod *corev1.Pod, r *v1alpha1.Rollout) string {
	// A ReplicaSet is named after its Deployment, whose name is cut if the result would be too long.
	const maxName = 253
	name := r.Spec.WorkloadRef.Name
	revision := pod.Labels[appsv1.ControllerRevisionHashLabelKey]
	if !r.Spec.IsStatefulSet() {
		revision = pod.Labels[revisionLabel]
		name = name[:min(len(name), maxName-1-len(revision))] + "-" + revision
	}
	isNamed := revision == r.Status.Stable.Revision || revision == r.Status.Canary.Revision
	if owner := metav1.GetControllerOfNoCopy(pod); isNamed || owner != nil && owner.Name == name {
		return revision
	}
	return ""
}

// IsReady reports whether a pod is ready and not terminating.
func IsReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && objects.IsPodReady(pod)
}

// podSet holds pods by name.
type podSet map[string]*corev1.Pod

// named returns the pods of the given revisions.
func (p *Pods) named(revisions ...string) podSet {
	set := podSet{}
	for _, revision := range revisions {
		for _, pod := range p.ByRevision[revision] {
			set[pod.Name] = &pod
		}
	}
	return set
}

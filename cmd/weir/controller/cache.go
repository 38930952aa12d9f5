package controller

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// deploymentKind is the kind of the workload.
const deploymentKind = "Deployment"

// emptyDeployment returns an unstructured Deployment. See template.StripDeployment for the reason.
func emptyDeployment() *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(deploymentKind))
	return u
}

// cacheOptions configures the informers to keep only the data that shows whether a Rollout has work to
// do. Everything else is read on demand.
func cacheOptions(namespaces []string) cache.Options {
	labeled := requirement(v1alpha1.RolloutLabel, selection.Exists)
	return cache.Options{
		DefaultNamespaces: daemon.CacheNamespaces(namespaces),
		DefaultTransform:  slim,
		ByObject: map[client.Object]cache.ByObject{
			emptyDeployment():    {Label: labeled, Transform: template.StripDeployment},
			&appsv1.ReplicaSet{}: {Transform: slimReplicaSet},
			&corev1.Namespace{}:  {Transform: labelsOnly},
			// Cache only the Services that take part in a release. EndpointSlices inherit their labels.
			&corev1.Service{}:            {Label: labeled},
			&discoveryv1.EndpointSlice{}: {Label: labeled},
			&batchv1.Job{}:               {Label: requirement(v1alpha1.ManagedLabel, selection.Exists), Transform: slimJob},
		},
	}
}

// unlabeledOptions configures a names-only cache of Deployments and Services without the Rollout label. It
// lets a Rollout notice that its Deployment was created, or that one of its Services was changed.
func unlabeledOptions(options cache.Options) cache.Options {
	options.DefaultTransform = minimalMetadata
	options.ByObject = map[client.Object]cache.ByObject{
		emptyDeployment(): {Label: requirement(v1alpha1.RolloutLabel, selection.DoesNotExist), Transform: minimalMetadata},
		&corev1.Service{}: {Label: requirement(v1alpha1.RolloutLabel, selection.DoesNotExist), Transform: minimalMetadata},
	}
	return options
}

// requirement returns a selector for the presence or absence of label.
func requirement(label string, operator selection.Operator) labels.Selector {
	r, err := labels.NewRequirement(label, operator, nil)
	if err != nil {
		panic(err) // The arguments are constants.
	}
	return labels.NewSelector().Add(*r)
}

// slim removes metadata that the controller does not use.
func slim(obj any) (any, error) {
	if o, ok := obj.(client.Object); ok {
		if !slices.Contains(routeGroups(), o.GetObjectKind().GroupVersionKind().Group) {
			// Routes keep their managed fields, which show who overwrote the weights.
			o.SetManagedFields(nil)
		}
		if annotations := o.GetAnnotations(); annotations[corev1.LastAppliedConfigAnnotation] != "" {
			delete(annotations, corev1.LastAppliedConfigAnnotation)
			o.SetAnnotations(annotations)
		}
	}
	return obj, nil
}

// slimReplicaSet strips a ReplicaSet for the cache. A ReplicaSet without pods keeps only its identity, not even
// its owner. Most ReplicaSets in a cluster are such old revisions, and decisions about them use live reads.
func slimReplicaSet(obj any) (any, error) {
	full, ok := obj.(*appsv1.ReplicaSet)
	if !ok {
		return nil, fmt.Errorf("cannot strip a %T: the cache of ReplicaSets must be typed", obj)
	}
	if ptr.Deref(full.Spec.Replicas, 1) != 0 || full.Status.Replicas != 0 {
		kept, err := template.StripReplicaSet(full)
		if err != nil {
			return nil, fmt.Errorf("cannot strip a ReplicaSet for the cache: %w", err)
		}
		return kept, nil
	}
	return &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{
		Namespace: full.Namespace, Name: full.Name, UID: full.UID, ResourceVersion: full.ResourceVersion,
	}}, nil
}

// slimJob removes most of a Job's spec, including the pod template.
func slimJob(obj any) (any, error) {
	if job, ok := obj.(*batchv1.Job); ok {
		job.Spec = batchv1.JobSpec{Suspend: job.Spec.Suspend, Selector: job.Spec.Selector}
	}
	return slim(obj)
}

// minimalMetadata keeps only an object's identity, its resourceVersion and the labels that name a waypoint.
func minimalMetadata(obj any) (any, error) {
	full, ok := obj.(*metav1.PartialObjectMetadata)
	if !ok {
		return nil, fmt.Errorf("cannot strip a %T: the cache of unlabeled objects must be of metadata", obj)
	}
	return &metav1.PartialObjectMetadata{
		TypeMeta: full.TypeMeta,
		ObjectMeta: metav1.ObjectMeta{
			Namespace: full.Namespace, Name: full.Name, UID: full.UID, ResourceVersion: full.ResourceVersion,
			Labels: rollout.WaypointLabels(full.Labels), CreationTimestamp: full.CreationTimestamp,
		},
	}, nil
}

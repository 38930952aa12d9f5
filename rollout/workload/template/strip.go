package template

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// DigestAnnotation replaces the pod template in cached objects. It is never written to the API server.
const DigestAnnotation = "weir.dev/template-digest"

// podLabelsAnnotation has the labels of the pod template in a cached ReplicaSet. It is never written either.
const podLabelsAnnotation = "weir.dev/pod-labels"

// kept lists the Deployment fields that the cache keeps.
var kept = map[string][]string{
	"spec":   {"paused", "replicas", "strategy", "minReadySeconds", "progressDeadlineSeconds"},
	"status": {"observedGeneration", "replicas"},
}

// keptInHandover lists the fields that the cache also keeps during a handover. They show whether the
// Deployment controller has seen the resume.
var keptInHandover = map[string][]string{
	"status": {"conditions"},
}

// StripDeployment is the cache transform for Deployments. It keeps the fields that cached decisions
// need, about a tenth of the object, and replaces the pod template with a digest.
//
// The informer must be unstructured. Typed decoding drops fields that are newer than this client
// library, so a change to such a field would go unnoticed.
func StripDeployment(obj any) (any, error) {
	full, ok := obj.(*unstructured.Unstructured)
	if !ok {
		return nil, fmt.Errorf("cannot strip a %T: the cache of Deployments must be unstructured", obj)
	}
	if _, done := full.GetAnnotations()[DigestAnnotation]; done {
		return full, nil
	}
	t, err := shared(full)
	if err != nil {
		return nil, err
	}
	digest, err := t.Digest()
	if err != nil {
		return nil, err
	}
	slim := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": full.GetAPIVersion(),
		"kind":       full.GetKind(),
	}}
	StripMetadata(slim, full, digest)

	var typed corev1.PodTemplateSpec
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(t, &typed); err != nil {
		return nil, fmt.Errorf("cannot read spec.template of Deployment %q: %w", full.GetName(), err)
	}
	NoteUsage(slim, &typed)

	if err := copyFields(slim, full, kept); err != nil {
		return nil, err
	}
	if _, hasHandoverLock := full.GetAnnotations()[v1alpha1.HandoverAnnotation]; !hasHandoverLock {
		return slim, nil
	}
	return slim, copyFields(slim, full, keptInHandover)
}

// copyFields copies the listed spec and status fields, if they are set.
func copyFields(to, from *unstructured.Unstructured, byPart map[string][]string) error {
	for part, fields := range byPart {
		for _, field := range fields {
			if v, ok, _ := unstructured.NestedFieldNoCopy(from.Object, part, field); ok {
				if err := unstructured.SetNestedField(to.Object, v, part, field); err != nil {
					return fmt.Errorf("cannot strip %s.%s of %s %q: %w", part, field, from.GetKind(), from.GetName(), err)
				}
			}
		}
	}
	return nil
}

// StripReplicaSet is the cache transform for ReplicaSets that have pods. They change with every pod, so they are
// typed, which allows protobuf. The digest covers only the typed template; see [Digests.RememberedByKnown].
func StripReplicaSet(rs *appsv1.ReplicaSet) (*appsv1.ReplicaSet, error) {
	if _, done := rs.Annotations[DigestAnnotation]; done {
		return rs, nil
	}
	digest, err := knownDigest(rs)
	if err != nil {
		return nil, err
	}
	slim := &appsv1.ReplicaSet{
		Spec: appsv1.ReplicaSetSpec{Replicas: rs.Spec.Replicas},
		Status: appsv1.ReplicaSetStatus{
			ObservedGeneration: rs.Status.ObservedGeneration,
			Replicas:           rs.Status.Replicas,
			AvailableReplicas:  rs.Status.AvailableReplicas,
			Conditions:         rs.Status.Conditions, // Empty unless pods cannot be created or deleted.
		},
	}
	StripMetadata(slim, rs, digest)
	slim.Annotations[podLabelsAnnotation] = labels.Set(rs.Spec.Template.Labels).String()
	NoteUsage(slim, &rs.Spec.Template)
	return slim, nil
}

// PodLabels returns the labels of the pods of a ReplicaSet that [StripReplicaSet] has stripped.
func PodLabels(rs *appsv1.ReplicaSet) labels.Set {
	set, _ := labels.ConvertSelectorToLabelsMap(rs.Annotations[podLabelsAnnotation]) // The API server has validated them.
	return set
}

// knownDigests caches the results of knownDigest, because every pod change updates a ReplicaSet without
// changing its template.
var knownDigests = lru.New(MaxDigests)

// knownDigest returns the digest of the template fields that this client library knows.
func knownDigest(rs *appsv1.ReplicaSet) (string, error) {
	key := objectKey{rs.UID, rs.Generation}
	if v, ok := knownDigests.Get(key); ok {
		return v.(string), nil
	}
	raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&rs.Spec.Template)
	if err != nil {
		return "", fmt.Errorf("cannot render spec.template of ReplicaSet %q: %w", rs.Name, err)
	}
	digest, err := Template(raw).Digest()
	if err == nil {
		knownDigests.Add(key, digest)
	}
	return digest, err
}

// StripMetadata copies an object's identity, owners, and the labels and annotations that Weir uses to
// slim, and adds the digest.
func StripMetadata(slim, full client.Object, digest string) {
	slim.SetName(full.GetName())
	slim.SetNamespace(full.GetNamespace())
	slim.SetUID(full.GetUID())
	slim.SetResourceVersion(full.GetResourceVersion())
	slim.SetGeneration(full.GetGeneration())
	slim.SetCreationTimestamp(full.GetCreationTimestamp())
	slim.SetDeletionTimestamp(full.GetDeletionTimestamp())
	slim.SetOwnerReferences(full.GetOwnerReferences())
	slim.SetLabels(pick(full.GetLabels(), v1alpha1.RolloutLabel, v1alpha1.ReadyWhenLabel, v1alpha1.ManagedLabel, v1alpha1.ConfigSeenLabel, HashLabel))
	annotations := pick(full.GetAnnotations(), v1alpha1.SeqAnnotation, v1alpha1.HandoverAnnotation,
		v1alpha1.ChangeAuthorAnnotation, v1alpha1.ChangedByAnnotation, v1alpha1.ChangeRefAnnotation,
		v1alpha1.PausedByAnnotation, v1alpha1.RestartRequestAnnotation, RevisionAnnotation)
	annotations[DigestAnnotation] = digest
	slim.SetAnnotations(annotations)
}

// pick copies the entries of the given keys.
func pick(from map[string]string, keys ...string) map[string]string {
	out := make(map[string]string, len(keys))
	for _, key := range keys {
		if v, ok := from[key]; ok {
			out[key] = v
		}
	}
	return out
}

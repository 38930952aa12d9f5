package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// ErrGone means that the cluster no longer has the template of a revision.
var ErrGone = errors.New("gone")

// Kind returns the kind of r's workload.
func Kind(r *v1alpha1.Rollout) string {
	if r.Spec.IsStatefulSet() {
		return v1alpha1.KindStatefulSet
	}
	return v1alpha1.KindDeployment
}

// Read reads r's workload. It is unstructured, to preserve fields that this binary does not know.
func Read(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) (*unstructured.Unstructured, error) {
	w := &unstructured.Unstructured{}
	w.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(Kind(r)))
	if err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: r.Spec.WorkloadRef.Name}, w); err != nil {
		return nil, fmt.Errorf("cannot read the %s: %w", Kind(r), err)
	}
	return w, nil
}

// Template returns the pod template that the workload w had at a revision, without the revision label.
func Template(ctx context.Context, c client.Reader, w *unstructured.Unstructured, revision string) (template.Template, error) {
	gone := func(kind string) error {
		return fmt.Errorf("its %s is %w: raise spec.revisionHistoryLimit of the %s, and put the old template back by hand", kind, ErrGone, w.GetKind())
	}
	if w.GetKind() == v1alpha1.KindStatefulSet {
		stored, err := StoredTemplate(ctx, c, w.GetNamespace(), revision)
		if apierrors.IsNotFound(err) {
			return nil, gone("ControllerRevision")
		}
		return stored, err
	}
	sets := &unstructured.UnstructuredList{}
	sets.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("ReplicaSetList"))
	if err := c.List(ctx, sets, client.InNamespace(w.GetNamespace()), client.MatchingLabels{template.HashLabel: revision}); err != nil {
		return nil, fmt.Errorf("cannot list its ReplicaSets: %w", err)
	}
	for i := range sets.Items {
		if set := &sets.Items[i]; slices.ContainsFunc(set.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == w.GetUID() }) {
			t, err := template.Of(set)
			return t.WithoutHash(), err
		}
	}
	// A version that waits or was rolled back has no ReplicaSet, but the Deployment may have its template.
	own, digest, err := Current(w)
	if err != nil || revision == template.Revision(digest) || revision == template.HexRevision(digest) {
		return own, err
	}
	selector, _, _ := unstructured.NestedStringMap(w.Object, "spec", "selector", "matchLabels")
	if err := c.List(ctx, sets, client.InNamespace(w.GetNamespace()), client.MatchingLabels(selector)); err != nil {
		return nil, fmt.Errorf("cannot list its ReplicaSets: %w", err)
	}
	for i := range sets.Items {
		if kept := template.Kept[template.Template](&sets.Items[i])[revision]; kept != nil && metav1.IsControlledBy(&sets.Items[i], w) {
			return kept, nil
		}
	}
	return nil, gone("ReplicaSet")
}

// Current returns the pod template of the workload w, and its digest.
func Current(w *unstructured.Unstructured) (t template.Template, digest string, err error) {
	if t, err = template.Of(w); err == nil {
		digest, err = t.Digest()
	}
	return t, digest, err
}

// StoredTemplate returns the template in a ControllerRevision.
func StoredTemplate(ctx context.Context, c client.Reader, namespace, revision string) (map[string]any, error) {
	kept := &appsv1.ControllerRevision{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: revision}, kept); err != nil {
		return nil, explain.Cannot("read ControllerRevision "+revision+", which has the old template", err)
	}
	return template.FromRevision(kept)
}

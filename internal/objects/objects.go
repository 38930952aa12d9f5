// Package objects has helpers for Kubernetes objects that the providers, the reconcilers and the commands share.
package objects

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// IsOlder reports whether a has an older resourceVersion than b. It returns false if they cannot be compared.
func IsOlder(a, b client.Object) bool {
	order, err := resourceversion.CompareResourceVersion(a.GetResourceVersion(), b.GetResourceVersion())
	return err == nil && order < 0
}

// NamespaceLabels returns the labels of a Namespace. They must not be modified.
func NamespaceLabels(ctx context.Context, reader client.Reader, name string) (map[string]string, error) {
	namespace := &corev1.Namespace{}
	if err := reader.Get(ctx, client.ObjectKey{Name: name}, namespace, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot read Namespace %q: %w", name, err)
	}
	return namespace.Labels, nil
}

package controller

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/analysis"
)

// namespaceTTL is how long a change of a Namespace's labels may go unnoticed.
const namespaceTTL = 10 * time.Second

// namespaceReader reads Namespaces from the API server and everything else from the cache. The
// controller may get Namespaces but not watch them, so it keeps each one for namespaceTTL.
type namespaceReader struct {
	client.Reader
	live   client.Reader
	recent *cache.Expiring
}

func withNamespaces(cached, live client.Reader) client.Reader {
	return namespaceReader{Reader: cached, live: live, recent: cache.NewExpiring()}
}

// Get implements client.Reader.
func (r namespaceReader) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	namespace, ok := obj.(*corev1.Namespace)
	if !ok {
		return r.Reader.Get(ctx, key, obj, opts...)
	}
	entry, _ := r.recent.Get(key.Name)
	if known, ok := entry.(*corev1.Namespace); ok {
		known.DeepCopyInto(namespace)
		return nil
	}
	if err := r.live.Get(ctx, key, namespace, opts...); err != nil {
		return err
	}
	r.recent.Set(key.Name, namespace.DeepCopy(), namespaceTTL)
	return nil
}

// sourceAuthorizer applies the namespaceSelector of a MetricSource to each query.
type sourceAuthorizer struct {
	reader client.Reader
	source *v1alpha1.MetricSource
}

// Authorize implements prometheus.Authorizer.
func (a sourceAuthorizer) Authorize(ctx context.Context, namespace string) error {
	wrong, err := analysis.NamespaceProblem(ctx, a.reader, a.source, namespace)
	if wrong != "" {
		return errors.New(wrong)
	}
	return err
}

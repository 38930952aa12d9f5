package controller

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/providers/istio"
)

// meshPolicies implements rollout.Policies for Istio's ambient mode. It watches the policies, because one
// may be added while a release waits and reads nothing.
type meshPolicies struct {
	// cached has the Namespaces and the Services of releases, and unlabeled all other Services.
	cached    *kindReader
	unlabeled client.Reader
	// namespaces are those that are watched, unless all are.
	namespaces []string
}

// newMeshPolicies watches each kind of policy as soon as it is installed, and reconciles the Rollouts of a namespace
// when one of its policies changes.
func newMeshPolicies(ctx context.Context, mgr manager.Manager, cached *kindReader, unlabeled client.Reader, call *trigger, options Options) (*meshPolicies, error) {
	changed := func(obj any) {
		name, _ := toolscache.DeletionHandlingObjectToName(obj) // Without a name, all namespaces are reconciled.
		for _, r := range cachedRollouts(ctx, cached, hasTraffic, client.InNamespace(name.Namespace)) {
			call.add(normal, client.ObjectKeyFromObject(r))
		}
	}
	for _, kind := range istio.AccessKinds() {
		policy := &unstructured.Unstructured{}
		policy.SetGroupVersionKind(kind)
		watch := func() error {
			informer, err := mgr.GetCache().GetInformer(ctx, policy, cache.BlockUntilSynced(false))
			if err == nil {
				_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: changed, UpdateFunc: func(_, obj any) { changed(obj) }, DeleteFunc: changed})
			}
			return err
		}
		if err := cached.whenListable(ctx, mgr, watch, options.Namespaces, policy); err != nil {
			return nil, err
		}
	}
	return &meshPolicies{cached: cached, unlabeled: unlabeled, namespaces: options.Namespaces}, nil
}

// isStale reports whether a watch has been added, but misses changes. A kind whose CRD was removed has none.
func (p *meshPolicies) isStale(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, unwatchedTimeout)
	defer cancel()
	return slices.ContainsFunc(istio.AccessKinds(), func(kind schema.GroupVersionKind) bool {
		if informers, _ := p.cached.informers(kind); len(informers) == 0 || informers.isCurrent() {
			return false
		}
		err := daemon.TryList(ctx, p.cached.live, metadataList(kind), p.namespaces)
		return !daemon.IsMissing(err) || apierrors.IsForbidden(err)
	})
}

// Check implements rollout.Policies.
func (p *meshPolicies) Check(ctx context.Context, service client.ObjectKey, copyName string, live bool) error {
	return istio.CheckAccess(ctx, policyReader{p, live}, service, copyName)
}

// Labels implements rollout.Policies.
func (p *meshPolicies) Labels(ctx context.Context, key client.ObjectKey) (map[string]string, bool) {
	if service := (&corev1.Service{}); p.cached.Get(ctx, key, service) == nil {
		return service.Labels, true
	}
	service := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}}
	err := p.unlabeled.Get(ctx, key, service)
	return service.Labels, err == nil
}

// policyReader reads what istio.CheckAccess needs, from the caches where it can.
type policyReader struct {
	*meshPolicies
	// isLive is true if kinds without a cache are read from the API server, and false if they count as empty.
	isLive bool
}

// Get implements client.Reader. A Service may have only its labels.
func (r policyReader) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if _, ok := obj.(*corev1.Service); !ok {
		return r.cached.Get(ctx, key, obj, opts...)
	}
	if labels, ok := r.Labels(ctx, key); ok {
		obj.SetLabels(labels)
		return nil
	}
	return r.cached.live.Get(ctx, key, obj, opts...) // It may be on its way from one cache to the other.
}

// List implements client.Reader.
func (r policyReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if informers, _ := r.cached.informers(r.cached.kindOf(list)); !r.isLive && !informers.hasSynced() {
		return nil
	}
	return r.cached.List(ctx, list, opts...)
}

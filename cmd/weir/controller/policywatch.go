package controller

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/providers/policy"
)

// targetIndex is the index of policies by the namespaces of their targets.
const targetIndex = "targetNamespace"

// policyWatch caches the policies of one kind. Unlike the manager's cache, it can stop, and nothing waits for it to sync.
type policyWatch struct {
	kind      policy.Kind
	informers informerSet
	stop      context.CancelFunc
}

// watchPolicies watches a kind in namespaces, or everywhere if there are none. It calls changed with each namespace
// that a change concerns.
func watchPolicies(ctx context.Context, resources dynamic.Interface, kind policy.Kind, namespaces []string, changed func(namespace string)) *policyWatch {
	if !kind.Namespaced {
		namespaces = nil
	}
	ctx, stop := context.WithCancel(ctx)
	w := &policyWatch{kind: kind, stop: stop}
	for _, namespace := range daemon.OrAll(namespaces) {
		informer := newPolicyInformer(resources.Resource(kind.GroupVersion().WithResource(kind.Resource)).Namespace(namespace), changed)
		w.informers = append(w.informers, informer)
		safe.Go(func() { informer.RunWithContext(ctx) })
		safe.Go(func() { notifyAfterSync(ctx, informer, changed) })
	}
	return w
}

func newPolicyInformer(resource dynamic.ResourceInterface, changed func(namespace string)) *trackedInformer {
	i := newTrackedInformer(&toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return resource.List(ctx, options)
		},
		WatchFuncWithContext: resource.Watch,
	}, &unstructured.Unstructured{}, 0, toolscache.Indexers{
		targetIndex: func(obj any) ([]string, error) { return obj.(*policy.Policy).Namespaces(), nil },
	})
	_, err := i.AddEventHandler(policyHandler(changed))
	utilruntime.Must(errors.Join(err, i.SetTransform(parsePolicy), i.SetWatchErrorHandlerWithContext(logWatchError))) // They fail only after Run.
	return i
}

// logWatchError logs a failed request, unless the Rollouts report it or the kind is gone.
func logWatchError(ctx context.Context, r *toolscache.Reflector, err error) {
	if !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
		toolscache.DefaultWatchErrorHandler(ctx, r, err)
	}
}

func parsePolicy(obj any) (any, error) {
	if object, ok := obj.(*unstructured.Unstructured); ok {
		return policy.Parse(object), nil
	}
	return obj, nil
}

// notifyAfterSync waits for the first list, and reports all its policies at once.
func notifyAfterSync(ctx context.Context, i *trackedInformer, changed func(namespace string)) {
	select {
	case <-i.HasSyncedChecker().Done():
		notifyNamespaces(changed, i.GetStore().List()...)
	case <-ctx.Done():
	}
}

// notifyNamespaces calls changed once for each namespace of the policies and of their targets.
func notifyNamespaces(changed func(namespace string), policies ...any) {
	namespaces := sets.New[string]()
	for _, obj := range policies {
		if deleted, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
			obj = deleted.Obj
		}
		if p, ok := obj.(*policy.Policy); ok {
			namespaces.Insert(p.Namespaces()...).Insert(p.Namespace)
		}
	}
	for namespace := range namespaces {
		changed(namespace)
	}
}

// policyHandler reports the changes after the first list. It ignores status updates.
func policyHandler(changed func(namespace string)) toolscache.ResourceEventHandler {
	return toolscache.ResourceEventHandlerDetailedFuncs{
		AddFunc: func(obj any, isInInitialList bool) {
			if !isInInitialList {
				notifyNamespaces(changed, obj)
			}
		},
		UpdateFunc: func(before, after any) {
			if a, b := before.(*policy.Policy), after.(*policy.Policy); a.UID != b.UID || a.Generation != b.Generation {
				notifyNamespaces(changed, before, after)
			}
		},
		DeleteFunc: func(obj any) { notifyNamespaces(changed, obj) },
	}
}

// list returns the cached policies that may apply to a namespace.
func (w *policyWatch) list(namespace string) policy.List {
	list := policy.List{Kind: w.kind}
	for _, informer := range w.informers {
		for _, key := range []string{namespace, metav1.NamespaceAll} {
			found, _ := informer.GetIndexer().ByIndex(targetIndex, key) // The index exists.
			for _, obj := range found {
				list.Items = append(list.Items, obj.(*policy.Policy))
			}
		}
	}
	return list
}

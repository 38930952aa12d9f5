package controller

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

const (
	// unwatchedTTL is how long a change may go unnoticed while its kind is not watched.
	unwatchedTTL = 10 * time.Second
	// unwatchedTimeout bounds a read of such a kind, so that a reconcile has time to roll back without it.
	unwatchedTimeout = 5 * time.Second
	// missingKindTTL is how long a new kind may go unnoticed if it is read only when a release starts, as
	// VerticalPodAutoscalers are.
	missingKindTTL = time.Second
)

// kindReader reads from the manager's cache, but asks the API server for an optional kind whose watch is not current.
// A kind is optional if its CRD or the permission for it may be missing. See whenListable.
type kindReader struct {
	cached, live client.Reader
	scheme       *runtime.Scheme
	// recent has the Namespaces that were read live, and the kinds that are absent.
	recent *utilcache.Expiring

	mutex    sync.RWMutex
	optional map[schema.GroupVersionKind]informerSet
}

// newKindReader returns a reader whose cached and live must be set once the manager exists.
func newKindReader() *kindReader {
	return &kindReader{scheme: daemon.NewScheme(), recent: utilcache.NewExpiring(), optional: map[schema.GroupVersionKind]informerSet{}}
}

// kindOf returns the kind of an object, or that of a list's items.
func (r *kindReader) kindOf(obj runtime.Object) schema.GroupVersionKind {
	kind, _ := apiutil.GVKForObject(obj, r.scheme) // The cache reports an unknown type.
	kind.Kind = strings.TrimSuffix(kind.Kind, "List")
	return kind
}

func (r *kindReader) informers(kind schema.GroupVersionKind) (informers informerSet, isOptional bool) {
	r.mutex.RLock()
	defer r.mutex.RUnlock()
	informers, isOptional = r.optional[kind]
	return informers, isOptional
}

// newInformer makes the informers of the manager's cache.
func (r *kindReader) newInformer(lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	kind := r.kindOf(obj)
	if _, ok := r.optional[kind]; !ok {
		return toolscache.NewSharedIndexInformer(lw, obj, resync, indexers)
	}
	informer := newTrackedInformer(lw, obj, resync, indexers)
	r.optional[kind] = append(r.optional[kind], informer)
	for other := range r.optional {
		r.recent.Delete(other) // CRDs arrive together.
	}
	return informer
}

// Get implements client.Reader. It also reads a Namespace live if the cache does not have it yet.
func (r *kindReader) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	namespace, isNamespace := obj.(*corev1.Namespace)
	if informers, isOptional := r.informers(r.kindOf(obj)); !isOptional || informers.isCurrent() {
		if err := r.cached.Get(ctx, key, obj, opts...); !isNamespace || !apierrors.IsNotFound(err) {
			return err
		}
	}
	if known, ok := r.recent.Get(key); ok && isNamespace {
		known.(*corev1.Namespace).DeepCopyInto(namespace)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, unwatchedTimeout)
	defer cancel()
	err := r.live.Get(ctx, key, obj, opts...)
	if err == nil && isNamespace {
		r.recent.Set(key, namespace.DeepCopy(), unwatchedTTL)
	}
	return err
}

// List implements client.Reader. An absent kind has only the objects that were never seen to be deleted, because an
// API server that has just restarted may refuse any kind. An unreadable kind can have others, so that is an error.
func (r *kindReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	kind := r.kindOf(list)
	informers, isOptional := r.informers(kind)
	if !isOptional || informers.isCurrent() {
		return r.cached.List(ctx, list, opts...)
	}
	// The chart turns these kinds off by withholding the permission.
	mayBeOff := kind.Kind == statefulSetKind || kind.Kind == v1alpha1.KindCassandraRollout
	isAbsent := func(err error) bool { return daemon.IsMissing(err) && (mayBeOff || !apierrors.IsForbidden(err)) }
	limited, cancel := context.WithTimeout(ctx, unwatchedTimeout)
	defer cancel()
	switch err := r.listLive(limited, isAbsent, unwatchedTTL, list, opts...); {
	case isAbsent(err):
	case apierrors.IsForbidden(err):
		return fmt.Errorf("allow Weir's controller to list and watch the kind %s: %w", kind.Kind, err)
	default:
		return err
	}
	if informers.hasSynced() {
		return r.cached.List(ctx, list, opts...)
	}
	return nil
}

// An absence is the error of a list that showed its kind to be absent.
type absence struct {
	err error
	at  time.Time
}

// listLive lists from the API server, unless an error within ttl has shown that the kind is absent. Each miss
// makes the client repeat its discovery and rebuild all mappings.
func (r *kindReader) listLive(ctx context.Context, isAbsent func(error) bool, ttl time.Duration, list client.ObjectList, opts ...client.ListOption) error {
	kind := r.kindOf(list)
	known, _ := r.recent.Get(kind)
	if last, ok := known.(absence); ok && isAbsent(last.err) && time.Since(last.at) < ttl {
		return last.err
	}
	err := r.live.List(ctx, list, opts...)
	if isAbsent(err) && !kind.Empty() {
		r.recent.Set(kind, absence{err, time.Now()}, kindPollInterval)
	}
	return err
}

// liveReader reads from the API server, but may overlook a newly installed kind for ttl.
type liveReader struct {
	client.Reader
	kinds *kindReader
	ttl   time.Duration
}

// List implements client.Reader.
func (r liveReader) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return r.kinds.listLive(ctx, meta.IsNoMatchError, r.ttl, list, opts...)
}

// whenListable makes the kinds of objects optional, and calls add as soon as they are installed and Weir may list them.
// It must be called before the manager starts.
func (r *kindReader) whenListable(ctx context.Context, mgr manager.Manager, add func() error, namespaces []string, objects ...client.Object) error {
	var kinds []schema.GroupVersionKind
	r.mutex.Lock()
	for _, obj := range objects {
		kind := r.kindOf(obj)
		kinds = append(kinds, kind)
		if _, ok := r.optional[kind]; !ok {
			r.optional[kind] = nil
		}
	}
	r.mutex.Unlock()
	return whenAvailable(ctx, mgr, kinds[0].Kind, add, func(ctx context.Context) (bool, error) {
		return mayList(ctx, r.live, namespaces, kinds...)
	})
}

// whenAvailable calls add as soon as a kind is available. A watch that is added earlier would fail and stop all
// controllers. A chart upgrade does not install new CRDs.
func whenAvailable(ctx context.Context, mgr manager.Manager, kind string, add func() error, isAvailable wait.ConditionWithContextFunc) error {
	watch := func() error {
		if err := add(); err != nil {
			return fmt.Errorf("cannot watch the kind %s: %w", kind, err)
		}
		return nil
	}
	switch ok, err := isAvailable(ctx); {
	case err != nil:
		return err
	case ok:
		return watch()
	}
	logger := log.FromContext(ctx).WithValues("kind", kind)
	logger.Info("The kind is not installed, or Weir lacks the rights for it. Looking again", "every", kindPollInterval.String())
	return daemon.Poll(mgr, kindPollInterval, func(ctx context.Context) (bool, error) {
		switch ok, err := isAvailable(ctx); {
		case err != nil:
			logger.Error(err, "Cannot look for the kind, trying again")
		case ok:
			return true, watch()
		}
		return false, nil
	})
}

// mayList reports whether the kinds can be listed in namespaces, or cluster-wide if namespaces is empty.
func mayList(ctx context.Context, live client.Reader, namespaces []string, kinds ...schema.GroupVersionKind) (bool, error) {
	for _, kind := range kinds {
		switch err := daemon.TryList(ctx, live, metadataList(kind), namespaces); {
		case daemon.IsMissing(err):
			return false, nil
		case err != nil:
			return false, fmt.Errorf("cannot tell whether %ss may be read: %w", kind.Kind, err)
		}
	}
	return true, nil
}

func metadataList(kind schema.GroupVersionKind) *metav1.PartialObjectMetadataList {
	return &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind + "List"}}
}

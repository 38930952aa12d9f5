package dashboard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// pollInterval is how often the API server and the controller's Lease are polled.
const pollInterval = 5 * time.Second

// errNotFound is returned if a release does not exist.
var errNotFound = errors.New("there is no such release: it may have been deleted")

// releases holds one cache per kind and namespace.
type releases []*kind

// rolloutsPlural is the only resource that the dashboard requires.
const rolloutsPlural = "rollouts"

// newReleases returns caches that are not started yet. namespaces is comma-separated, and empty means all.
func newReleases(c client.WithWatch, namespaces string, listedOnly bool) releases {
	var all releases
	for namespace := range strings.SplitSeq(namespaces, ",") {
		for _, k := range explain.Kinds() {
			all = append(all, &kind{Kind: k, client: c, namespace: namespace, plural: explain.Resource(k.Name), listedOnly: listedOnly})
		}
	}
	return all
}

// newClasses returns a cache of RolloutClasses. It stays empty while the CRD or the permission is missing.
func newClasses(c client.WithWatch) *kind {
	return &kind{client: c, Kind: explain.Kind{
		New:     func() explain.Object { return &v1alpha1.RolloutClass{} },
		NewList: func() explain.List { return &v1alpha1.RolloutClassList{} },
	}}
}

// newFreezes returns a cache of Freezes. It stays empty while the CRD or the permission is missing.
func newFreezes(c client.WithWatch) *kind {
	return &kind{client: c, Kind: explain.Kind{
		New:     func() explain.Object { return &v1alpha1.Freeze{} },
		NewList: func() explain.List { return &v1alpha1.FreezeList{} },
	}}
}

// follow starts the caches, which run until ctx is done. It waits up to readTimeout for each to sync or fail.
func (r releases) follow(ctx context.Context) {
	for _, k := range r {
		k.follow(ctx)
	}
	syncCtx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	// After a timeout, releases appear as they arrive.
	_ = wait.PollUntilContextCancel(syncCtx, 10*time.Millisecond, true, func(context.Context) (bool, error) {
		return !slices.ContainsFunc(r, func(k *kind) bool { return !k.isSettled() }), nil
	})
}

// of returns a cache for resource, preferring the cache for namespace. It returns nil for an unknown resource.
func (r releases) of(resource, namespace string) (found *kind) {
	for _, k := range r {
		if k.plural == resource && (found == nil || k.namespace == namespace) {
			found = k
		}
	}
	return found
}

// outage returns a warning if requests to the API server are failing, and otherwise "".
func (r releases) outage() string {
	for _, k := range r {
		if since, err := k.lastError(); err != nil && !isRefusal(err) {
			return fmt.Sprintf("Not up to date since %s: requests to the API server are failing (%v).", since.Format(time.TimeOnly), err)
		}
	}
	return ""
}

// kind caches the objects of one kind.
type kind struct {
	explain.Kind
	client    client.WithWatch
	namespace string
	// plural is the name of the resource.
	plural string
	// listedOnly disables live reads of uncached objects. The unauthenticated page sets it.
	listedOnly bool

	store *store

	mu sync.Mutex
	// err is the result of the last list request. since is when the requests began to fail.
	err   error
	since time.Time
}

// store is a cache.Store that records whether it has synced.
type store struct {
	cache.Store
	isFilled atomic.Bool
}

// Replace implements cache.Store.
func (s *store) Replace(items []any, version string) error {
	defer s.isFilled.Store(true)
	return s.Store.Replace(items, version)
}

// source is a ListWatch that disables streaming lists. They have no benefit at this scale, and not every
// API server supports them.
type source struct{ *cache.ListWatch }

// IsWatchListSemanticsUnSupported makes the reflector use plain lists.
func (source) IsWatchListSemanticsUnSupported() bool { return true }

// follow lists and watches until the context ends.
func (k *kind) follow(ctx context.Context) {
	k.store = &store{Store: cache.NewStore(cache.MetaNamespaceKeyFunc)}
	from := source{&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list := k.NewList()
			err := k.client.List(ctx, list, &client.ListOptions{Namespace: k.namespace, Limit: options.Limit, Continue: options.Continue, Raw: &options})
			k.note(err)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return k.client.Watch(ctx, k.NewList(), &client.ListOptions{Namespace: k.namespace, Raw: &options})
		},
	}}
	silent := logr.Discard() // The page reports errors itself.
	reflector := cache.NewReflectorWithOptions(from, k.New(), k.store, cache.ReflectorOptions{
		Logger: &silent,
		// Use a short backoff, so that the page recovers soon after an outage.
		Backoff: &wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Steps: 4, Cap: 4 * time.Second, Jitter: 0.1},
	})
	go reflector.RunWithContext(klog.NewContext(ctx, silent))
	go wait.UntilWithContext(ctx, k.probe, pollInterval)
}

// probe lists one object to detect an outage. A watch is not enough, because client-go treats a
// connection that a load balancer cuts off as a normal end.
func (k *kind) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	k.note(k.client.List(ctx, k.NewList(), client.InNamespace(k.namespace), client.Limit(1)))
}

// note records the result of a list request.
func (k *kind) note(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil && k.err == nil {
		k.since = time.Now()
	}
	k.err = err
}

// lastError returns the last list error and the time at which the errors began.
func (k *kind) lastError() (since time.Time, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.since, k.err
}

func (k *kind) isSettled() bool {
	_, err := k.lastError()
	return err != nil || k.store.isFilled.Load()
}

// isRefusal reports whether err means a missing permission or kind, rather than an outage.
func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || meta.IsNoMatchError(err)
}

// all returns the cached objects. They are shared and must not be modified.
func (k *kind) all() []client.Object {
	items := k.store.List()
	all := make([]client.Object, 0, len(items))
	for _, item := range items {
		if o, ok := item.(client.Object); ok {
			all = append(all, o)
		}
	}
	return all
}

// get returns an object from the cache. If the cache does not cover it, get tries a live read, because
// the user may have permission to get but not to list.
func (k *kind) get(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	if item, found, err := k.store.GetByKey(key.String()); err == nil && found {
		if o, ok := item.(client.Object); ok {
			return o, nil
		}
	}
	if k.listedOnly {
		return nil, errNotFound
	}
	if _, err := k.lastError(); err == nil && k.store.isFilled.Load() && (k.namespace == "" || k.namespace == key.Namespace) {
		return nil, errNotFound
	}
	return k.read(ctx, key)
}

// read gets an object from the API server.
func (k *kind) read(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	o := k.New()
	err := k.client.Get(ctx, key, o)
	if apierrors.IsNotFound(err) {
		return nil, errNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s %s: %w", k.plural, key, err)
	}
	return o, nil
}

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

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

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
	// After a timeout, releases appear as they arrive.
	_ = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, readTimeout, true, func(context.Context) (bool, error) {
		return !slices.ContainsFunc(r, func(k *kind) bool {
			confirmed, err := k.lastError()
			return err == nil && confirmed.IsZero() // Its first list has not ended.
		}), nil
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

// outage returns a warning if a cache is not known to be current, and otherwise "".
func (r releases) outage() string {
	now := wallClock()
	for _, k := range r {
		confirmed, err := k.lastError()
		if isRefusal(err) || err == nil && now.Sub(confirmed) <= maxCacheAge {
			continue
		}
		cause := "waiting for the API server."
		if err != nil {
			cause = fmt.Sprintf("requests to the API server are failing (%v).", err)
		}
		if confirmed.IsZero() {
			return "Not up to date: " + cause
		}
		return fmt.Sprintf("Not up to date since %s (%s): %s", confirmed.Format("15:04:05 MST"), explain.Relative(confirmed, now), cause)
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
	// err is the result of the last list request. confirmed is when the store was last known to be current.
	err       error
	confirmed time.Time
}

// store is a cache.Store that records whether it has ever synced.
type store struct {
	cache.Store
	isFilled atomic.Bool
}

// Replace implements cache.Store.
func (s *store) Replace(items []any, version string) error {
	defer s.isFilled.Store(true)
	return s.Store.Replace(items, version)
}

// confirm records that the store is current.
func (k *kind) confirm() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.confirmed, k.err = wallClock(), nil
}

// note records the error of a list request. A refusal empties the store, because nothing would update it.
func (k *kind) note(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.err = err
	if isRefusal(err) {
		k.confirmed = wallClock()
		_ = k.store.Store.Replace(nil, "") // Only an item can cause an error.
	}
}

// lastError returns when the cache was last known to be current, and the error of the last list request.
func (k *kind) lastError() (confirmed time.Time, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.confirmed, k.err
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
		all = append(all, item.(client.Object))
	}
	return all
}

// get returns an object from the cache. If the cache does not cover it, get tries a live read, because
// the user may have permission to get but not to list.
func (k *kind) get(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	if item, found, err := k.store.GetByKey(key.String()); err == nil && found {
		return item.(client.Object), nil
	}
	_, err := k.lastError()
	switch isCovered := k.namespace == "" || k.namespace == key.Namespace; {
	case k.listedOnly && isCovered && err != nil:
		return nil, err
	case k.listedOnly, isCovered && err == nil && k.store.isFilled.Load():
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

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

	"github.com/weir-dev/weir/rollout/explain"
)

// pulse is how often it is looked whether the API server answers.
const pulse = 5 * time.Second

// errNone says that there is no such release.
var errNone = errors.New("there is no such release: it may have been deleted")

// releases are those of the cluster that the user may see, by kind and namespace.
type releases []*kind

// rolloutsPlural is the name of the resource that every cluster with Weir has.
const rolloutsPlural = "rollouts"

// newReleases follows nothing yet. The namespaces are separated by commas; none stands for all.
func newReleases(c client.WithWatch, namespaces string, listedOnly bool) releases {
	var all releases
	for namespace := range strings.SplitSeq(namespaces, ",") {
		for _, k := range explain.Kinds() {
			all = append(all, &kind{Kind: k, client: c, namespace: namespace, plural: explain.Resource(k.Name), listedOnly: listedOnly})
		}
	}
	return all
}

// follow keeps them up to date until the context ends, and returns when they are known, or
// when it is known why not.
func (r releases) follow(ctx context.Context) {
	for _, k := range r {
		k.follow(ctx)
	}
	patience, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	// What is not there by then is shown when it comes.
	_ = wait.PollUntilContextCancel(patience, 10*time.Millisecond, true, func(context.Context) (bool, error) {
		return !slices.ContainsFunc(r, func(k *kind) bool { return !k.isSettled() }), nil
	})
}

// of is the kind by the name of its resource, as it is in a namespace if that is shown.
func (r releases) of(resource, namespace string) (found *kind) {
	for _, k := range r {
		if k.plural == resource && (found == nil || k.namespace == namespace) {
			found = k
		}
	}
	return found
}

// outage says since when the API server has not answered; nothing while it does.
func (r releases) outage() string {
	for _, k := range r {
		if since, err := k.trouble(); err != nil && !isRefusal(err) {
			return fmt.Sprintf("Not up to date since %s: requests to the API server are failing (%v).", since.Format(time.TimeOnly), err)
		}
	}
	return ""
}

// kind follows the objects of one kind.
type kind struct {
	explain.Kind
	client    client.WithWatch
	namespace string
	// plural is the name of the resource.
	plural string
	// listedOnly says that others than those which are followed are not read: the page is for anybody.
	listedOnly bool

	store *store

	mu sync.Mutex
	// err is what the API server answered last, and since when it has answered so.
	err   error
	since time.Time
}

// store holds what is known, and whether that is all.
type store struct {
	cache.Store
	isFilled atomic.Bool
}

// Replace is how a list comes in.
func (s *store) Replace(items []any, version string) error {
	defer s.isFilled.Store(true)
	return s.Store.Replace(items, version)
}

// source asks for plain lists. For what one person looks at, a stream of all objects has no
// advantage, and not every API server has one.
type source struct{ *cache.ListWatch }

// IsWatchListSemanticsUnSupported is how a reflector asks for that.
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
	silent := logr.Discard() // The page says what there is to say.
	reflector := cache.NewReflectorWithOptions(from, k.New(), k.store, cache.ReflectorOptions{
		Logger: &silent,
		// Somebody looks at the page, and wants to know soon when the API server is back.
		Backoff: &wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Steps: 4, Cap: 4 * time.Second, Jitter: 0.1},
	})
	go reflector.RunWithContext(klog.NewContext(ctx, silent))
	go wait.UntilWithContext(ctx, k.probe, pulse)
}

// probe asks for one object. A watch alone does not tell of an outage: the library takes an
// answer that was cut off, as by a load balancer without an API server, for one that has ended.
func (k *kind) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	k.note(k.client.List(ctx, k.NewList(), client.InNamespace(k.namespace), client.Limit(1)))
}

// note remembers what the API server has answered.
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

// trouble is why the kind is not up to date, and since when.
func (k *kind) trouble() (since time.Time, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.since, k.err
}

func (k *kind) isSettled() bool {
	_, err := k.trouble()
	return err != nil || k.store.isFilled.Load()
}

// isRefusal says whether the API server answered, and that there is nothing for the user: no
// such right, or no such kind.
func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || meta.IsNoMatchError(err)
}

// all that are known. They are shared, and so not to be changed.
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

// get finds one. Who may not list them may be allowed to read this one.
func (k *kind) get(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	if item, found, err := k.store.GetByKey(key.String()); err == nil && found {
		if o, ok := item.(client.Object); ok {
			return o, nil
		}
	}
	if k.listedOnly {
		return nil, errNone
	}
	if _, err := k.trouble(); err == nil && k.store.isFilled.Load() && (k.namespace == "" || k.namespace == key.Namespace) {
		return nil, errNone
	}
	return k.read(ctx, key)
}

// read asks the API server.
func (k *kind) read(ctx context.Context, key client.ObjectKey) (client.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	o := k.New()
	err := k.client.Get(ctx, key, o)
	if apierrors.IsNotFound(err) {
		return nil, errNone
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s %s: %w", k.plural, key, err)
	}
	return o, nil
}

package dashboard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A quiet watch looks the same as a dead one, even while other requests succeed. So the API server is asked
// to end each watch after watchTimeout. If that end arrives on time, so have all events before it.
// Otherwise the objects are listed again. Each new watch is also authorized again.
const (
	watchTimeout = 10 * time.Second
	// watchTolerance is how early or late a watch may end.
	watchTolerance = 2 * time.Second
	// listTimeout bounds the request for one page of a list.
	listTimeout = 30 * time.Second
	// relistInterval is the shortest time between two lists. It doubles while watches fail or lists are
	// refused, up to a limit below maxCacheAge.
	relistInterval, maxRelistInterval = 4 * time.Second, 16 * time.Second
	// maxCacheAge is how long a cache counts as current after a list or a watch has confirmed it.
	maxCacheAge = 20 * time.Second
)

// errWatchBroken makes the reflector list again.
var errWatchBroken = errors.New("the watch did not end on time")

// wallClock returns the time without its monotonic reading, which stands still while a machine sleeps.
func wallClock() time.Time { return time.Now().Round(0) }

// source lists and watches for the reflector of one cache.
type source struct {
	cache.ListWatch
	kind *kind
	// watchEnd is when the last watch should end. It is zero if there was none since the last list.
	watchEnd time.Time
	// interval is the time from the last list to the next.
	interval time.Duration
}

// IsWatchListSemanticsUnSupported disables streaming lists. They have no benefit at this scale, and not
// every API server supports them.
func (*source) IsWatchListSemanticsUnSupported() bool { return true }

// follow lists and watches until ctx is done.
func (k *kind) follow(ctx context.Context) {
	k.store = &store{Store: cache.NewStore(cache.MetaNamespaceKeyFunc)}
	from := &source{kind: k, interval: relistInterval}
	from.ListWithContextFunc, from.WatchFuncWithContext = from.listPage, from.nextWatch
	silent := logr.Discard() // The page reports errors itself.
	reflector := cache.NewReflectorWithOptions(from, k.New(), k.store, cache.ReflectorOptions{
		Logger: &silent,
		// Use a short backoff, so that the page recovers soon after an outage.
		Backoff: &wait.Backoff{Duration: 500 * time.Millisecond, Factor: 2, Steps: 4, Cap: 4 * time.Second, Jitter: 0.1},
	})
	go func() {
		for ; ctx.Err() == nil; from.interval = min(2*from.interval, maxRelistInterval) {
			began := time.Now()
			_ = reflector.ListAndWatchWithContext(klog.NewContext(ctx, silent)) // The next list recovers, or records its error.
			select {
			case <-ctx.Done():
			case <-time.After(from.interval - time.Since(began)):
			}
		}
	}()
}

// listPage returns one page of the most recent objects.
func (s *source) listPage(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	s.watchEnd = time.Time{}
	k, list := s.kind, s.kind.NewList()
	err := k.client.List(ctx, list, &client.ListOptions{Namespace: k.namespace, Limit: options.Limit, Continue: options.Continue})
	if err != nil {
		if k.note(err); !isRefusal(err) { // Recover soon after an outage.
			s.interval = relistInterval
		}
		return nil, fmt.Errorf("cannot list: %w", err)
	}
	return list, nil
}

// nextWatch starts a watch, provided that it follows a list or a watch that ended on time.
func (s *source) nextWatch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	k := s.kind
	if wallClock().Sub(s.watchEnd).Abs() <= watchTolerance {
		s.interval = relistInterval
	} else if !s.watchEnd.IsZero() {
		return nil, errWatchBroken
	}
	k.confirm()
	const overdue = watchTimeout + watchTolerance + time.Second
	ctx, cancel := context.WithCancel(ctx)
	deadline := time.AfterFunc(overdue, cancel)
	options.TimeoutSeconds = new(int64(watchTimeout.Seconds()))
	w, err := k.client.Watch(ctx, k.NewList(), &client.ListOptions{Namespace: k.namespace, Raw: &options})
	s.watchEnd = wallClock().Add(watchTimeout)
	if err != nil {
		return nil, fmt.Errorf("cannot watch: %w", err)
	}
	deadline.Reset(overdue) // A slow start must not make the cancellation look like an end on time.
	context.AfterFunc(ctx, w.Stop)
	return w, nil
}

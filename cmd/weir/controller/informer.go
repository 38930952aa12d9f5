package controller

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/metrics/safe"
)

// A trackedInformer knows whether it follows changes. HasSynced stays true when a watch breaks, and the error
// handler hears neither of refused connections nor of errors within a watch.
type trackedInformer struct {
	toolscache.SharedIndexInformer
	// last is the latest watch that has no initial events left to send.
	last atomic.Pointer[watch.ProxyWatcher]
}

func newTrackedInformer(lw toolscache.ListerWatcher, obj runtime.Object, resync time.Duration, indexers toolscache.Indexers) *trackedInformer {
	i, api := &trackedInformer{}, toolscache.ToListerWatcherWithContext(lw)
	i.SharedIndexInformer = toolscache.NewSharedIndexInformer(&toolscache.ListWatch{
		ListWithContextFunc: api.ListWithContext,
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			w, err := api.WatchWithContext(ctx, options)
			if err != nil {
				return nil, err
			}
			return i.track(w, ptr.Deref(options.SendInitialEvents, false)), nil
		},
	}, obj, resync, indexers)
	return i
}

// track returns a proxy for w. The informer stops it however the watch ends.
func (i *trackedInformer) track(w watch.Interface, hasInitialEvents bool) watch.Interface {
	events := make(chan watch.Event)
	proxy := watch.NewProxyWatcher(events)
	if !hasInitialEvents {
		i.last.Store(proxy)
	}
	safe.Go(func() {
		<-proxy.StopChan()
		w.Stop()
	})
	safe.Go(func() {
		defer close(events)
		for event := range w.ResultChan() {
			obj, ok := event.Object.(metav1.Object)
			isEnd := ok && event.Type == watch.Bookmark && obj.GetAnnotations()[metav1.InitialEventsAnnotationKey] == "true"
			select {
			case events <- event:
				if isEnd {
					i.last.Store(proxy)
				}
			case <-proxy.StopChan():
			}
		}
	})
	return proxy
}

// informerSet has the informers of one kind: one for each namespace, or one for all.
type informerSet []*trackedInformer

// hasSynced reports whether the informers have ever had all objects.
func (s informerSet) hasSynced() bool {
	return len(s) > 0 && !slices.ContainsFunc(s, func(i *trackedInformer) bool { return !i.HasSynced() })
}

// isCurrent reports whether the informers have all objects and follow their changes.
func (s informerSet) isCurrent() bool {
	return s.hasSynced() && !slices.ContainsFunc(s, func(i *trackedInformer) bool {
		w := i.last.Load()
		return w == nil || w.Stopping()
	})
}

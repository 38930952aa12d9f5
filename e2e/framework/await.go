package framework

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Watch watches a kind in the shop's namespace, from what the API server's cache has now.
func (s *Shop) Watch(ctx context.Context, kind client.ObjectList) (watch.Interface, error) {
	fromCache := &client.ListOptions{Namespace: s.Namespace, Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	events, err := s.Admin.Watch(ctx, kind, fromCache)
	if err != nil {
		return nil, fmt.Errorf("cannot watch %T: %w", kind, err)
	}
	return events, nil
}

// awaitChanges waits until ok is true of what read has read. Plain polling would keep the API server
// busy, so it reads after an object of a kind has changed in the shop's namespace, and once a second
// in case the watch has ended. It asks ok in between, too, because that may depend on the clock.
func (s *Shop) awaitChanges(ctx context.Context, kind client.ObjectList, timeout time.Duration, read func(context.Context) error, ok func() bool) error {
	events, err := s.Watch(ctx, kind)
	if err != nil {
		return err
	}
	defer events.Stop()
	var changed atomic.Bool
	go func() {
		for range events.ResultChan() {
			changed.Store(true)
		}
	}()
	var readAt time.Time
	return wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, timeout, true, func(ctx context.Context) (bool, error) {
		if changed.Swap(false) || time.Since(readAt) > time.Second {
			readAt = time.Now()
			if err := read(ctx); err != nil {
				return false, err
			}
		}
		return ok(), nil
	})
}

package framework

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// relistDelay is the pause between attempts to reach an API server that is down.
const relistDelay = 200 * time.Millisecond

// A Watcher records every version of some objects, beginning with their current ones. Unlike polling,
// it cannot miss a short state. If the API server ends the watch, the Watcher lists the objects again.
type Watcher[T client.Object] struct {
	cancel context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex
	versions []T
	// unread is the index of the first version that Next has not seen.
	unread int
	// added is closed and replaced when a version is added.
	added chan struct{}
	// gap is the reason for the last interruption of the watch.
	gap error
}

// Watch starts a Watcher for the objects of a list's kind, whose items have the type T.
// The Watcher runs until Stop is called or the context ends.
func Watch[T client.Object](ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) (*Watcher[T], error) {
	ctx, cancel := context.WithCancel(ctx)
	w := &Watcher[T]{cancel: cancel, done: make(chan struct{}), added: make(chan struct{})}
	open := func() (watch.Interface, error) { return w.listAndWatch(ctx, c, list, opts) }
	events, err := open()
	if err != nil {
		cancel()
		return nil, err
	}
	go w.run(ctx, events, open)
	return w, nil
}

func (w *Watcher[T]) listAndWatch(ctx context.Context, c client.WithWatch, kind client.ObjectList, opts []client.ListOption) (watch.Interface, error) {
	list, _ := kind.DeepCopyObject().(client.ObjectList)
	if err := c.List(ctx, list, opts...); err != nil {
		return nil, fmt.Errorf("cannot list %T: %w", kind, err)
	}
	if err := meta.EachListItem(list, func(item runtime.Object) error { w.add(item); return nil }); err != nil {
		return nil, fmt.Errorf("cannot read %T: %w", kind, err)
	}
	from := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: list.GetResourceVersion()}}
	events, err := c.Watch(ctx, list, append(slices.Clip(opts), from)...)
	if err != nil {
		return nil, fmt.Errorf("cannot watch %T: %w", kind, err)
	}
	return events, nil
}

func (w *Watcher[T]) run(ctx context.Context, events watch.Interface, open func() (watch.Interface, error)) {
	defer close(w.done)
	for {
		err := errors.New("the API server ended the watch")
		for event := range events.ResultChan() {
			if event.Type != watch.Error {
				w.add(event.Object)
			}
		}
		events.Stop()
		for err != nil {
			select {
			case <-ctx.Done():
				return
			case <-time.After(relistDelay):
			}
			w.mu.Lock()
			w.gap = err
			w.mu.Unlock()
			events, err = open()
		}
	}
}

func (w *Watcher[T]) add(object runtime.Object) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.versions = append(w.versions, object.(T))
	close(w.added)
	w.added = make(chan struct{})
}

// Next returns the first version for which ok is true, among those that earlier calls have not seen.
// If the context ends first, Next returns the latest version, if any, and the context's error.
func (w *Watcher[T]) Next(ctx context.Context, ok func(T) bool) (T, error) {
	for {
		w.mu.Lock()
		versions, added := w.versions, w.added
		w.mu.Unlock()
		for w.unread < len(versions) {
			w.unread++
			if version := versions[w.unread-1]; ok(version) {
				return version, nil
			}
		}
		select {
		case <-added:
		case <-ctx.Done():
			var latest T
			if len(versions) > 0 {
				latest = versions[len(versions)-1]
			}
			return latest, errors.Join(ctx.Err(), w.Gap())
		}
	}
}

// Gap returns nil if the Watcher has seen every version, or else the reason why it may have missed some.
func (w *Watcher[T]) Gap() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gap
}

// Stop ends the watch and returns all versions in order.
func (w *Watcher[T]) Stop() []T {
	w.cancel()
	<-w.done
	return w.versions
}

// Await waits for a version of an object for which ok is true, beginning with the current one.
// It calls ok only when the object changes, so ok must depend on nothing else.
func Await[T client.Object](ctx context.Context, c client.WithWatch, list client.ObjectList, key client.ObjectKey, timeout time.Duration, ok func(T) bool) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	w, err := Watch[T](ctx, c, list, Named(key)...)
	if err != nil {
		var none T
		return none, err
	}
	defer w.Stop()
	return w.Next(ctx, ok)
}

// Named returns the options that select a single object.
func Named(key client.ObjectKey) []client.ListOption {
	return []client.ListOption{client.InNamespace(key.Namespace), client.MatchingFields{"metadata.name": key.Name}}
}

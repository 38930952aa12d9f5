package httpclient

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestQueueIsFair checks that namespaces take turns, regardless of how many queries they have queued.
func TestQueueIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewFairQueue(1)
		if err := q.Enter(t.Context(), "busy"); err != nil {
			t.Fatal(err)
		}
		var order []string
		var wait sync.WaitGroup
		for _, query := range []struct{ namespace, name string }{
			{"busy", "busy 1"}, {"busy", "busy 2"}, {"busy", "busy 3"}, {"quiet", "quiet 1"}, {"other", "other 1"}, {"quiet", "quiet 2"},
		} {
			wait.Go(func() {
				if err := q.Enter(t.Context(), query.namespace); err != nil {
					t.Error(err)
				}
				order = append(order, query.name) // Only one goroutine holds the slot.
				q.Leave()
			})
			synctest.Wait() // Enqueue the queries in order.
		}
		q.Leave()
		wait.Wait()
		want := []string{"busy 1", "quiet 1", "other 1", "busy 2", "quiet 2", "busy 3"}
		if diff := cmp.Diff(want, order); diff != "" {
			t.Errorf("namespaces take turns: -want, +got:\n%s", diff)
		}
		if q.free != 1 || len(q.waiting) != 0 || len(q.turns) != 0 {
			t.Errorf("the queue has leftover state: %+v", q)
		}
	})
}

// TestQueueTimeout checks that a query that times out in the queue does not block later queries.
func TestQueueTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewFairQueue(1)
		if err := q.Enter(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := q.Enter(ctx, "b"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		q.Leave()
		if err := q.Enter(t.Context(), "c"); err != nil {
			t.Error(err)
		}
		q.Leave()
		if q.free != 1 || len(q.waiting) != 0 || len(q.turns) != 0 {
			t.Errorf("the queue has leftover state: %+v", q)
		}
	})
}

// TestQueueCancelRace checks that a slot is not lost if it is granted just as the query is canceled.
func TestQueueCancelRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 100 {
			q := NewFairQueue(1)
			if err := q.Enter(t.Context(), "a"); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				if q.Enter(ctx, "b") == nil {
					q.Leave()
				}
			}()
			synctest.Wait()
			cancel()
			q.Leave()
			<-done
			if q.free != 1 {
				t.Fatalf("a slot has leaked: %d are free", q.free)
			}
		}
	})
}

// TestQueueLimit checks that timeouts neither exceed the concurrency limit nor leak slots.
func TestQueueLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewFairQueue(3)
		var mutex sync.Mutex
		inside, most, entered := 0, 0, 0
		var wait sync.WaitGroup
		for i := range 200 {
			wait.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i%40)*time.Millisecond+time.Microsecond)
				defer cancel()
				if q.Enter(ctx, fmt.Sprint(i%7)) != nil {
					return
				}
				defer q.Leave()
				mutex.Lock()
				inside++
				entered++
				most = max(most, inside)
				mutex.Unlock()
				time.Sleep(time.Millisecond) // This uses synctest's fake clock.
				mutex.Lock()
				inside--
				mutex.Unlock()
			})
		}
		wait.Wait()
		if most != 3 || entered < 20 {
			t.Errorf("%d at a time, %d in all: want 3 at a time", most, entered)
		}
		if q.free != 3 || len(q.waiting) != 0 || len(q.turns) != 0 {
			t.Errorf("the queue has leftover state: %+v", q)
		}
	})
}

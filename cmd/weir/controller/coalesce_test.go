package controller

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// slowReader takes a second per List, and returns the state from the start of the call.
type slowReader struct {
	client.Reader
	mutex sync.Mutex
	now   string
	lists int
	err   error
}

func (r *slowReader) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	r.mutex.Lock()
	seen := r.now
	r.lists++
	r.mutex.Unlock()
	time.Sleep(time.Second)
	if services, ok := list.(*corev1.ServiceList); ok {
		services.Items = []corev1.Service{{ObjectMeta: metav1.ObjectMeta{Name: seen}}}
	}
	return r.err
}

func TestCoalescing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &slowReader{now: "first"}
		j := newCoalescingReader(r)
		var reconciles sync.WaitGroup
		ask := func(want string) {
			reconciles.Go(func() {
				var list corev1.ServiceList
				if err := j.List(t.Context(), &list, client.InNamespace("shop")); err != nil || len(list.Items) != 1 || list.Items[0].Name != want {
					t.Errorf("got %v and error %v, want the state at the time of the call: %s", list.Items, err, want)
				}
			})
		}
		ask("first")
		time.Sleep(time.Millisecond)
		r.mutex.Lock()
		r.now = "second" // The request in flight does not see this change.
		r.mutex.Unlock()
		for range 10 {
			ask("second")
		}
		reconciles.Wait()
		if r.lists != 2 {
			t.Errorf("%d lists were made for 11 callers, want 2", r.lists)
		}
		if synctest.Wait(); len(j.lists) != 0 {
			t.Errorf("%d lists are kept although no caller is waiting", len(j.lists))
		}
	})
}

func TestCoalescingErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		r := &slowReader{err: refused}
		j := newCoalescingReader(r)
		if err := j.List(t.Context(), &v1alpha1.ApprovalList{}, client.InNamespace("shop")); !errors.Is(err, refused) {
			t.Errorf("the error is %v, want that of the API server", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := j.List(ctx, &v1alpha1.ApprovalList{}, client.InNamespace("shop")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a canceled caller got error %v", err)
		}
		time.Sleep(time.Minute)
	})
}

// TestNotCoalesced checks that filtered, cluster-wide and metadata-only lists are not coalesced.
func TestNotCoalesced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &slowReader{}
		j := newCoalescingReader(r)
		var reconciles sync.WaitGroup
		for _, own := range []client.ListOption{client.MatchingLabels{"app": "web"}, client.Limit(1), client.InNamespace("")} {
			for range 2 {
				reconciles.Go(func() {
					if err := j.List(t.Context(), &corev1.ServiceList{}, client.InNamespace("shop"), own); err != nil {
						t.Error(err)
					}
				})
			}
		}
		for _, kind := range []string{"PodList", "ServiceList"} {
			metadata := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: kind}}
			reconciles.Go(func() {
				if err := j.List(t.Context(), metadata, client.InNamespace("shop")); err != nil {
					t.Error(err)
				}
			})
		}
		reconciles.Wait()
		if r.lists != 8 {
			t.Errorf("%d lists were made, want 8", r.lists)
		}
	})
}

func TestUrgentListDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newCoalescingReader(&slowReader{}), time.Now()
		var reconciles sync.WaitGroup
		for _, ctx := range []context.Context{t.Context(), context.WithValue(t.Context(), urgentKey{}, true)} {
			reconciles.Go(func() {
				if err := j.List(ctx, &corev1.ServiceList{}, client.InNamespace("shop")); err != nil || time.Since(began) != time.Second {
					t.Errorf("got error %v after %s, want a list after the time of one request", err, time.Since(began))
				}
			})
			synctest.Wait()
		}
		reconciles.Wait()
	})
}

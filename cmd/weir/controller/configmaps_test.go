package controller

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// TestConfigMapWatch checks that a closed watch resumes, and that an expired one reports a change of everything.
func TestConfigMapWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		events := []watch.Event{
			{Type: watch.Modified, Object: &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", ResourceVersion: "6"}}},
			{Type: watch.Error, Object: &apierrors.NewResourceExpired("too old").ErrStatus},
		}
		calls := make(chan string, 100)
		server := interceptor.NewClient(nil, interceptor.Funcs{
			List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				if limit := new(client.ListOptions).ApplyOptions(opts).Limit; limit != 1 {
					t.Errorf("got a list with limit %d", limit)
				}
				list.SetResourceVersion("5")
				return nil
			},
			Watch: func(_ context.Context, _ client.WithWatch, _ client.ObjectList, opts ...client.ListOption) (watch.Interface, error) {
				calls <- "watch from " + new(client.ListOptions).ApplyOptions(opts).Raw.ResourceVersion
				w := watch.NewRaceFreeFake()
				if len(events) > 0 {
					w.Action(events[0].Type, events[0].Object)
					w.Stop()
					events = events[1:]
				}
				return w, nil
			},
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		err := configMapWatch{client: server, namespace: "shop", changed: func(_ context.Context, obj client.Object) error {
			calls <- client.ObjectKeyFromObject(obj).String()
			return nil
		}}.Start(ctx)
		for len(calls) > 0 {
			got = append(got, <-calls)
		}
		if diff := cmp.Diff([]string{"shop/", "watch from 5", "shop/web", "watch from 6", "shop/", "watch from 5"}, got); diff != "" || err != nil {
			t.Errorf("error %v, -want, +got:\n%s", err, diff)
		}
	})
}

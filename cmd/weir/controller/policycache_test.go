package controller

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/providers/policy"
)

// onceWatchable is a resource whose right to watch is revoked after the first watch has begun.
type onceWatchable struct {
	dynamic.NamespaceableResourceInterface
	events *watch.RaceFreeFakeWatcher
	items  []unstructured.Unstructured
}

func (r onceWatchable) Resource(schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	return r
}

func (r onceWatchable) Namespace(string) dynamic.ResourceInterface { return r }

func (r onceWatchable) List(context.Context, metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	return &unstructured.UnstructuredList{Items: r.items}, nil
}

func (r onceWatchable) Watch(_ context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if r.events.IsStopped() || options.SendInitialEvents != nil {
		return nil, apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))
	}
	return r.events, nil
}

// TestPolicyCache checks that releases learn of policies by a watch, and by live reads once that is lost.
func TestPolicyCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		login := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "example.com/v1", "kind": "Login", "metadata": map[string]any{"namespace": "shop", "name": "staff"},
			"spec": map[string]any{"targetRef": map[string]any{"kind": "Service", "name": "web"}},
		}}
		kinds, failure := []policy.Kind{{GroupVersionKind: login.GroupVersionKind()}}, errors.New("overloaded")
		resource := onceWatchable{events: watch.NewRaceFreeFake()}
		var isNotified, isMeshStale atomic.Bool
		c := &policyCache{
			live:        fake.NewClientBuilder().WithObjects(login.DeepCopy()).Build(),
			discover:    func() ([]policy.Kind, error) { return kinds, failure },
			changed:     func(string) { isNotified.Store(true) },
			isMeshStale: func(context.Context) bool { return isMeshStale.Load() },
		}
		c.watch = func(kind policy.Kind) *policyWatch { return watchPolicies(t.Context(), resource, kind, nil, c.changed) }
		if _, err := c.List(t.Context(), "shop", true); err == nil {
			t.Error("undiscovered kinds count as absent")
		}
		failure = nil
		if err := c.Discover(t.Context()); err != nil {
			t.Fatal(err)
		}
		isRefused := func(live bool) bool {
			lists, err := c.List(t.Context(), "shop", live)
			return err == nil && (&policy.Set{Namespace: "shop", Lists: lists}).CheckService("web", "web-canary") != nil
		}
		type result struct{ notified, cached, live bool }
		for _, step := range []struct {
			name string
			act  func()
			want result
		}{
			{"at rest", func() {}, result{}},
			{"a new policy", func() { resource.events.Add(login) }, result{notified: true, cached: true, live: true}},
			{"a status update", func() { resource.events.Modify(login) }, result{cached: true, live: true}},
			{"a failed discovery", func() { failure = errors.New("overloaded") }, result{cached: true, live: true}},
			{"a lost watch", resource.events.Stop, result{notified: true, live: true}},
			{"the next poll", func() {}, result{notified: true, live: true}},
			{"a removed kind", func() { kinds, failure = nil, nil }, result{notified: true}},
			{"no kinds", func() {}, result{}},
			{"a lost watch of the mesh", func() { isMeshStale.Store(true) }, result{notified: true}},
		} {
			step.act()
			time.Sleep(kindPollInterval)
			c.poll(t.Context())
			if got := (result{isNotified.Swap(false), isRefused(false), isRefused(true)}); got != step.want {
				t.Errorf("%s: got %+v, want %+v", step.name, got, step.want)
			}
		}
	})
}

func TestFirstPoliciesNotifyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resource := onceWatchable{events: watch.NewRaceFreeFake()}
		for _, name := range []string{"staff", "guests"} {
			resource.items = append(resource.items, unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"namespace": "shop", "name": name}}})
		}
		var calls atomic.Int32
		watchPolicies(t.Context(), resource, policy.Kind{}, nil, func(string) { calls.Add(1) })
		time.Sleep(kindPollInterval)
		if got := calls.Load(); got != 1 {
			t.Errorf("got %d notifications for one namespace, want 1", got)
		}
	})
}

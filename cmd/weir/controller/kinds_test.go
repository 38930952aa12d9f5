package controller

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/istio"
)

// readerOf returns a reader that does not watch the kinds of the optional objects yet.
func readerOf(cached, live client.Reader, optional ...client.Object) *kindReader {
	r := newKindReader()
	r.cached, r.live = cached, live
	for _, obj := range optional {
		r.optional[r.kindOf(obj)] = nil
	}
	return r
}

type syncedInformer struct{ toolscache.SharedIndexInformer }

func (syncedInformer) HasSynced() bool { return true }

// markWatched makes the kind of obj current until the result is stopped.
func markWatched(r *kindReader, obj client.Object) watch.Interface {
	i := &trackedInformer{SharedIndexInformer: syncedInformer{}}
	i.last.Store(watch.NewProxyWatcher(nil))
	r.optional[r.kindOf(obj)] = append(r.optional[r.kindOf(obj)], i)
	return i.last.Load()
}

// errStalled makes a watchServer accept watches, but send nothing.
var errStalled = errors.New("stalled")

// watchServer serves watches of a kind without objects.
type watchServer struct {
	kind   schema.GroupVersionKind
	mutex  sync.Mutex
	err    error
	events *watch.RaceFreeFakeWatcher
}

func (s *watchServer) List(metav1.ListOptions) (runtime.Object, error) {
	return &unstructured.UnstructuredList{}, nil
}

func (s *watchServer) Watch(options metav1.ListOptions) (watch.Interface, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.err != nil && !errors.Is(s.err, errStalled) {
		return nil, s.err
	}
	s.events = watch.NewRaceFreeFake()
	if s.err == nil && options.SendInitialEvents != nil {
		end := &unstructured.Unstructured{}
		end.SetGroupVersionKind(s.kind)
		end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		s.events.Action(watch.Bookmark, end)
	}
	return s.events, nil
}

// end ends the open watch with status, if any, and answers later ones with err.
func (s *watchServer) end(status *apierrors.StatusError, err error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.err = err; status != nil {
		s.events.Error(&status.ErrStatus)
	}
	s.events.Stop()
}

// TestBrokenWatchHidesNoPolicy checks that an AuthorizationPolicy that the cache has missed counts for as long as
// the watch of one namespace is broken, and that the cache answers again afterward.
func TestBrokenWatchHidesNoPolicy(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role"))
	for name, tc := range map[string]struct {
		status *apierrors.StatusError
		err    error
	}{
		"Forbidden":     {nil, forbidden},
		"Refused":       {nil, syscall.ECONNREFUSED},
		"Throttled":     {apierrors.NewTooManyRequests("", 1), apierrors.NewTooManyRequests("", 1)},
		"StalledRelist": {apierrors.NewResourceExpired(""), errStalled},
	} {
		synctest.Test(t, func(t *testing.T) {
			deny := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": "security.istio.io/v1", "kind": "AuthorizationPolicy", "metadata": map[string]any{"namespace": "shop", "name": "deny"},
				"spec": map[string]any{"targetRef": map[string]any{"kind": "Service", "name": "web"}},
			}}
			web := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Labels: map[string]string{"istio.io/use-waypoint": "waypoint"}}}
			p := &meshPolicies{cached: readerOf(fleetClient(t, web, newNamespace("shop", "")), fleetClient(t, deny.DeepCopy()), deny)}
			markWatched(p.cached, deny) // The watch of another namespace keeps working.
			server := &watchServer{kind: deny.GroupVersionKind()}
			informer := p.cached.newInformer(server, deny, 0, nil)
			if err := informer.SetWatchErrorHandler(func(*toolscache.Reflector, error) {}); err != nil {
				t.Fatal(err)
			}
			go informer.RunWithContext(t.Context())
			expect := func(after time.Duration, isBroken bool) {
				t.Helper()
				time.Sleep(after)
				for _, live := range []bool{false, true} {
					err := p.Check(t.Context(), client.ObjectKeyFromObject(web), "web-canary", live)
					if errors.As(err, new(*providers.UnsupportedError)) != isBroken || p.isStale(t.Context()) != isBroken {
						t.Errorf("%s, live %t: got error %v and stale %t, want a refusal: %t", name, live, err, p.isStale(t.Context()), isBroken)
					}
				}
			}
			expect(time.Minute, false)
			server.end(tc.status, tc.err)
			expect(time.Millisecond, true)
			expect(2*time.Minute, true)
			server.end(nil, nil)
			expect(2*time.Minute, false)
		})
	}
}

// TestRemovedPoliciesAreNotStale checks that releases are no longer polled once Istio's CRDs are gone, and are
// polled again if the CRDs return before the watch does.
func TestRemovedPoliciesAreNotStale(t *testing.T) {
	var answer error
	p := &meshPolicies{cached: readerOf(nil, interceptor.NewClient(nil, interceptor.Funcs{
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error { return answer },
	}))}
	policy := &unstructured.Unstructured{}
	policy.SetGroupVersionKind(istio.AccessKinds()[0])
	markWatched(p.cached, policy).Stop()
	for _, step := range []struct {
		answer  error
		isStale bool
	}{
		{apierrors.NewNotFound(schema.GroupResource{}, ""), false},
		{&meta.NoKindMatchError{}, false},
		{nil, true},
		{apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role")), true},
		{syscall.ECONNREFUSED, true},
	} {
		if answer = step.answer; p.isStale(t.Context()) != step.isStale {
			t.Errorf("when lists end with %v, want stale %t", answer, step.isStale)
		}
	}
}

// TestCRDsArriveTogether checks that no release gets a class while Freezes still count as absent.
func TestCRDsArriveTogether(t *testing.T) {
	lists := 0
	r := readerOf(nil, interceptor.NewClient(nil, interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		lists++
		return &meta.NoKindMatchError{}
	}}), &v1alpha1.Freeze{}, &v1alpha1.RolloutClass{})
	err := r.List(t.Context(), &v1alpha1.FreezeList{})
	r.newInformer(&watchServer{}, &v1alpha1.RolloutClass{}, 0, nil)
	if err := errors.Join(err, r.List(t.Context(), &v1alpha1.FreezeList{})); err != nil || lists != 2 {
		t.Errorf("got %d lists and error %v, want 2 and none", lists, err)
	}
}

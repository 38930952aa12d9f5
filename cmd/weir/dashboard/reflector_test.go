package dashboard

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// apiFaults selects how a quietAPI misbehaves.
type apiFaults struct{ deadWatch, deadList, deniesWatch, deniesList bool }

// quietAPI serves one Rollout that never changes. Like the API server, it authorizes a watch only at its
// start, and ends it after timeoutSeconds.
type quietAPI struct {
	client.WithWatch
	mu     sync.Mutex
	faults apiFaults
	lists  int
}

var errRevoked = apierrors.NewForbidden(schema.GroupResource{Resource: rolloutsPlural}, "", errors.New("revoked"))

// run applies faults for 25 seconds, and returns the number of lists in that time.
func (a *quietAPI) run(faults apiFaults) int {
	a.mu.Lock()
	a.faults, a.lists = faults, 0
	a.mu.Unlock()
	time.Sleep(25 * time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lists
}

func (a *quietAPI) current() apiFaults {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.faults
}

func (a *quietAPI) List(ctx context.Context, list client.ObjectList, _ ...client.ListOption) error {
	switch faults := a.current(); {
	case faults.deadList:
		<-ctx.Done()
		return ctx.Err()
	case faults.deniesList:
		return errRevoked
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lists++
	list.(*v1alpha1.RolloutList).Items = []v1alpha1.Rollout{*waiting("pay")}
	return nil
}

func (a *quietAPI) Watch(_ context.Context, _ client.ObjectList, options ...client.ListOption) (watch.Interface, error) {
	if a.current().deniesWatch {
		return nil, errRevoked
	}
	w, seconds := watch.NewFake(), *(&client.ListOptions{}).ApplyOptions(options).AsListOptions().TimeoutSeconds
	time.AfterFunc(time.Duration(seconds)*time.Second, func() {
		if !a.current().deadWatch {
			w.Stop()
		}
	})
	return w, nil
}

// TestCacheAge checks that a cache is current, empty or reported as stale, and that it recovers.
func TestCacheAge(t *testing.T) {
	for name, tc := range map[string]struct {
		faults           apiFaults
		relists, isStale bool
		err              error
	}{
		"Quiet":        {},
		"DeadWatch":    {faults: apiFaults{deadWatch: true}, relists: true},
		"DeadNetwork":  {faults: apiFaults{deadWatch: true, deadList: true}, isStale: true},
		"WatchRevoked": {faults: apiFaults{deniesWatch: true}, relists: true},
		"AllRevoked":   {faults: apiFaults{deniesWatch: true, deniesList: true}, err: errRevoked},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api, key := &quietAPI{}, client.ObjectKeyFromObject(waiting("pay"))
				caches := releases{newReleases(api, "", true).of(rolloutsPlural, "")}
				caches.follow(t.Context())
				lists := api.run(tc.faults)
				_, err := caches[0].get(t.Context(), key)
				if outage := caches.outage(); (lists > 0) != tc.relists || strings.HasPrefix(outage, "Not up to date since") != tc.isStale || !errors.Is(err, tc.err) {
					t.Errorf("got %d lists, warning %q and error %v", lists, outage, err)
				}
				api.run(apiFaults{})
				if _, err := caches[0].get(t.Context(), key); err != nil || caches.outage() != "" {
					t.Errorf("after the fault, got warning %q and error %v", caches.outage(), err)
				}
			})
		})
	}
}

// TestRelistBackoff checks that failing watches cause ever fewer lists, but enough to keep the page current.
func TestRelistBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &quietAPI{}
		caches := releases{newReleases(api, "", true).of(rolloutsPlural, "")}
		caches.follow(t.Context())
		api.run(apiFaults{deniesWatch: true})
		for range 10 {
			if lists := api.run(apiFaults{deniesWatch: true}); lists > 2 || caches.outage() != "" {
				t.Fatalf("got %d lists and the warning %q", lists, caches.outage())
			}
		}
	})
}

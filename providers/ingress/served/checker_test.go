package served

import (
	"cmp"
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ingress"
)

// cluster simulates two replicas of ingress-nginx behind a headless Service, without a network or real
// time. Only the second replica has faults.
type cluster struct {
	client.Client
	t       *testing.T
	checker *Checker

	mutex sync.Mutex
	// lag is how long the second replica takes to learn a number. broken replaces its answers.
	lag             time.Duration
	broken          http.Handler
	written         []written
	requests, wakes int
}

type written struct {
	value string
	at    time.Time
}

const second = "192.0.2.2"

func checkIngress() *networkingv1.Ingress {
	return &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{Namespace: "weir", Name: "weir-check-nginx-canary"}}
}

func simulate(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()
	objects := []client.Object{checkIngress()}
	for _, class := range []string{"nginx", "other"} {
		objects = append(objects, &networkingv1.Ingress{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: class, Labels: map[string]string{v1alpha1.ManagedLabel: "web"}},
			Spec:       networkingv1.IngressSpec{IngressClassName: &class},
		})
	}
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, Client: fake.NewClientBuilder().WithObjects(objects...).Build()}
		c.checker = New(Options{
			Classes: map[string][]*url.URL{"nginx": {{Scheme: "http", Host: "nginx.example"}}}, Namespace: "weir", Client: c, Live: c,
			Resolve: func(context.Context, string, string) ([]netip.Addr, error) {
				return []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr(second)}, nil
			},
			Wake: func(types.NamespacedName) { c.locked(func() { c.wakes++ }) },
		})
		c.checker.checks["nginx"].prober.transport = c
		go func() { _ = c.checker.Start(t.Context()) }()
		test(t, c)
	})
}

func (c *cluster) locked(do func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	do()
}

func (c *cluster) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	c.locked(func() {
		c.written = append(c.written, written{o.GetAnnotations()[ingress.HeaderValueAnnotation], time.Now()})
	})
	return c.Client.Patch(ctx, o, patch, options...)
}

func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.requests++
	value, isSecond := "", r.URL.Hostname() == second
	for _, w := range c.written {
		if !isSecond || time.Since(w.at) >= c.lag {
			value = w.value
		}
	}
	backend := Backend(Stable)
	switch {
	case isSecond && c.broken != nil:
		backend = c.broken
	case r.Header.Get(numberHeader) == cmp.Or(value, "always"):
		backend = Backend(Canary)
	}
	r.Header.Set("X-Scheme", "http")
	response := httptest.NewRecorder()
	backend.ServeHTTP(response, r)
	return response.Result(), nil
}

func (c *cluster) follow(state string, releasing bool) ingress.Report {
	return c.checker.Follow(c.t.Context(), "nginx", ingress.Subject{Name: "web", State: state, Releasing: releasing})
}

// wantAppliedAfter checks how long it takes to confirm a new state. The tolerance allows for slowInterval.
func (c *cluster) wantAppliedAfter(state string, want time.Duration) {
	c.t.Helper()
	start := time.Now()
	for !c.follow(state, false).InForce && time.Since(start) < time.Minute {
		time.Sleep(10 * time.Millisecond)
	}
	if got := time.Since(start); got < want || got > want+want/10+slowInterval/2 {
		c.t.Errorf("state %q was applied after %s, want %s", state, got, want)
	}
}

func (c *cluster) has(name string) bool {
	return c.Get(c.t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, &networkingv1.Ingress{}) == nil
}

func TestVerdicts(t *testing.T) {
	for name, tc := range map[string]struct {
		broken http.Handler
		want   ingress.Verdict
	}{
		"obeys":         {nil, ingress.Obeys},
		"always canary": {Backend(Canary), ingress.Ignores},
		"always stable": {Backend(Stable), ingress.Ignores},
		"not found":     {http.NotFoundHandler(), ingress.Silent},
		"redirect":      {http.RedirectHandler("/login", http.StatusFound), ingress.Silent},
		"other text":    {Backend("canary islands"), ingress.Silent},
	} {
		t.Run(name+" before a release", func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.locked(func() { c.broken = tc.broken })
				if got := c.follow("", true); got.Verdict != tc.want {
					t.Errorf("got %+v, want verdict %d", got, tc.want)
				}
				c.locked(func() { c.broken = nil })
				time.Sleep(2 * slowInterval)
				if got, want := c.follow("", true), (ingress.Report{Verdict: ingress.Obeys, Controller: ingress.NGINX, InForce: true}); got != want {
					t.Errorf("after the repair: got %+v, want %+v", got, want)
				}
			})
		})
		t.Run(name+" during a release", func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				c.wantAppliedAfter("25", settle)
				c.locked(func() { c.broken, c.wakes = tc.broken, 0 })
				time.Sleep(7 * time.Second)
				if got := c.follow("25", true); got.Verdict != tc.want || got.InForce != (tc.broken == nil) {
					t.Errorf("got %+v, want verdict %d", got, tc.want)
				}
				if c.has("nginx") != (tc.want != ingress.Ignores) || !c.has("other") {
					t.Errorf("canary Ingress of this class is left: %t, of another: %t", c.has("nginx"), c.has("other"))
				}
				if tc.broken == nil {
					return
				}
				c.locked(func() {
					if c.wakes == 0 {
						t.Error("the Rollout was not woken")
					}
				})
				c.wantAppliedAfter("", verdictTimeout)
			})
		})
	}
}

func TestSlowReplica(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		const lag = 20 * time.Second
		c.locked(func() { c.lag = lag })
		c.wantAppliedAfter("25", lag+settle)
		// A pending number does not confirm a later change.
		c.follow("50", true)
		time.Sleep(lag / 2)
		c.wantAppliedAfter("0", lag/2+lag+settle)
		if !c.has("nginx") {
			t.Error("a slow controller was taken for one that ignores the annotations")
		}
	})
}

func TestQuietBetweenReleases(t *testing.T) {
	for name, release := range map[string]func(*cluster){
		"none yet": func(c *cluster) { c.follow("", false) },
		"ended": func(c *cluster) {
			c.wantAppliedAfter("25", settle)
			c.wantAppliedAfter("", settle)
			time.Sleep(2 * linger)
		},
		"Rollout gone": func(c *cluster) { c.follow("25", true); time.Sleep(forgetAfter + slowInterval) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *cluster) {
				release(c)
				c.locked(func() { c.requests, c.written = 0, nil })
				time.Sleep(time.Minute)
				c.locked(func() {
					if c.requests+len(c.written) > 0 {
						t.Errorf("%d requests and %d writes", c.requests, len(c.written))
					}
				})
			})
		})
	}
}

func TestCheckDeletedAndCreatedAgain(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.wantAppliedAfter("25", settle)
		c.wantAppliedAfter("50", settle)
		if err := c.Delete(t.Context(), checkIngress()); err != nil {
			t.Fatal(err)
		}
		c.locked(func() { c.written = nil })
		time.Sleep(2 * verdictTimeout)
		if got := c.follow("50", true); got.Verdict != ingress.Silent || !strings.Contains(got.Trouble, "which Weir's chart creates") || !c.has("nginx") {
			t.Errorf("got %+v, want silence that names the Ingress, and no withdrawal", got)
		}
		if err := c.Create(t.Context(), checkIngress()); err != nil {
			t.Fatal(err)
		}
		c.wantAppliedAfter("75", settle)
	})
}

// TestMixedReplicas checks that a good replica does not hide a bad one behind the same address.
func TestMixedReplicas(t *testing.T) {
	s, now := standing{verdict: ingress.Obeys}, time.Now()
	for i := range 10 {
		s.judge(finding{outcome: []outcome{alwaysStable, current}[i%2]}, false, now.Add(time.Duration(i)*slowInterval))
	}
	if s.verdict != ingress.Ignores {
		t.Errorf("got verdict %d", s.verdict)
	}
}

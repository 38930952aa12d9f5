package region

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout"
)

var shop = Scope{Cluster: "us", Namespace: "shop", Kind: v1alpha1.KindRollout}

// watched is a Watches whose cluster has the Rollout api. Its network is in memory, so that time can be faked.
type watched struct {
	*fixture
	*Watches
	t *testing.T
	// events go to the open watch.
	events chan string
	// refusal is the status code for new watches, if not 0.
	refusal                         atomic.Int32
	cut, hung, unneeded, localDown  atomic.Bool
	lists, open, wakeUps, localGets atomic.Int32
	resumedAt                       atomic.Value
}

func (w *watched) Needs(context.Context, Scope) bool { return !w.unneeded.Load() }
func (w *watched) ObjectChanged(context.Context, Scope, client.Object, client.Object) {
	w.wakeUps.Add(1)
}
func (w *watched) ScopeChanged(context.Context, Scope) { w.wakeUps.Add(1) }

func (w *watched) serve(out http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method != http.MethodGet || r.URL.Path != "/apis/weir.dev/v1alpha1/namespaces/shop/rollouts":
		http.NotFound(out, r)
	case r.FormValue("watch") == "":
		w.lists.Add(1)
		_, _ = io.WriteString(out, `{"metadata": {"resourceVersion": "1"}, "items": [{"metadata": {"name": "api", "resourceVersion": "1"}}]}`)
	case w.refusal.Load() != 0:
		out.WriteHeader(int(w.refusal.Load()))
	default:
		w.resumedAt.Store(r.FormValue("resourceVersion"))
		w.open.Add(1)
		defer w.open.Add(-1)
		length, _ := time.ParseDuration(r.FormValue("timeoutSeconds") + "s")
		for event, end := "", time.After(length); ; {
			_, _ = io.WriteString(out, event)
			_ = http.NewResponseController(out).Flush()
			select {
			case event = <-w.events:
			case <-end:
				if event = ""; !w.hung.Load() {
					return
				}
			case <-r.Context().Done():
				return
			}
		}
	}
}

// lossyConn drops what is written while cut is true.
type lossyConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c lossyConn) Write(p []byte) (int, error) {
	if c.cut.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// withWatch runs a test once the first list has arrived.
func withWatch(t *testing.T, test func(*testing.T, *watched)) {
	synctest.Test(t, func(t *testing.T) {
		w, listener := &watched{t: t, events: make(chan string)}, bufconn.Listen(1<<16)
		server := &httptest.Server{Listener: listener, Config: &http.Server{}, EnableHTTP2: true}
		w.fixture = newFixtureOn(t, server, w.serve)
		server.URL = "https://127.0.0.1" // The certificate has this address. It is never dialed.
		must(t, w.api.Update(t.Context(), w.secret(t, "good")))
		w.dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := listener.DialContext(ctx)
			return lossyConn{conn, &w.cut}, err
		}
		w.local = interceptor.NewClient(w.api, interceptor.Funcs{
			Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
				if w.localGets.Add(1); w.localDown.Load() {
					return errors.New("connection refused")
				}
				return c.Get(ctx, key, obj)
			},
		})
		w.Watches = NewWatches(w.Clusters, w.api, w)
		var running sync.WaitGroup
		running.Go(func() { _ = w.Start(t.Context()) })
		t.Cleanup(func() { running.Wait(); time.Sleep(time.Hour) }) // Idle connections close meanwhile.
		w.expect(0, rollout.ErrNotSynced.Error(), 0)
		w.expect(time.Second, "version 1", 1)
		test(t, w)
	})
}

// expect waits, and then checks the result for the Rollout api and the number of wake-ups since the last call.
func (w *watched) expect(after time.Duration, want string, wakeUps int32) {
	w.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	woken := w.wakeUps.Swap(0)
	obj, err := w.Get(shop, "api")
	got := fmt.Sprint(err)
	if err == nil {
		got = "version " + obj.GetResourceVersion()
	}
	if !strings.Contains(got, want) || woken != wakeUps || apierrors.IsNotFound(err) != (want == "not found") {
		w.t.Fatalf("got %q after %d wake-ups, want %q after %d", got, woken, want, wakeUps)
	}
}

func (w *watched) send(event, name string, version int) {
	w.events <- fmt.Sprintf(`{"type": %q, "object": {"metadata": {"name": %q, "resourceVersion": "%d"}}}`, event, name, version)
}

func TestWatchFollows(t *testing.T) {
	withWatch(t, func(t *testing.T, w *watched) {
		w.send("MODIFIED", "api", 2)
		w.expect(0, "version 2", 1)
		if n := w.localGets.Load(); n != 2 {
			t.Errorf("%d live reads, want those of the RemoteCluster and its Secret", n)
		}
		w.send("BOOKMARK", "", 3)
		w.expect(10*time.Minute, "version 2", 0)
		if w.lists.Load() != 1 || w.resumedAt.Load() != "3" {
			t.Errorf("%d lists and a watch from version %v, want one list and the bookmark's version", w.lists.Load(), w.resumedAt.Load())
		}
		w.send("DELETED", "api", 4)
		w.expect(0, "not found", 1)
		w.events <- `{"type": "ERROR", "object": {"kind": "Status", "status": "Failure", "reason": "Expired", "code": 410}}`
		w.expect(0, "version 1", 1)
		w.unneeded.Store(true)
		if time.Sleep(checkEvery); w.open.Load() != 0 {
			t.Error("the watch outlives its use")
		}
	})
}

func TestWatchIsCutOff(t *testing.T) {
	withWatch(t, func(_ *testing.T, w *watched) {
		w.cut.Store(true)
		w.expect(15*time.Second, rollout.ErrNotSynced.Error(), 0)
		w.expect(10*time.Second, "does not answer", 1)
		w.expect(time.Minute, "does not answer", 0)
		w.cut.Store(false)
		w.expect(10*time.Second, "version 1", 1)
	})
}

// TestWatchIsRefused begins with a watch that falls silent, although its connection answers pings.
func TestWatchIsRefused(t *testing.T) {
	for code, want := range map[int32]string{403: "remoteReader.namespaces", 404: "install Weir there", 429: "does not answer"} {
		withWatch(t, func(_ *testing.T, w *watched) {
			w.refusal.Store(code)
			w.hung.Store(true)
			w.expect(renewAfter+timeout, want, 1)
			w.expect(time.Minute, want, 0)
			w.refusal.Store(0)
			w.expect(retryEvery, "version 1", 1)
		})
	}
}

func TestWatchFollowsItsSettings(t *testing.T) {
	withWatch(t, func(t *testing.T, w *watched) {
		w.localDown.Store(true)
		w.expect(checkEvery, "version 1", 0)
		w.localDown.Store(false)
		must(t, w.api.Update(t.Context(), w.secret(t, "expired")))
		w.expect(checkEvery, "accepts ServiceAccount tokens", 1)
		must(t, w.api.Update(t.Context(), w.secret(t, "good")))
		w.expect(checkEvery, "version 1", 1)

		remote, err := w.read(t.Context(), "us")
		must(t, err)
		remote.Spec.AllowedNamespaces = nil
		must(t, w.api.Update(t.Context(), remote))
		if w.expect(checkEvery, "spec.allowedNamespaces", 1); w.open.Load() != 0 {
			t.Error("the watch outlives its permission")
		}
		must(t, w.api.Delete(t.Context(), remote))
		w.expect(time.Minute, `RemoteCluster "us" does not exist`, 1)
	})
}

// TestWatchReplacesProbe relies on a server that fails every probe.
func TestWatchReplacesProbe(t *testing.T) {
	withWatch(t, func(t *testing.T, w *watched) {
		cluster, err := w.Connect(t.Context(), "us", "shop")
		must(t, err)
		cluster.user.Store(new("reader"))
		_, err = cluster.username(t.Context())
		must(t, err)
		w.unneeded.Store(true)
		time.Sleep(checkEvery)
		if _, err := cluster.username(t.Context()); err == nil {
			t.Error("the cluster is not probed after the watch has ended")
		}
	})
}

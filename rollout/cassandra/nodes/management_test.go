package nodes

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// TestStopped checks that Cassandra counts as stopped only after two consecutive 204 responses.
func TestStopped(t *testing.T) {
	var status atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.URL.Path != "/api/v0/lifecycle/pid" {
			t.Errorf("got %s %s", r.Method, r.URL)
		}
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	c := newClient(func(Target) (connection, error) { return nil, errors.New("connection refused") })
	c.dialer = &net.Dialer{}
	target := Target{Pod: "a", IP: "127.0.0.1", ManagementPort: int32(server.Listener.Addr().(*net.TCPAddr).Port)}
	for i, poll := range []struct {
		status int32
		want   bool
	}{{204, false}, {204, true}, {200, false}, {204, false}, {500, false}, {500, false}, {404, false}, {204, false}, {204, true}} {
		status.Store(poll.status)
		if got := c.Ask(t.Context(), []Target{target})["a"].Stopped; got > 0 != poll.want {
			t.Errorf("poll %d, status %d: stopped for %s", i, poll.status, got)
		}
	}
}

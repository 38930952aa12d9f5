package prometheus

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// resolverAt returns a resolver that asks only the DNS server at an address.
func resolverAt(address net.Addr) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dial(ctx, "udp", address.String())
	}}
}

// TestDialErrors checks that the error names the failed step if packets are dropped or rejected, as by a
// NetworkPolicy.
func TestDialErrors(t *testing.T) {
	listen := func() net.PacketConn {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	silent, closed := listen(), listen()
	_ = closed.Close()
	// A connection whose packets are dropped waits until the dialer gives up.
	drop := func(ctx context.Context, _, _ string, _ syscall.RawConn) error {
		<-ctx.Done()
		return ctx.Err()
	}
	const timeout = 50 * time.Millisecond
	for name, tc := range map[string]struct {
		host   string
		dialer *net.Dialer
		want   string
	}{
		"DNS is dropped":        {"prometheus.test", &net.Dialer{Timeout: timeout, Resolver: resolverAt(silent.LocalAddr())}, "cannot resolve prometheus.test: DNS"},
		"DNS is rejected":       {"prometheus.test", &net.Dialer{Resolver: resolverAt(closed.LocalAddr())}, "cannot resolve prometheus.test: DNS"},
		"connection is dropped": {"127.0.0.1", &net.Dialer{Timeout: timeout, ControlContext: drop}, "no connection to 127.0.0.1:9090: the attempt timed out (check that Weir's NetworkPolicy"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := New(v1alpha1.PrometheusSource{URL: "http://" + tc.host + ":9090"}, nil, Options{Dial: tc.dialer.DialContext})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			err = s.Check(t.Context())
			got, ok := errors.AsType[*metrics.Error](err)
			if !ok || got.Failure != metrics.SourceUnavailable || !strings.Contains(got.Error(), tc.want) {
				t.Fatalf("got %v, want an unavailable source with %q", err, tc.want)
			}
			if again := s.Check(t.Context()); again == nil || again.Error() != got.Error() {
				t.Errorf("the same cause gives another text, which rewrites the status:\n%v\n%v", got, again)
			}
		})
	}
}

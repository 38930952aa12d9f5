package nodes

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/rollout/region"
)

// TestDialEnds checks that connect times out if packets are dropped or the TLS handshake hangs.
func TestDialEnds(t *testing.T) {
	for name, dial := range map[string]region.DialFunc{
		"Dropped":     func(ctx context.Context, _, _ string) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() },
		"NoHandshake": func(context.Context, string, string) (net.Conn, error) { near, _ := net.Pipe(); return near, nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				_, err := connect(dial, Target{IP: "192.0.2.1", Port: 9042, Access: &Access{TLS: &tls.Config{MinVersion: tls.VersionTLS12}}})
				if took := time.Since(began); Silence(err) != "no answer" || took > dialTimeout {
					t.Errorf("after %s: %v", took, err)
				}
			})
		})
	}
}

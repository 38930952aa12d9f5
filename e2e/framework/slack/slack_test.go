package slack

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-logr/logr/testr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/rollout/people"
	client "github.com/weir-dev/weir/rollout/people/slack"
)

// connect connects Weir's client to a local mock until the test ends.
func connect(t *testing.T, s *Slack, answerer *people.Answerer) *client.Socket {
	t.Helper()
	ctx := log.IntoContext(t.Context(), testr.New(t))
	address := ""
	listen := func(ctx context.Context, network, _ string) (net.Listener, error) {
		l, err := (&net.ListenConfig{}).Listen(ctx, network, "127.0.0.1:0")
		if err == nil {
			address = l.Addr().String()
		}
		return l, err
	}
	network, err := Serve(ctx, s, listen, t.TempDir(), Addresses{Names: "127.0.0.1", Hooks: "127.0.0.1", App: "127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(filepath.Clean(network.CA))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	trust := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	socket := &client.Socket{
		Client: &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: trust}}, Dial: dial, TLS: trust,
		Token: BotToken, AppToken: SocketToken, Secret: "app", Faults: &people.ButtonFaults{}, Answerer: answerer,
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- socket.Listen(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-ended //nolint:errcheck // The error is the context's cancellation.
	})
	for deadline := time.Now().Add(10 * time.Second); !s.Connected(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the client does not connect; refused were %q", s.Refused())
		}
	}
	return socket
}

// TestForgedPress checks that Weir does not acknowledge a press of an unknown button, so Slack shows an error.
func TestForgedPress(t *testing.T) {
	s := &Slack{}
	connect(t, s, &people.Answerer{Count: func(string) {}})
	if err := s.Forge(Member{ID: "U0", Team: Team}, "garbage"); !errors.Is(err, ErrNotAcknowledged) {
		t.Errorf("garbage is acknowledged: %v", err)
	}
}

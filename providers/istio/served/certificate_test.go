package served

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/structpb"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestServerNames(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	chain, key, err := cert.GenerateSelfSignedCertKey("istiod.mesh.svc", nil, []string{"xds.example.test"})
	check(err)
	foreign, _, err := cert.GenerateSelfSignedCertKey("istiod.mesh.svc", nil, nil)
	check(err)
	pair, err := tls.X509KeyPair(chain, key)
	check(err)
	listener, server := bufconn.Listen(1<<20), grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&pair)))
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	for _, tc := range []struct {
		host    string
		roots   []byte
		trusted bool
	}{
		{"istiod.mesh.svc", chain, true},
		{"istiod.mesh", chain, true},
		{"istiod-1-31.mesh.svc.cluster.local", chain, true},
		{"istiod-revision-tag-prod.mesh.svc", chain, true},
		{"xds.example.test", chain, true},
		{"istiod.other.svc", chain, false},
		{"istiod.mesh.example.test", chain, false},
		{"istiod.mesh.svc", foreign, false},
	} {
		options := Options{
			Address: tc.host + ":15012", CA: filepath.Join(t.TempDir(), "root-cert.pem"),
			Dial: func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) },
		}
		check(os.WriteFile(options.CA, tc.roots, 0o600))
		conn, err := options.connect()
		check(err)
		err = conn.Invoke(t.Context(), "/no/method", &structpb.Struct{}, &structpb.Struct{})
		if (status.Code(err) == codes.Unimplemented) != tc.trusted {
			t.Errorf("%s: got %v, want trusted to be %t", tc.host, err, tc.trusted)
		}
		check(conn.Close())
	}
}

func TestConnectionAdvice(t *testing.T) {
	for want, failure := range map[string]error{
		"NetworkPolicy":   os.ErrDeadlineExceeded,
		"istiod-REVISION": &net.DNSError{Err: "no such host", IsNotFound: true},
	} {
		c := New(Options{Address: "istiod.mesh.svc:15010", Dial: func(context.Context, string) (net.Conn, error) { return nil, failure }})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		go func() { _ = c.Start(ctx) }()
		if _, err := c.Served(ctx, client.ObjectKey{Name: "web"}, client.ObjectKey{}, 80); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", failure, err, want)
		}
		cancel()
	}
}

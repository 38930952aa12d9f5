package prometheus

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// respondOne sends the response that Check expects.
var respondOne = respond(http.StatusOK, success("scalar", `[1,"1"]`))

// guarded returns a handler that responds with 401 unless pass accepts the request.
func guarded(pass func(*http.Request) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !pass(r) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		respondOne(w, r)
	}
}

// connect creates a Source with the given configuration and calls Check.
func connect(t *testing.T, url, cfg string, d Dial, timeout time.Duration) error {
	t.Helper()
	s, err := New(v1alpha1.PrometheusSource{URL: url}, []byte(cfg), Options{Dial: d, Timeout: timeout})
	if err != nil {
		return err
	}
	t.Cleanup(s.Close)
	return s.Check(t.Context())
}

func TestCredentials(t *testing.T) {
	basic := guarded(func(r *http.Request) bool {
		user, password, ok := r.BasicAuth()
		return ok && user == "weir" && password == "pass"
	})
	bearer := guarded(func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer token" })
	tenant := guarded(func(r *http.Request) bool {
		return r.Header.Get("X-Scope-OrgID") == "shop" && r.UserAgent() == "weir"
	})
	cases := map[string]struct {
		reason  string
		handler http.HandlerFunc
		config  string
		err     string
	}{
		"Basic":       {reason: "user and password", handler: basic, config: "basic_auth: {username: weir, password: pass}"},
		"BasicWrong":  {reason: "a wrong password is refused by the server", handler: basic, config: "basic_auth: {username: weir, password: wrong}", err: "401"},
		"Bearer":      {reason: "a token", handler: bearer, config: "authorization: {credentials: token}"},
		"BearerNone":  {reason: "a required token is missing", handler: bearer, err: "401"},
		"Headers":     {reason: "custom headers and the user agent are sent", handler: tenant, config: "http_headers: {X-Scope-OrgID: {values: [shop]}}"},
		"HeadersNone": {reason: "the required headers are missing", handler: tenant, err: "401"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(tc.handler)
			t.Cleanup(server.Close)
			err := connect(t, server.URL, tc.config, dial, 5*time.Second)
			if tc.err == "" && err != nil || tc.err != "" && (err == nil || !strings.Contains(err.Error(), tc.err)) {
				t.Errorf("%s: got %v, want %q", tc.reason, err, tc.err)
			}
		})
	}
}

// clientCertificate returns a self-signed certificate and its key.
func clientCertificate(t *testing.T) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := x509.MarshalECPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: raw}))
}

func TestTLS(t *testing.T) {
	certificate, key := clientCertificate(t)
	server := httptest.NewUnstartedServer(guarded(func(r *http.Request) bool { return len(r.TLS.PeerCertificates) == 1 }))
	server.TLS = tlsAskingForClients()
	server.StartTLS()
	t.Cleanup(server.Close)
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	indent := func(s string) string { return strings.ReplaceAll("|\n"+strings.TrimSpace(s), "\n", "\n    ") }

	withCA := "tls_config:\n  ca: " + indent(ca) + "\n  server_name: example.com\n"
	withBoth := withCA + "  cert: " + indent(certificate) + "\n  key: " + indent(key) + "\n"
	cases := map[string]struct{ reason, url, config, err string }{
		"NoCA":      {reason: "an unknown authority is refused", url: server.URL, err: "certificate signed by unknown authority"},
		"CA":        {reason: "the server is trusted, but requires a client certificate", url: server.URL, config: withCA, err: "401"},
		"Client":    {reason: "the client certificate is accepted", url: server.URL, config: withBoth},
		"WrongName": {reason: "the name is checked", url: server.URL, config: strings.Replace(withCA, "example.com", "other.com", 1), err: "not other.com"},
		"Plain":     {reason: "plain HTTP is sent to an HTTPS port", url: strings.Replace(server.URL, "https", "http", 1), err: "400"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			err := connect(t, tc.url, tc.config, dial, 5*time.Second)
			if tc.err == "" && err != nil || tc.err != "" && (err == nil || !strings.Contains(err.Error(), tc.err)) {
				t.Errorf("%s: got %v, want %q", tc.reason, err, tc.err)
			}
		})
	}
	plain := httptest.NewServer(respondOne)
	t.Cleanup(plain.Close)
	if err := connect(t, strings.Replace(plain.URL, "http", "https", 1), "", dial, 5*time.Second); err == nil || !strings.Contains(err.Error(), "HTTP response to HTTPS client") {
		t.Errorf("https on a port of http: got %v", err)
	}
}

func oauthConfig(url string) string {
	return fmt.Sprintf("oauth2: {client_id: weir, client_secret: s3cr3t, token_url: %q}", url)
}

func TestOAuth2(t *testing.T) {
	var fetched atomic.Int32
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fetched.Add(1)
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"access_token":"token","token_type":"bearer","expires_in":3600}`)
	}))
	t.Cleanup(tokens.Close)
	server := httptest.NewServer(guarded(func(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer token" }))
	t.Cleanup(server.Close)

	dialled := map[string]bool{}
	watching := func(ctx context.Context, network, address string) (net.Conn, error) {
		dialled[address] = true
		return dial(ctx, network, address)
	}
	if err := connect(t, server.URL, oauthConfig(tokens.URL), watching, 5*time.Second); err != nil {
		t.Fatal(err)
	}
	if fetched.Load() != 1 || len(dialled) != 2 {
		t.Errorf("one token, both servers through the guard: got %d tokens, connections to %v", fetched.Load(), dialled)
	}
}

func TestOAuth2Errors(t *testing.T) {
	server := httptest.NewServer(respondOne)
	t.Cleanup(server.Close)
	stop := make(chan struct{})
	// trickle sends a byte now and then, so that no single read takes long.
	trickle := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", "1000000")
		for {
			select {
			case <-stop:
				return
			case <-r.Context().Done():
				return
			case <-time.After(5 * time.Millisecond):
				_, _ = io.WriteString(w, " ")
				w.(http.Flusher).Flush()
			}
		}
	}
	cases := map[string]struct {
		reason  string
		handler http.HandlerFunc
		err     string
	}{
		"Hangs":    {reason: "a token server that hangs does not hang the query", handler: func(http.ResponseWriter, *http.Request) { <-stop }, err: "no answer within"},
		"Trickles": {reason: "a token server that responds very slowly does not hang the query", handler: trickle, err: "no answer within"},
		"Refuses":  {reason: "the error shows the token server's status code, but not its body", handler: respond(http.StatusForbidden, `{"error":"s3cr3t"}`), err: "the token server answers 403"},
		"Nonsense": {reason: "the error does not leak a malformed token response", handler: respond(http.StatusOK, `s3cr3t`), err: "cannot be understood"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			tokens := httptest.NewServer(tc.handler)
			t.Cleanup(tokens.CloseClientConnections)
			begin := time.Now()
			err := connect(t, server.URL, oauthConfig(tokens.URL), dial, 100*time.Millisecond)
			if err == nil || !strings.Contains(err.Error(), tc.err) || strings.Contains(err.Error(), "s3cr3t") {
				t.Errorf("%s: got %v, want %q", tc.reason, err, tc.err)
			}
			if took := time.Since(begin); took > 3*time.Second {
				t.Errorf("%s: took %s", tc.reason, took)
			}
		})
	}
	close(stop)
}

// TestGuardRefuses checks that the dialer's rejection of an address is reported.
func TestGuardRefuses(t *testing.T) {
	refuse := func(_ context.Context, _, address string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: fmt.Errorf("address %s is not allowed", address)}
	}
	var got *metrics.Error
	err := connect(t, "http://169.254.169.254", "", refuse, time.Second)
	if !errors.As(err, &got) || got.Failure != metrics.SourceUnavailable || !strings.Contains(got.Error(), "169.254.169.254:80 is not allowed") {
		t.Errorf("got %v", err)
	}
}

// TestPartialAnswer checks that isPartial is detected for any read size, but not inside a label value.
func TestPartialAnswer(t *testing.T) {
	for body, want := range map[string]error{
		`{"status":"success","isPartial":true,"data":{}}`:                        errPartial,
		`{"status":"success","data":{},"isPartial" : true}`:                      errPartial,
		`{"status":"success","isPartial":false,"data":{}}`:                       nil,
		`{"status":"success","data":{"a":"\"isPartial\":true","b":"isPartial"}}`: nil,
	} {
		for size := 1; size <= len(body); size++ {
			read := io.Reader(&partialDetector{ReadCloser: io.NopCloser(strings.NewReader(body))})
			_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{read}, make([]byte, size))
			if !errors.Is(err, want) || want == nil && err != nil {
				t.Fatalf("%s, in reads of %d bytes: got %v, want %v", body, size, err, want)
			}
		}
	}
}

package httpclient

import (
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// post sends a query as the Prometheus client does. It returns the response, or the error that users see.
func post(t *testing.T, transport http.RoundTripper, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/workspaces/ws-1/api/v1/query?a=b+c", strings.NewReader("query=up"))
	must(t, err)
	request.Header["Idempotency-Key"] = nil
	response, err := transport.RoundTrip(request)
	if err != nil {
		return Translate(t.Context(), err, time.Minute).Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return string(body)
}

// recipes returns each config.yaml in the manual, by the name of its store.
func recipes(t *testing.T) map[string][]byte {
	t.Helper()
	page, err := os.ReadFile("../../../docs/analysis/connecting.md")
	must(t, err)
	all := map[string][]byte{}
	for _, match := range regexp.MustCompile("# config.yaml for (.*)\n([^`]*)").FindAllSubmatch(page, -1) {
		all[string(match[1])] = match[2]
	}
	return all
}

// TestRecipes logs in as the manual says. Other tests do so for Amazon and OpenShift.
func TestRecipes(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/TENANT_ID/oauth2/v2.0/token" {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token": "`+r.FormValue("scope")+`"}`)
			return
		}
		_, _ = io.WriteString(w, r.Header.Get("Authorization"))
	}))
	defer server.Close()
	for name, want := range map[string]string{"Azure": "Bearer https://prometheus.monitor.azure.com/.default", "Grafana Cloud": "Basic SU5TVEFOQ0VfSUQ6VE9LRU4="} {
		config := regexp.MustCompile(`token_url: https://[^/]+`).ReplaceAll(recipes(t)[name], []byte("token_url: "+server.URL))
		transport, err := NewTransport(config, dialOnly(server), time.Minute, maxFile)
		must(t, err)
		if got := post(t, transport, server.URL); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// dialOnly returns a dialer that connects to server, whatever the address.
func dialOnly(server *httptest.Server) Dial {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
}

// TestRotatingFile replaces a token as the kubelet does, by changing the link ..data.
func TestRotatingFile(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Authorization"))
	}))
	defer server.Close()
	config, dir := recipes(t)["OpenShift"], t.TempDir()
	t.Chdir(dir)
	if _, err := newTransport(config, folder(dir), dialOnly(server), time.Minute, maxFile); err == nil || !strings.Contains(err.Error(), "service-ca.crt: no such file") {
		t.Errorf("with nothing mounted: got %v", err)
	}
	must(t, os.WriteFile("service-ca.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(t, os.Symlink("..data/token", "token"))
	transport, err := newTransport(config, folder(dir), dialOnly(server), time.Minute, maxFile)
	must(t, err)
	for _, step := range []struct{ target, token, want string }{
		{"..1", "first\n", "Bearer first"},
		{"../outside", "private", "path escapes"},
		{t.TempDir(), "private", "path escapes"},
		{"..2", "\n", "it is empty"},
		{"..3", strings.Repeat("x", maxFile+1), "larger than 1 MiB"},
		{"..4", "\ufeffsecond\r\n", "Bearer second"},
	} {
		must(t, os.MkdirAll(step.target, 0o700))
		must(t, os.WriteFile(filepath.Join(step.target, "token"), []byte(step.token), 0o600))
		must(t, os.Symlink(step.target, "..new"))
		must(t, os.Rename("..new", "..data"))
		if got := post(t, transport, server.URL); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %.200q, want %q", step.target, got, step.want)
		}
	}
}

func TestFilePaths(t *testing.T) {
	for _, config := range []string{
		"bearer_token_file: @", "basic_auth: {username_file: @, password_file: @}", "tls_config: {ca_file: @, cert_file: @, key_file: @}",
		"oauth2: {client_id: a, token_url: u, client_secret_file: @, client_certificate_key_file: @, tls_config: {ca_file: @}}",
	} {
		for path, allowed := range map[string]bool{
			credentialsDir + "a/token": true, credentialsDir + "../token": false, credentialsDir: false, "/var/run/weir/credentials2/token": false, "token": false,
		} {
			if _, err := parseHTTPConfig([]byte(strings.ReplaceAll(config, "@", path))); (err == nil) != allowed {
				t.Errorf("%s with %s: got %v", config, path, err)
			}
		}
	}
}

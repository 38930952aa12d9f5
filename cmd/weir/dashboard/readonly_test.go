package dashboard

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestReadOnly checks that the in-cluster page needs no key, accepts no decisions, and serves only its
// namespaces and hosts.
func TestReadOnly(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	other, secret := waiting("other"), waiting("secret")
	other.Namespace, secret.Namespace = "tools", "secret"
	cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(waiting("pay"), other, secret).Build()
	page := ReadOnly(t.Context(), Options{Cluster: "prod-eu", Namespace: "shop,tools", Client: cluster}, []string{"weir.example.com"})
	ask := func(method, host, path string) (int, string) {
		r := httptest.NewRequestWithContext(t.Context(), method, path, http.NoBody)
		r.Host = host
		w := httptest.NewRecorder()
		page.ServeHTTP(w, r)
		text, err := io.ReadAll(w.Result().Body)
		if err != nil {
			t.Fatal(err)
		}
		return w.Code, string(text)
	}
	await(t, "the releases to be known", func() bool {
		_, text := ask(http.MethodGet, "weir.example.com", "/")
		return strings.Contains(text, "shop/pay") && strings.Contains(text, "tools/other")
	})
	for _, path := range []string{"/", payPage, "/rollouts/tools/other", payPage + "?approval=decision"} {
		status, text := ask(http.MethodGet, "weir.example.com", path)
		if status != http.StatusOK || strings.Contains(text, `method="post"`) || strings.Contains(text, "/secret") || strings.Contains(text, "kubectl weir dashboard") {
			t.Errorf("%s answers %d:\n%s", path, status, text)
		}
	}
	if _, text := ask(http.MethodGet, "weir.example.com", "/rollouts/secret/"+secret.GetName()); strings.Contains(text, "Release ") || !strings.Contains(text, "there is no such release") {
		t.Errorf("the page shows a release of another namespace:\n%s", text)
	}
	if status, _ := ask(http.MethodPost, "weir.example.com", "/decisions"); status != http.StatusNotFound && status != http.StatusMethodNotAllowed {
		t.Errorf("a decision is answered with %d", status)
	}
	for host, want := range map[string]int{
		"weir.example.com:8443": http.StatusOK, "WEIR.example.com": http.StatusOK, "localhost:8082": http.StatusOK,
		"10.0.0.7:8082": http.StatusOK, "[fd00::7]:8082": http.StatusOK, "[fd00::7]": http.StatusOK,
		"evil.example.org": http.StatusMisdirectedRequest, "weir.example.com.evil.example.org": http.StatusMisdirectedRequest, "": http.StatusMisdirectedRequest,
	} {
		if status, _ := ask(http.MethodGet, host, "/"); status != want {
			t.Errorf("host %q: got %d, want %d", host, status, want)
		}
	}
}

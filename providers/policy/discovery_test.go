package policy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// TestUnreadSchema checks that a kind which can be watched counts as a policy until its schema shows otherwise.
func TestUnreadSchema(t *testing.T) {
	const document = `{"components": {"schemas": {"cart": {"x-kubernetes-group-version-kind": [{"kind": "Cart"}]}}}}`
	type step struct {
		name, served string
		status       int
		body, want   string
	}
	var current atomic.Pointer[step]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		body := "{}"
		switch s := current.Load(); r.URL.Path {
		case "/apis":
			body = `{"groups": [{"name": "example.com", "versions": [{"groupVersion": "example.com/v1", "version": "v1"}]}]}`
		case "/apis/example.com/v1":
			body = fmt.Sprintf(`{"groupVersion": "example.com/v1", "resources": [{"name": "things", "kind": %q, "verbs": ["list", "watch"]},
				{"name": "metrics", "kind": "Metric", "verbs": ["list"]}]}`, s.served)
		case "/openapi/v3":
			body = fmt.Sprintf(`{"paths": {"apis/example.com/v1": {"serverRelativeURL": "/openapi/v3/apis/example.com/v1?hash=%s"}}}`, s.name)
		case "/openapi/v3/apis/example.com/v1":
			w.WriteHeader(s.status)
			body = s.body
		}
		_, _ = w.Write([]byte(body))
	}))
	defer server.Close()
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(schema.FromAPIVersionAndKind("apiextensions.k8s.io/v1", "CustomResourceDefinitionList"), &metav1.PartialObjectMetadataList{})
	d := Discovery{API: discovery.NewDiscoveryClientForConfigOrDie(&rest.Config{Host: server.URL}), Reader: fake.NewClientBuilder().WithScheme(scheme).Build()}
	for _, s := range []step{
		{"Failed", "Cart", http.StatusInternalServerError, "", "Cart"},
		{"Broken", "Cart", http.StatusOK, "{", "Cart"},
		{"Missing", "Cart", http.StatusNotFound, "", ""},
		{"Read", "Cart", http.StatusOK, document, ""},
		{"FailedForKnownKind", "Cart", http.StatusInternalServerError, "", ""},
		{"FailedForNewKind", "Login", http.StatusInternalServerError, "", "Login"},
	} {
		current.Store(&s)
		kinds, err := d.Kinds(t.Context())
		var got []string
		for _, k := range kinds {
			got = append(got, k.Kind)
		}
		if err != nil || strings.Join(got, " ") != s.want {
			t.Errorf("%s: got %q, %v, want %q", s.name, got, err, s.want)
		}
	}
}

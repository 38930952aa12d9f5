package prometheus

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// onlyShop allows the namespace shop.
type onlyShop struct{}

func (onlyShop) Authorize(_ context.Context, namespace string) error {
	if namespace != "shop" {
		return errors.New("not allowed")
	}
	return nil
}

// TestIsolation checks which queries reach the server.
func TestIsolation(t *testing.T) {
	sent := ""
	s, err := New(v1alpha1.PrometheusSource{URL: "http://prometheus.test", NamespaceIsolation: &v1alpha1.NamespaceIsolation{
		AdditionalLabels: []string{"exported_namespace", "dst_namespace"}, ExemptClusterTemplates: []string{"shared"},
	}}, nil, Options{Authorizer: onlyShop{}, Transport: inMemory(func(w http.ResponseWriter, r *http.Request) {
		sent = r.FormValue("query")
		answers("matrix")(w, r)
	})})
	if err != nil {
		t.Fatal(err)
	}
	values := func(template, namespace, query string) func() error {
		return func() error {
			_, err := s.ForTemplate(metrics.Template{Ref: template}).Values(t.Context(), namespace, query, metrics.QueryRange{Start: noon, Step: time.Second, Count: 1})
			return err
		}
	}
	signal := func(selector v1alpha1.Selector, namespaceLabel string) func() error {
		return func() error {
			owners := metrics.Owners{Namespace: "shop", Names: []string{"web"}, Label: "service", NamespaceLabel: namespaceLabel}
			_, err := s.Counters(t.Context(), selector, owners, noon, noon.Add(time.Second))
			return err
		}
	}
	for name, tc := range map[string]struct {
		query         func() error
		sent, refusal string
	}{
		"Condition":       {query: values("ClusterAnalysisTemplate/a", "shop", "sum(r)"), sent: `sum(r{namespace="shop"})`},
		"OtherNamespace":  {query: values("AnalysisTemplate/a", "shop", `r{namespace="db"}`), refusal: "outside namespace shop"},
		"Exempt":          {query: values("ClusterAnalysisTemplate/shared", "shop", `r{namespace="db"}`), sent: `r{namespace="db"}`},
		"NamedLikeExempt": {query: values("AnalysisTemplate/shared", "shop", `r{namespace="db"}`), refusal: "outside namespace shop"},
		"NotAllowed":      {query: values("ClusterAnalysisTemplate/shared", "pay", "r"), refusal: "not allowed"},
		"Mesh":            {query: signal("r", "dst_namespace"), sent: `r{dst_namespace="shop",service="web"}[1000ms]`},
		"NGINX":           {query: signal(`r{exported_namespace="shop"}`, ""), sent: `r{exported_namespace="shop",service="web"}[1000ms]`},
		"Traefik":         {query: signal("r", ""), refusal: "r is not selected by a label that holds the namespace"},
		"UnlistedLabel":   {query: signal("r", "backend_namespace"), refusal: "an administrator can add a label"},
	} {
		sent = ""
		err := tc.query()
		if sent != tc.sent || (err != nil) != (tc.refusal != "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
			t.Errorf("%s: sent %q and got %v, want %q and %q", name, sent, err, tc.sent, tc.refusal)
		}
	}
	if _ = s.Check(t.Context()); sent != testQuery {
		t.Errorf("the health check sent %q", sent)
	}
}

package controller

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/metrics"
)

// TestHTTPSourceAccess checks that the guard and the namespaceSelector apply to an HTTP source.
func TestHTTPSourceAccess(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = io.WriteString(w, "1")
	}))
	defer server.Close()
	selected := map[string]string{"team": "a"}
	for _, tc := range []struct {
		allowLoopback bool
		labels        map[string]string
		err           string
	}{
		{true, selected, ""},
		{true, nil, `does not allow namespace "shop"`},
		{false, selected, "it is a loopback address"},
	} {
		source := newSource("", "")
		source.Spec = v1alpha1.MetricSourceSpec{
			Type: v1alpha1.SourceHTTP, HTTP: &v1alpha1.HTTPSource{URL: server.URL}, NamespaceSelector: &metav1.LabelSelector{MatchLabels: selected},
		}
		s := newTestSources(t, egress.Options{AllowLoopback: tc.allowLoopback}, source, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: tc.labels}})
		if err := s.Probe(t.Context(), source); (err == nil) != tc.allowLoopback {
			t.Errorf("%+v: Probe returned %v", tc, err)
		}
		found, err := s.Source(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		_, err = found.(metrics.ConditionSource).Measure(t.Context(), metrics.ConditionQuery{
			Request: metrics.Request{Namespace: "shop", Now: time.Now()}, Interval: time.Second, Count: 1,
			Metric: v1alpha1.ConditionMetric{HTTP: &v1alpha1.HTTPQuery{Value: "response"}},
		})
		if sent := requests.Swap(0) > 0; sent != (tc.err == "") || sent != (err == nil) || !strings.Contains(fmt.Sprint(err), tc.err) {
			t.Errorf("%+v: sent %t, and got %v", tc, sent, err)
		}
	}
}

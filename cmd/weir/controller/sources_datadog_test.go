package controller

import (
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/egress"
	"github.com/weir-dev/weir/metrics/datadog/datadogtest"
)

func TestDatadogClientsShareGuardAndBudget(t *testing.T) {
	organization := datadogtest.New()
	server := httptest.NewServer(organization)
	defer server.Close()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "weir-system", Name: "keys"},
		Data:       map[string][]byte{"api-key": []byte(datadogtest.APIKey), "app-key": []byte(datadogtest.AppKey)},
	}
	source := &v1alpha1.MetricSource{Spec: v1alpha1.MetricSourceSpec{Type: v1alpha1.SourceDatadog, Datadog: &v1alpha1.DatadogSource{
		URL: server.URL, SecretRef: v1alpha1.SecretReference{Name: "keys"}, MaxRequestsPerHour: 60,
	}}}
	if err := newTestSources(t, egress.Options{}, secret).Probe(t.Context(), source); err == nil || !strings.Contains(err.Error(), "is not allowed") {
		t.Errorf("got %v, want the guard to refuse a loopback address", err)
	}
	s := newTestSources(t, egress.Options{AllowLoopback: true}, secret)
	for source.Generation = range int64(3) {
		if err := s.Probe(t.Context(), source); err != nil {
			t.Fatal(err)
		}
	}
	if got := organization.Requests(); len(got) != 1 {
		t.Errorf("got %v from three successive clients, want one request", got)
	}
}

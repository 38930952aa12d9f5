package prometheus

import (
	"crypto/tls"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"k8s.io/utils/lru"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// withTransport returns a Source that sends its requests to rt.
func withTransport(t *testing.T, rt http.RoundTripper) *Source {
	t.Helper()
	client, err := api.NewClient(api.Config{Address: "http://prometheus.test", RoundTripper: &inspector{next: httpclient.Bounded(rt, DefaultMaxBytes)}})
	if err != nil {
		t.Fatal(err)
	}
	return &Source{
		classicOnly: lru.New(1),
		spec:        v1alpha1.PrometheusSource{PodLabel: "pod", NamespaceLabel: "namespace"},
		timeout:     5 * time.Second, fairQueue: httpclient.NewFairQueue(1), api: promv1.NewAPI(client), closer: rt,
	}
}

// tlsAskingForClients returns a TLS configuration that requests a client certificate and accepts any.
func tlsAskingForClients() *tls.Config {
	return &tls.Config{ClientAuth: tls.RequestClientCert, MinVersion: tls.VersionTLS12}
}

func shopOwners(pods []string) metrics.Owners { return metrics.Owners{Namespace: "shop", Names: pods} }

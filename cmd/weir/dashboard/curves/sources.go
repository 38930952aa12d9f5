package curves

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/rollout/analysis"
)

// sources caches clients that reach MetricSources with the user's credentials.
type sources struct {
	Options

	mu sync.Mutex
	// known is keyed by MetricSource name.
	known map[string]*known
}

// known is a client and the version of the MetricSource that it was created from.
type known struct {
	uid        types.UID
	generation int64
	made       Prometheus
}

// find returns the client for the named MetricSource, or for the default source if name is empty. A
// Prometheus that the user specified overrides all sources.
func (s *sources) find(ctx context.Context, name string) (Prometheus, error) {
	if s.Prometheus != nil {
		return *s.Prometheus, nil
	}
	found, wrong, err := analysis.FindSource(ctx, s.Client, name)
	switch {
	case err != nil:
		return Prometheus{}, s.advise(err)
	case wrong != "":
		return Prometheus{}, s.advise(errors.New(wrong))
	case found.Spec.Prometheus == nil:
		return Prometheus{}, s.advise(fmt.Errorf("MetricSource %q names no Prometheus", found.Name))
	}
	service, err := serviceOf(found.Spec.Prometheus.URL)
	if err == nil {
		err = s.may(ctx, service)
	}
	if err != nil {
		return Prometheus{}, s.advise(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Reuse the client, because the evaluator caches its reads per client.
	if k, ok := s.known[name]; ok && k.uid == found.UID && k.generation == found.Generation {
		return k.made, nil
	}
	made, err := s.proxyClient(service, *found.Spec.Prometheus)
	if err != nil {
		return Prometheus{}, s.advise(err)
	}
	s.known[name] = &known{uid: found.UID, generation: found.Generation, made: made}
	return made, nil
}

// advise adds a hint about --prometheus to err, unless that flag is in use.
func (s *sources) advise(err error) error {
	if s.Prometheus != nil {
		return err
	}
	return fmt.Errorf("%w. If you can reach Prometheus directly, start the page with --prometheus URL", err)
}

// service is a Service as the API server's proxy addresses it.
type service struct {
	namespace, name string
	// path is the URL path on the Service.
	path string
}

// serviceOf returns the Service in a URL such as http://prometheus.monitoring:9090.
func serviceOf(address string) (service, error) {
	u, err := url.Parse(address)
	if err != nil {
		return service{}, errors.New("the URL of the MetricSource cannot be read")
	}
	parts := strings.Split(u.Hostname(), ".")
	for _, part := range parts[:min(2, len(parts))] {
		if len(validation.IsDNS1035Label(part)) > 0 {
			parts = nil
			break
		}
	}
	if len(parts) < 2 || len(parts) > 2 && parts[2] != "svc" {
		return service{}, fmt.Errorf("the MetricSource is at %s, which names no Service with its namespace", u.Host)
	}
	s := service{namespace: parts[1], name: parts[0], path: u.Path}
	port := u.Port()
	if u.Scheme == "https" {
		s.name = "https:" + s.name
		if port == "" {
			port = "443"
		}
	}
	if port == "" {
		port = "80"
	}
	s.name += ":" + port
	return s, nil
}

// may returns an error unless the user may reach the Service through the API server's proxy.
func (s *sources) may(ctx context.Context, to service) error {
	may, err := s.May(ctx, authorizationv1.ResourceAttributes{
		Namespace: to.namespace, Verb: "get", Version: "v1", Resource: "services", Subresource: "proxy", Name: to.name,
	})
	if err == nil && !may {
		err = fmt.Errorf("you may not get services/proxy of %s in namespace %s, which the page needs to query Prometheus", to.name, to.namespace)
	}
	return err
}

// proxyClient returns a client that queries a Service through the API server's proxy.
func (s *sources) proxyClient(to service, spec v1alpha1.PrometheusSource) (Prometheus, error) {
	transport, err := rest.TransportFor(s.API)
	if err != nil {
		return Prometheus{}, fmt.Errorf("cannot reach the API server: %w", err)
	}
	server, _, err := rest.DefaultServerUrlFor(s.API)
	if err != nil {
		return Prometheus{}, fmt.Errorf("cannot reach the API server: %w", err)
	}
	spec.URL = server.JoinPath("api/v1/namespaces", to.namespace, "services", to.name, "proxy", to.path).String()
	source, err := prometheus.New(spec, nil, prometheus.Options{Transport: getter{next: transport}})
	if err != nil {
		return Prometheus{}, fmt.Errorf("cannot ask Prometheus through the API server: %w", err)
	}
	return Prometheus{Source: source, PodLabel: spec.PodLabel, NamespaceLabel: spec.NamespaceLabel}, nil
}

// getter turns POST forms into GET queries, because a POST through the proxy requires the create permission.
type getter struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (g getter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost && r.Body != nil {
		form, err := io.ReadAll(r.Body)
		_ = r.Body.Close() // ReadAll has already reported any error.
		if err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Method, r.URL.RawQuery = http.MethodGet, string(form)
		r.Body, r.GetBody, r.ContentLength = nil, nil, 0
		r.Header.Del("Content-Type")
	}
	return g.next.RoundTrip(r)
}

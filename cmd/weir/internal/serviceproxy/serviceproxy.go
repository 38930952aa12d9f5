// Package serviceproxy queries a Prometheus in the cluster through the API server, with the user's rights.
package serviceproxy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// Service is a Service as the API server's proxy addresses it.
type Service struct {
	// Name includes the port, and the scheme if that is https.
	Namespace, Name string
	// Path is the URL path on the Service.
	Path string
}

// Parse returns the Service in a URL such as http://prometheus.monitoring:9090.
func Parse(address string) (Service, error) {
	u, err := url.Parse(address)
	if err != nil {
		return Service{}, errors.New("the URL of the MetricSource cannot be read")
	}
	parts := strings.Split(u.Hostname(), ".")
	isInvalid := func(part string) bool { return len(validation.IsDNS1035Label(part)) > 0 }
	if len(parts) < 2 || isInvalid(parts[0]) || isInvalid(parts[1]) || len(parts) > 2 && parts[2] != "svc" {
		return Service{}, fmt.Errorf("the MetricSource is at %s, which names no Service with its namespace", u.Host)
	}
	s := Service{Namespace: parts[1], Name: parts[0], Path: u.Path}
	if u.Scheme == "https" {
		s.Name = "https:" + s.Name + ":" + cmp.Or(u.Port(), "443")
	} else {
		s.Name += ":" + cmp.Or(u.Port(), "80")
	}
	return s, nil
}

// Open returns a client that queries the Service through the API server's proxy.
func (s Service) Open(api *rest.Config, spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
	transport, err := rest.TransportFor(api)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the API server: %w", err)
	}
	server, _, err := rest.DefaultServerUrlFor(api)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the API server: %w", err)
	}
	spec.URL = server.JoinPath("api/v1/namespaces", s.Namespace, "services", s.Name, "proxy", path.Clean("/"+s.Path)).String()
	source, err := prometheus.New(spec, nil, prometheus.Options{Transport: getter{next: transport}})
	if err != nil {
		return nil, fmt.Errorf("cannot ask Prometheus through the API server: %w", err)
	}
	return source, nil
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

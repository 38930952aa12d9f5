// Package discoverytest has a fake cluster with a fake Prometheus.
package discoverytest

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// Objects of the workload web in the namespace shop.
const (
	Deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop, labels: {weir.dev/rollout: web}},
  spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, readinessProbe: {httpGet: {path: /healthz, port: 80}}}]}}}}`
	Service = `{apiVersion: v1, kind: Service, metadata: {name: front, namespace: shop, labels: {app: web}}, spec: {selector: {app: web}, ports: [{port: 80}]}}`
	Route   = `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: public, namespace: shop, generation: 1},
  spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{group: "", kind: Service, name: front, port: 80, weight: 1}]}]},
  status: {parents: [{parentRef: {name: edge}, controllerName: example.com/gateway,
    conditions: [{type: Accepted, status: "True", observedGeneration: 1}, {type: ResolvedRefs, status: "True", observedGeneration: 1}]}]}}`
)

// Source returns the default MetricSource, with more fields for spec.prometheus.
func Source(fields string) string {
	return `{apiVersion: weir.dev/v1alpha1, kind: MetricSource, metadata: {name: main, annotations: {metricsource.weir.dev/is-default: "true"}},
  spec: {type: Prometheus, prometheus: {url: "http://prometheus.monitoring:9090", ` + fields + `}}, status: {conditions: [{type: Ready, status: "True"}]}}`
}

// New returns a cluster with the given objects, in which the user may not read the forbidden kinds. Direct
// connections, and the Services in namespaces that begin with "monitoring", lead to a Prometheus with the series.
func New(t *testing.T, objects []string, series string, forbidden ...string) *discovery.Cluster {
	t.Helper()
	builder := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithIndex(&corev1.Pod{}, "status.podIP", func(o client.Object) []string {
		pod, _ := o.(*corev1.Pod)
		return []string{pod.Status.PodIP}
	})
	for _, text := range objects {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		builder.WithObjects(o)
	}
	authorized := func(c client.Client, o runtime.Object, read func() error) error {
		if kind, _ := c.GroupVersionKindFor(o); slices.Contains(forbidden, strings.TrimSuffix(kind.Kind, "List")) {
			return apierrors.NewForbidden(schema.GroupResource{Resource: kind.Kind}, "", errors.New("no role"))
		}
		return read()
	}
	builder.WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			return authorized(c, o, func() error { return c.Get(ctx, key, o, opts...) })
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			return authorized(c, list, func() error { return c.List(ctx, list, opts...) })
		},
	})
	server := httptest.NewServer(queryHandler(t, series))
	t.Cleanup(server.Close)
	return &discovery.Cluster{Client: builder.Build(), API: &rest.Config{Host: server.URL}, Direct: func(spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
		spec.URL = server.URL
		return prometheus.New(spec, nil, prometheus.Options{Dial: new(net.Dialer).DialContext})
	}}
}

// Expect reports each of want that text lacks. Those that begin with ! must be absent instead.
func Expect(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if part, isAbsent := strings.CutPrefix(w, "!"); strings.Contains(strings.Join(strings.Fields(text), " "), part) == isAbsent {
			t.Errorf("want %q in:\n%s", w, text)
		}
	}
}

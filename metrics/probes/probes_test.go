package probes

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/metrics"
)

func TestOf(t *testing.T) {
	const pod = `
metadata: {annotations: {prometheus.io/path: /stats}}
spec:
  containers:
    - readinessProbe: {httpGet: {path: "ready/?full=1"}, periodSeconds: 2}
      livenessProbe: {httpGet: {}}
      startupProbe: {httpGet: {path: /started}}
    - readinessProbe: {grpc: {port: 80}}
      livenessProbe: {tcpSocket: {port: 80}}
    - readinessProbe: {exec: {command: [sh, -c, 'curl -f "http://localhost:$PORT/ping"']}}
      livenessProbe: {exec: {command: [/check.sh]}}
    - readinessProbe: {httpGet: {path: /app-health/web/readyz}}
      livenessProbe: {httpGet: {path: /app-health/web/livez}}
    - readinessProbe: {exec: {command: [/bin/sh, -c, cat /tmp/ready]}}
  initContainers:
    - name: istio-proxy
      readinessProbe: {httpGet: {path: /healthz/ready}}
      env:
        - name: ISTIO_KUBE_APP_PROBERS
          value: '{"/app-health/web/readyz":{"httpGet":{"path":"/up","port":80},"timeoutSeconds":1},"/app-health/web/livez":{"tcpSocket":{"port":80}}}'
`
	var template corev1.PodTemplateSpec
	if err := yaml.UnmarshalStrict([]byte(pod), &template); err != nil {
		t.Fatal(err)
	}
	want := []metrics.Probe{{Path: "/stats"}, {Path: "/ready", Period: 2 * time.Second}}
	for _, path := range []string{"/", grpcHealthCheck, "/ping", "", "/up"} {
		want = append(want, metrics.Probe{Path: path, Period: 10 * time.Second})
	}
	if diff := cmp.Diff(want, Of(&template)); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}

func TestFilter(t *testing.T) {
	for _, tc := range []struct{ probed, label, value, want string }{
		{"/actuator/health/readiness", "uri", "/actuator/health/**", "probes"},
		{"/shop/manage/health/liveness", "uri", "/manage/health/**", "probes"},
		{"/healthz", "uri", "/actuator/prometheus", "probes"},
		{"/readyz", "path", "readyz", "probes"},
		{grpcHealthCheck, "grpc_service", "grpc.health.v1.Health", "probes"},
		{grpcHealthCheck, "grpc_service", "shop.Cart", "users"},
		{"/healthz", "handler", "/items/{id}", "users"},
		{"/healthz", "handler", "/", "users"},
		{"/healthz", "handler", "/{name}", "mixed"},
		{"/healthz", "handler", "none", "mixed"},
		{"/healthz", "handler", "/live", "mixed"},
		{"/health", "handler", "/patients/{id}/health", "mixed"},
		{"/healthz", "endpoint", "metrics", "mixed"},
		{"/healthz", "method", "POST", "users"},
		{"/healthz", "__name__", "http_client_requests_total", "users"},
		{"/", "handler", "/", "mixed"},
		{"/ping", "handler", "/ping", "mixed"},
		{"/", "view", "shop.views.index", "mixed"},
		{"", "handler", "/items", "mixed"},
	} {
		f := NewFilter([]metrics.Probe{{Path: tc.probed, Period: time.Second}}, nil)
		labels, got := map[string]string{"__name__": "http_requests_total"}, "users"
		labels[tc.label] = tc.value
		switch {
		case f.IsDedicated(labels):
			got = "probes"
		case len(f.Mixed(labels)) > 0:
			got = "mixed"
		}
		if got != tc.want {
			t.Errorf("%s=%q with probes of %q: got %s, want %s", tc.label, tc.value, tc.probed, got, tc.want)
		}
	}
}

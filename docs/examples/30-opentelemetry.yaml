# Judges a release by the histogram that OpenTelemetry's HTTP instrumentation pushes. The
# suffix _count selects the number of requests, whether the histogram is classic or native.
#
# Presumes a Deployment and a Service named shop, and a Prometheus that keeps dots in names and
# promotes the attributes k8s.pod.name and k8s.namespace.name (see docs/analysis/metric-sources.md).
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: otlp
spec:
  type: Prometheus
  prometheus:
    url: http://prometheus.monitoring:9090
    podLabel: k8s.pod.name
    namespaceLabel: k8s.namespace.name
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: http-server
spec:
  metricSourceName: otlp
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: '{"http.server.request.duration_seconds_count", "http.response.status_code"=~"5.."}'
        total: '{"http.server.request.duration_seconds_count"}'
    - name: latency
      type: Latency
      latency:
        histogram: '{"http.server.request.duration_seconds"}'
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  analysis:
    templateRefs: [{kind: AnalysisTemplate, name: http-server}]
    warmUp: 1m
  steps:
    - weight: 25
    - weight: 50
      gates: {hold: 10m}

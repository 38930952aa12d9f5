# What Weir needs to release the app of sample.yaml: where the metrics are, which ones count, and the steps.
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: tutorial
  annotations: {metricsource.weir.dev/is-default: "true"}
spec:
  type: Prometheus
  prometheus:
    url: http://prometheus.weir-tutorial:9090
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: shop, namespace: weir-tutorial}
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: shop, namespace: weir-tutorial}
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    serviceRefs: [{name: shop}]
  analysis:
    templateRefs: [{name: shop}]
    warmUp: 0s  # this app needs none
  steps:
    - weight: 50
      gates:
        approvals: [{name: go-live}]
    - weight: 100

# For a service without room for twice its pods. The steps add a quarter more pods. Then the
# Deployment's own rolling update replaces the rest, while the analysis goes on.
#
# Presumes a Deployment named shop whose pods count their requests, a Service and an
# HTTPRoute of that name, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: shop}]
  capacity:
    type: Replace
  analysis:
    templateRefs: [{kind: AnalysisTemplate, name: shop-errors}]
  steps:
    - weight: 10
    - weight: 25
      gates: {hold: 10m} # until this ends, a rollback is instant
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: shop-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total
        maxRatio: "5%"

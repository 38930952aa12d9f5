# The new version first gets copies of 20 percent of the requests. Its responses are
# analyzed and discarded. If it passes, real traffic follows in steps. Mirror only
# requests that are safe to process twice.
#
# Presumes a Deployment named rank whose pods count their requests, a Service and an
# HTTPRoute of that name, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: rank
spec:
  workloadRef: {kind: Deployment, name: rank}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: rank}]
  analysis:
    templateRefs: [{kind: AnalysisTemplate, name: rank-errors}]
  steps:
    - name: shadow
      replicas: 50%
      mirror: {weight: 20}
      gates:
        hold: 30m
        analysis: {require: Pass, timeout: 2h}
    - weight: 10
    - weight: 100
      gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: rank-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total
        maxRatio: "1%"

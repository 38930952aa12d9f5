# A dry run of an analysis. It judges each release but never stops or delays one. If it
# would have rolled back, you get a WouldRollBack event, and `kubectl weir history mail`
# says why. Remove enforcement once you trust it.
#
# Presumes a Deployment named mail whose pods count their requests, a Service and an
# HTTPRoute of that name, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: mail
spec:
  workloadRef: {kind: Deployment, name: mail}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: mail}]
  analysis:
    enforcement: Report
    templateRefs: [{kind: AnalysisTemplate, name: mail-errors}]
  steps:
    - weight: 5
      gates: {hold: 10m}
    - weight: 50
      gates: {hold: 10m}
    - weight: 100
      gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: mail-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total

# A one-day experiment, followed by a normal release. Requests with a certain header or
# cookie go to the new version, and the analysis must pass on them. Weir cannot know how
# many requests will match, so the step sets the number of pods.
#
# Presumes a Deployment named search whose pods count their requests, a Service and an
# HTTPRoute of that name, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: search
spec:
  workloadRef: {kind: Deployment, name: search}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: search}]
  analysis:
    templateRefs: [{kind: AnalysisTemplate, name: search-errors}]
  steps:
    - name: experiment
      replicas: 2
      matches: # any one must match
        - headers: [{name: x-cohort, value: b}]
        - cookies: [{name: cohort, value: b}]
      gates:
        hold: 24h
        analysis: {require: NoFailure}
    - weight: 25
    - weight: 100
      gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: search-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total
        maxRatio: "1%"

# Objects that the first v1alpha1 accepted. Never edit this file.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: web}
spec:
  workloadRef: {kind: Deployment, name: web}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: web}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: cart}
spec:
  workloadRef: {kind: Deployment, name: cart}
  traffic:
    routeRefs:
    - kind: VirtualService
      name: shop
      ruleNames: [cart, cart-admin]
  steps:
  - weight: 5
    gates: {hold: 10m}
  - weight: 50
    gates: {hold: 10m}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: pay}
spec:
  workloadRef: {kind: Deployment, name: pay}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: pay}
  analysis:
    templateRefs:
    - {kind: ClusterAnalysisTemplate, name: http-errors}
  steps:
  - {weight: 1}
  - {weight: 5}
  - weight: 25
    gates:
      approvals:
      - {name: sre-leads, minApprovals: 2, timeout: 8h}
  - {weight: 50}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata: {name: http-errors}
spec:
  metrics:
  - name: errors
    type: Ratio
    ratio: {bad: 'http_requests_total{code=~"5.."}', total: http_requests_total, maxRatio: 1%}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: api}
spec:
  workloadRef: {kind: Deployment, name: api}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: api}
    previewServiceName: api-preview
  steps:
  - name: preview
    replicas: 100%
    gates:
      approvals:
      - {name: switch}
  - name: live
    weight: 100
    gates: {hold: 15m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: search}
spec:
  workloadRef: {kind: Deployment, name: search}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: search}
  analysis:
    templateRefs:
    - {kind: AnalysisTemplate, name: search-errors}
  steps:
  - name: experiment
    replicas: 2
    matches:
    - headers:
      - {name: x-cohort, value: b}
    - cookies:
      - {name: cohort, value: b}
    gates:
      hold: 24h
      analysis: {require: NoFailure}
  - {weight: 25}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: search-errors}
spec:
  metrics:
  - name: errors
    type: Ratio
    ratio: {bad: 'http_requests_total{code=~"5.."}', total: http_requests_total, maxRatio: 1%}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: rank}
spec:
  workloadRef: {kind: Deployment, name: rank}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: rank}
  analysis:
    templateRefs:
    - {kind: AnalysisTemplate, name: rank-errors}
  steps:
  - name: shadow
    replicas: 50%
    mirror: {weight: 20}
    gates:
      hold: 30m
      analysis: {require: Pass, timeout: 2h}
  - {weight: 10}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: rank-errors}
spec:
  metrics:
  - name: errors
    type: Ratio
    ratio: {bad: 'http_requests_total{code=~"5.."}', total: http_requests_total, maxRatio: 1%}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: admin}
spec:
  workloadRef: {kind: Deployment, name: admin}
  steps:
  - replicas: 1
    gates: {hold: 10m}
  - replicas: 100%
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    routeRefs:
    - {kind: VirtualService, name: shop}
  analysis:
    templateRefs:
    - {kind: ClusterAnalysisTemplate, name: golden-signals}
  steps:
  - {weight: 5}
  - {weight: 25}
  - {weight: 50}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: ledger}
spec:
  workloadRef: {kind: Deployment, name: ledger}
  traffic:
    routeRefs:
    - kind: HTTPRoute
      name: ledger-http
      ruleNames: [v1, v2]
    - {kind: GRPCRoute, name: ledger-grpc}
  steps:
  - weight: 10
    gates: {hold: 10m}
  - weight: 50
    gates: {hold: 10m}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: cart}
spec:
  workloadRef: {kind: Deployment, name: cart}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: cart}
    sessionAffinity: {cookieName: cart-version, maxAge: 8h}
  steps:
  - weight: 5
    gates: {hold: 1h}
  - weight: 25
    gates: {hold: 1h}
  - weight: 50
    gates: {hold: 1h}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: checkout}
spec:
  workloadRef: {kind: Deployment, name: checkout}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: checkout}
  analysis:
    templateRefs:
    - {kind: AnalysisTemplate, name: checkout-health}
    sensitivity: Normal
    warmUp: 1m
  steps:
  - {weight: 25}
  - {weight: 50}
  - weight: 100
    gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata: {name: checkout-health}
spec:
  metrics:
  - name: errors
    type: Ratio
    ratio: {bad: 'http_requests_total{code=~"5.."}', total: http_requests_total}
  - name: latency
    type: Latency
    latency: {histogram: http_request_duration_seconds}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: mail}
spec:
  workloadRef: {kind: Deployment, name: mail}
  traffic:
    routeRefs:
    - {kind: HTTPRoute, name: mail}
  analysis:
    enforcement: Report
    templateRefs:
    - {kind: AnalysisTemplate, name: mail-errors}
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
metadata: {name: mail-errors}
spec:
  metrics:
  - name: errors
    type: Ratio
    ratio: {bad: 'http_requests_total{code=~"5.."}', total: http_requests_total}

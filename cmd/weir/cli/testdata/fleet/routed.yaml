apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: pay, namespace: bank}
spec:
  workloadRef: {kind: Deployment, name: pay}
  rolloutClassName: critical
  traffic: {routeRefs: [{kind: HTTPRoute, name: pay}]}
  steps: [{weight: 100, gates: {analysis: {timeout: 20m}}}]

# Blue/green: the new version starts at full size without traffic. You test it through a
# preview Service. After the approval, it gets all traffic at once. The old pods stay for
# fifteen minutes, so `kubectl weir abort api` can switch back instantly. Later, a revert
# needs no approval for 24 hours.
#
# Presumes a Deployment named api, a Service and an HTTPRoute of that name. Weir creates the
# Service api-preview.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: api
spec:
  workloadRef: {kind: Deployment, name: api}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: api}]
    previewServiceName: api-preview
  expedite: {revertsWithin: 24h}
  steps:
    - name: preview
      replicas: 100%
      gates:
        approvals: [{name: switch}]
    - name: live
      weight: 100
      gates: {hold: 15m}

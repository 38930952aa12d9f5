# For a team that pushes more often than a release takes. Each release finishes, and then the
# newest version is released. Versions in between are skipped.
#
# Presumes a Deployment named feed, a Service and an HTTPRoute of that name.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: feed
spec:
  workloadRef: {kind: Deployment, name: feed}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: feed}]
  onNewVersion: Queue
  steps:
    - weight: 10
      gates: {hold: 10m}
    - weight: 50
      gates: {hold: 10m}

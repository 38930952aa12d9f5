# One workload serves HTTP and gRPC through two routes, which move together. A step starts
# when both have its weight and are accepted. In the HTTPRoute, only the rules v1 and v2
# are split. Its other rules stay on the stable version.
#
# Presumes a Deployment named ledger, a Service of that name, an HTTPRoute named
# ledger-http with rules named v1 and v2, and a GRPCRoute named ledger-grpc.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: ledger
spec:
  workloadRef: {kind: Deployment, name: ledger}
  traffic:
    routeRefs:
      - {kind: HTTPRoute, name: ledger-http, ruleNames: [v1, v2]}
      - {kind: GRPCRoute, name: ledger-grpc}
  steps:
    - weight: 10
      gates: {hold: 10m}
    - weight: 50
      gates: {hold: 10m}
    - weight: 100
      gates: {hold: 10m}

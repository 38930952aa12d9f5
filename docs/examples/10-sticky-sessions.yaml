# Sticky sessions: a cookie keeps each user on one version. The weights are shares of
# users. When the weight rises, more users move to the new version, and none move back. A
# rollback returns all users to stable at once.
#
# Presumes a Deployment named cart, and a Service and an HTTPRoute of that name.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: cart
spec:
  workloadRef: {kind: Deployment, name: cart}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: cart}]
    sessionAffinity:
      cookieName: cart-version # default: weir-cart
      maxAge: 8h # default: 24h
  steps:
    - weight: 5
      gates: {hold: 1h}
    - weight: 25
      gates: {hold: 1h}
    - weight: 50
      gates: {hold: 1h}
    - weight: 100
      gates: {hold: 10m}

# Istio: a VirtualService shared with other services. This Rollout splits only the rules
# cart and cart-admin. Everything else in the object stays unchanged. Another Rollout can
# split other rules at the same time.
#
# Presumes a Deployment named cart, a Service of that name, and a VirtualService named
# shop, whose http routes cart and cart-admin have that Service as
# their destination.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: cart
spec:
  workloadRef: {kind: Deployment, name: cart}
  traffic:
    routeRefs:
      - {kind: VirtualService, name: shop, ruleNames: [cart, cart-admin]}
  steps:
    - weight: 5
      gates: {hold: 10m}
    - weight: 50
      gates: {hold: 10m}
    - weight: 100
      gates: {hold: 10m}

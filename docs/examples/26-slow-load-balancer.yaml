# Behind a load balancer that needs up to 15 seconds to use a new pod or route. Weir waits a little
# longer than that before it relies on a change. If Weir recognizes a cloud load balancer, it waits a
# minute without this setting.
#
# Presumes a Deployment named shop, and a Service and an HTTPRoute of that name.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: shop}]
  propagationDelay: 20s
  steps:
    - weight: 25
      gates: {hold: 10m}
    - weight: 100
      gates: {hold: 10m}

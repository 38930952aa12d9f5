# The default: a Deployment behind an HTTPRoute. The steps are 1, 5, 25, 50 and 100
# percent. Without an analysis, each lasts five minutes.
#
# Presumes a Deployment named web, and a Service and an HTTPRoute of that name.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: web
spec:
  workloadRef: {kind: Deployment, name: web}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: web}]

# A release in a mesh, gated on the mesh's own metrics. It needs no PromQL and no metrics
# from the pods. The callers' proxies also see requests that never reach a pod, such as
# refused connections.
#
# Presumes a Deployment named shop, a Service and a VirtualService of that name, a
# default MetricSource that has the series of Istio's proxies, and the chart's template
# (analysisTemplates.goldenSignals.create: true). In Linkerd's mesh name a GRPCRoute, an
# HTTPRoute or a ServiceProfile instead; nothing else changes.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    routeRefs: [{kind: VirtualService, name: shop}]
  analysis:
    templateRefs: [{kind: ClusterAnalysisTemplate, name: golden-signals}]
  steps:
    - weight: 5
    - weight: 25
    - weight: 50
    - weight: 100
      gates: {hold: 10m}

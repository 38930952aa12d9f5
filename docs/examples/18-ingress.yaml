# 20, 50 and 100 percent through an Ingress, gated on the errors and latency that the Ingress
# controller measures. Weir adds a canary Ingress during a release and never changes this one.
#
# Needs a Deployment and a Service named shop, ingress-nginx or Traefik 3.7, a default
# MetricSource with the controller's metrics, and the chart values ingress.nginx and
# analysisTemplates.goldenSignals.create. See docs/traffic/ingress.md.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
spec:
  ingressClassName: nginx
  rules:
    - host: shop.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: shop
                port: {name: http}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  traffic:
    routeRefs: [{kind: Ingress, name: shop}]
  analysis:
    templateRefs: [{kind: ClusterAnalysisTemplate, name: golden-signals}]
  steps:
    - weight: 20
    - weight: 50
    - weight: 100

---
apiVersion: v1
kind: ConfigMap
metadata:
  annotations:
    grafana_folder: Platform
  labels:
    app.kubernetes.io/instance: weir
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: weir
    app.kubernetes.io/version: 0.1.0
    grafana_dashboard: "1"
    helm.sh/chart: weir-0.1.0
  name: weir-dashboard
  namespace: weir-system
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app.kubernetes.io/instance: weir
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: weir
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: weir-0.1.0
    release: kube-prometheus-stack
  name: weir
  namespace: weir-system
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  labels:
    app.kubernetes.io/instance: weir
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: weir
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: weir-0.1.0
    release: kube-prometheus-stack
  name: weir
  namespace: weir-system
spec:
  endpoints:
  - honorLabels: true
    port: metrics
  selector:
    matchLabels:
      app.kubernetes.io/instance: weir
      app.kubernetes.io/name: weir

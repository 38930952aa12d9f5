# Discovers Services by annotation, as most Prometheus servers without the Operator do.
- job_name: service-endpoints
  kubernetes_sd_configs: [{role: endpointslice}]
  relabel_configs:
  - {action: keep, source_labels: [__meta_kubernetes_service_annotation_prometheus_io_scrape], regex: "true"}
  - {source_labels: [__meta_kubernetes_service_annotation_prometheus_io_path], regex: (.+), target_label: __metrics_path__}
  - source_labels: [__address__, __meta_kubernetes_service_annotation_prometheus_io_port]
    regex: '(.+?)(?::\d+)?;(\d+)'
    replacement: $1:$2
    target_label: __address__
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_service_name], target_label: service}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}

# Prometheus discovers and scrapes each pod by itself. The exporter answers for all of them.
global: {scrape_interval: $INTERVAL, scrape_timeout: $INTERVAL, query_log_file: "$LOG"}
scrape_configs:
  - {job_name: gateway, metrics_path: /gateway, static_configs: [{targets: ["$EXPORTER"]}]}
  - job_name: pods
    kubernetes_sd_configs: [{role: pod, kubeconfig_file: "$KUBECONFIG"}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_namespace], regex: large-.*, action: drop}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
      - {source_labels: [__meta_kubernetes_pod_container_name], target_label: container}
      - {source_labels: [__address__], target_label: instance}
      - {source_labels: [namespace, pod], separator: /, replacement: /metrics/$1, target_label: __metrics_path__}
      - {replacement: "$EXPORTER", target_label: __address__}

# Test cases for the manual's rule about held StatefulSets. TestAlerts runs them.
rule_files: [alerts.yaml, manual.yaml]
evaluation_interval: 30s

tests:
  - name: The alert names each StatefulSet of a sound release, until Weir is down
    interval: 1m
    input_series:
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="shop", statefulset="postgres", label_weir_dev_rollout="db"}', values: "1x40"}
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="shop", statefulset="eu-rack1", label_weir_dev_rollout="ring"}', values: "1x40"}
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="shop", statefulset="eu-rack2", label_weir_dev_rollout="ring"}', values: "1x40"}
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="shop", statefulset="queue", label_weir_dev_rollout="stuck"}', values: "1x40"}
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="shop", statefulset="db"}', values: "1x40"}
      - {series: 'kube_statefulset_labels{job="kube-state-metrics", namespace="other", statefulset="postgres", label_weir_dev_rollout="db"}', values: "1x40"}
      - {series: 'weir_rollout_state{job="weir-metrics", kind="Rollout", namespace="shop", rollout="db", reason="WaitingForApproval", waiting_for="Approval"}', values: "1x30 stale"}
      - {series: 'weir_rollout_state{job="weir-metrics", kind="Rollout", namespace="shop", rollout="stuck", reason="Held"}', values: "1x30 stale"}
      - {series: 'weir_rollout_state{job="weir-metrics", kind="CassandraRollout", namespace="weir-system", exported_namespace="shop", rollout="ring", reason="Releasing"}', values: "1x30 stale"}
    alert_rule_test:
      - eval_time: 20m
        alertname: WeirHoldsStatefulSet
        exp_alerts:
          - exp_labels: {severity: none, namespace: shop, statefulset: postgres, rollout: db}
          - exp_labels: {severity: none, namespace: shop, statefulset: eu-rack1, rollout: ring}
          - exp_labels: {severity: none, namespace: shop, statefulset: eu-rack2, rollout: ring}
      - {eval_time: 35m, alertname: WeirHoldsStatefulSet, exp_alerts: []}

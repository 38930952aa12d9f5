# Rolls a version back if Datadog shows that more than 5% of its requests fail.
#
# Presumes a Deployment and a Service named shop, a count metric with the tags pod_name and
# kube_namespace, and a Secret named datadog in Weir's namespace (see docs/analysis/datadog.md).
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: datadog
spec:
  type: Datadog
  datadog:
    url: https://api.datadoghq.com
    secretRef: {name: datadog}
    delay: 2m
    maxRequestsPerHour: 300
    namespaceIsolation: {}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: datadog-errors
spec:
  metricSourceName: datadog
  metrics:
    - name: errors
      type: Condition
      condition:
        datadog:
          query: |
            default_zero(sum:shop.requests{pod_name:{{canaryPods}}, code:5*}.as_count())
            / sum:shop.requests{pod_name:{{canaryPods}}}.as_count()
        failWhen: {operator: GreaterThan, value: "0.05"}
        interval: 30s
        failAfter: 3
        outOf: 5
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  analysis:
    templateRefs: [{kind: AnalysisTemplate, name: datadog-errors}]
  steps:
    - weight: 25
    - weight: 50

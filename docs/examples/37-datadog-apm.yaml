# Rolls a version back if Datadog's APM shows that more than 5% of its requests fail.
#
# Presumes a Deployment and a Service named shop, whose pods have the label tags.datadoghq.com/version
# with a new value in each release, and a Secret named datadog in Weir's namespace (see docs/analysis/datadog.md).
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: datadog-apm
spec:
  type: Datadog
  datadog:
    url: https://api.datadoghq.com
    secretRef: {name: datadog}
    delay: 2m
    maxRequestsPerHour: 300
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: apm-errors
spec:
  metricSourceName: datadog-apm
  metrics:
    - name: errors
      type: Condition
      condition:
        datadog:
          # Replace http.request with the operation of your service, such as servlet.request.
          query: |
            default_zero(sum:trace.http.request.errors{env:prod, service:{{workload}}, version:{{canaryLabels.tags.datadoghq.com/version}}}.as_count())
            / sum:trace.http.request.hits{env:prod, service:{{workload}}, version:{{canaryLabels.tags.datadoghq.com/version}}}.as_count()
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
    templateRefs: [{kind: AnalysisTemplate, name: apm-errors}]
  steps:
    - weight: 25

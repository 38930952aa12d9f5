# Weir asks an in-house service how many test orders fail on the canary's pods. It rolls back if
# more than 2 percent fail in three of five measurements. The service responds with JSON such as
# {"failed": 1, "total": 200, "checkedAt": "2026-03-02T10:15:30Z"}.
#
# Presumes a Deployment named shop, and a Secret named checks in Weir's namespace whose key
# config.yaml holds the credentials.
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: checks
spec:
  type: HTTP
  http:
    url: http://checks.monitoring:8080/results/{{namespace}}/{{workload}}
    httpConfigSecretRef: {name: checks}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: test-orders
spec:
  metricSourceName: checks
  metrics:
    - name: failed-orders
      type: Condition
      condition:
        http:
          queryParams:
            - {name: pods, value: "{{canaryPods}}"}
            - {name: since, value: "{{start}}"}
          value: response.failed / response.total
          time: response.checkedAt
        failWhen: {operator: GreaterThan, value: "0.02"}
        interval: 30s
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  analysis:
    templateRefs: [{name: test-orders}]
  steps:
    - replicas: 1

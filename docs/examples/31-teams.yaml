# Only namespaces with the label tenant: "true" may use this source, and their queries read only
# their own series. The exception is the ClusterAnalysisTemplate database, which lets every team
# stop a release while the shared database is down.
#
# Presumes an application in the namespace database that Prometheus scrapes.
apiVersion: weir.dev/v1alpha1
kind: MetricSource
metadata:
  name: teams
spec:
  type: Prometheus
  namespaceSelector:
    matchLabels: {tenant: "true"}
  prometheus:
    url: http://prometheus.monitoring:9090
    namespaceIsolation:
      exemptClusterTemplates: [database]
---
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata:
  name: database
spec:
  metricSourceName: teams
  metrics:
    - name: database-up
      type: Condition
      condition:
        query: min(up{namespace="database"})
        failWhen: {operator: LessThan, value: "1"}
        interval: 30s

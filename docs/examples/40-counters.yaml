# Releases a worker by comparing every counter that its pods export. If the new version counts
# far more errors, or its work stops, the release is held until you promote or abort it.
#
# Presumes a Deployment named indexer with maxSurge: 0 and maxUnavailable: 1, and a default
# MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: indexer
spec:
  workloadRef: {kind: Deployment, name: indexer}
  capacity: {type: Replace}
  analysis:
    templateRefs: [{name: counters}]
    warmUp: 1m
  steps:
    - replicas: 2 # one pod may just have a bad node
      gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: counters
spec:
  metrics:
    - name: counters
      type: Counters
      counters: # optional, as are both fields
        work: ['spring_kafka_listener_seconds_count{result="success"}']
        ignore: ['logback_events_total{level="warn"}']

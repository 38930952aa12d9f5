# Releases a Kafka consumer that has one pod for each partition. An extra pod might get no
# partition, so canary pods replace stable ones. The metrics have the names of Spring for Apache
# Kafka and of kafka_exporter.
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
    templateRefs: [{name: messages}]
    warmUp: 1m
  steps: # few, because the group rebalances at each
    - replicas: 1
    - replicas: 50%
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: messages
spec:
  metrics:
    - name: failures
      type: Ratio
      ratio:
        bad: spring_kafka_listener_seconds_count{result="failure"}
        total: spring_kafka_listener_seconds_count
    - name: processing
      type: Latency
      latency:
        histogram: spring_kafka_listener_seconds
    - name: lag # of the whole group
      type: Condition
      condition:
        query: sum(kafka_consumergroup_lag{consumergroup="indexer"})
        failWhen: {operator: GreaterThan, value: "50000"}
        interval: 30s
        failAfter: 4 # measurements, which must outlast a rebalance

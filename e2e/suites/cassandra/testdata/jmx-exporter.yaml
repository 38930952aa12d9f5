# Gives Cassandra's request counters the names that the chart's template expects.
whitelistObjectNames:
  - org.apache.cassandra.metrics:type=ClientRequest,scope=Read,*
  - org.apache.cassandra.metrics:type=ClientRequest,scope=Write,*
lowercaseOutputName: true
rules:
  - pattern: 'scope=(\w+), name=(Timeouts|Failures|Unavailables)><>Count'
    name: org_apache_cassandra_metrics_client_request_$2_total
    labels: {request_type: $1}
    type: COUNTER
  - pattern: 'scope=(\w+), name=Latency><>Count'
    name: org_apache_cassandra_metrics_client_request_latency_count
    labels: {request_type: $1}

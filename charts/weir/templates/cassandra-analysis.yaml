{{- if get (get .Values.analysisTemplates "cassandra" | default dict) "create" }}
{{- $requests := `{request_type=~"(?i)read|write"}` }}
# The metric names are those of the K8ssandra management API agent.
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata:
  name: cassandra
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  metrics:
    - name: timeouts
      type: Ratio
      ratio:
        bad: 'org_apache_cassandra_metrics_client_request_timeouts_total{{ $requests }}'
        total: 'org_apache_cassandra_metrics_client_request_latency_count{{ $requests }}'
    - name: failures
      type: Ratio
      ratio:
        bad: 'org_apache_cassandra_metrics_client_request_failures_total{{ $requests }}'
        total: 'org_apache_cassandra_metrics_client_request_latency_count{{ $requests }}'
    - name: unavailables
      type: Ratio
      ratio:
        bad: 'org_apache_cassandra_metrics_client_request_unavailables_total{{ $requests }}'
        total: 'org_apache_cassandra_metrics_client_request_latency_count{{ $requests }}'
    # A restarted node has cold caches for a long time, so these two never stop a release.
    - name: latency
      type: Latency
      role: Advisory
      latency:
        histogram: 'org_apache_cassandra_metrics_client_request_latency{{ $requests }}'
    - name: dropped-messages
      type: Count
      role: Advisory
      count:
        events: org_apache_cassandra_metrics_dropped_message_dropped_total
{{- end }}

{{- with .Values.analysisTemplates.goldenSignals }}
{{- if .create }}
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata:
  name: {{ .name }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  {{- with .metricSourceName }}
  metricSourceName: {{ . }}
  {{- end }}
  metrics:
    - name: request-errors
      type: Ratio
      ratio:
        signal: RequestErrors
        {{- with .maxErrorRatio }}
        maxRatio: {{ . | quote }}
        {{- end }}
    - name: latency
      type: Latency
      {{- with .latencyRole }}
      role: {{ . }}
      {{- end }}
      latency:
        signal: RequestDuration
        {{- with .latencyTolerance }}
        tolerance: {relative: {{ . | quote }}}
        {{- end }}
    {{- $role := include "weir.neighborsRole" $ }}
    {{- if has $role (list "Required" "Advisory") }}
    - name: neighbors
      type: Neighbors
      role: {{ $role }}
      neighbors:
        signal: Calls
    {{- end }}
{{- end }}
{{- end }}

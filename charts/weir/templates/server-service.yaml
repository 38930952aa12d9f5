{{- if (.Values.server).enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.serverName" . }}-metrics
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
  {{- with .Values.metrics.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "weir.serverSelectorLabels" . | nindent 4 }}
  ports:
    - {name: metrics, port: 8080, targetPort: metrics, protocol: TCP}
{{- if include "weir.hasPage" . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.serverName" . }}-page
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  selector: {{- include "weir.serverSelectorLabels" . | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: page, protocol: TCP}
{{- end }}
{{- end }}

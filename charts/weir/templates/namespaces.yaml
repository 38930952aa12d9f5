{{- range .Values.watchNamespaces }}
# The controller's permissions in namespace {{ . }}.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "weir.fullname" $ }}-work
  namespace: {{ . }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
rules:
  {{- include "weir.workRules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "weir.fullname" $ }}-work
  namespace: {{ . }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "weir.fullname" $ }}-work
subjects:
  - kind: ServiceAccount
    name: {{ include "weir.serviceAccountName" $ }}
    namespace: {{ $.Release.Namespace }}
---
{{- end }}

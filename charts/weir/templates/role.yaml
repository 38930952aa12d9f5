# In its own namespace, the controller elects a leader and gets the Secrets that MetricSources name.
# It cannot list Secrets.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "weir.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
  {{- if .Values.ingress }}
  # The controller updates a header value in these Ingresses to check the Ingress controllers.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    resourceNames: {{ include "weir.ingressChecks" . }}
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "weir.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "weir.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "weir.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}

{{- if include "weir.remoteAccess" . }}
{{- $name := printf "%s-remote" (include "weir.fullname" .) }}
# The identity of a Weir that runs in another cluster and restarts Cassandra nodes in this one.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-work
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  {{- include "weir.statefulSetRules" . | nindent 2 }}
  {{- include "weir.cassandraRules" . | nindent 2 }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  # Lets Weir detect a local CassandraRollout with the same name.
  - apiGroups: [weir.dev]
    resources: [cassandrarollouts]
    verbs: [get]
  {{- if include "weir.jobGates" . }}
  # The Jobs for each node run in the node's cluster.
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [get]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create]
  {{- end }}
  {{- if .Values.cassandra.remotePortForward }}
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  {{- end }}
{{- if not .Values.cassandra.remoteNamespaces }}
{{- fail "cassandra.remoteAccess is true, but cassandra.remoteNamespaces is empty: list the namespaces that run Cassandra" }}
{{- end }}
{{- range $role, $namespaces := dict $name (list "") (printf "%s-work" $name) .Values.cassandra.remoteNamespaces }}
{{- range $namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if not . }}Cluster{{ end }}RoleBinding
metadata:
  name: {{ $role }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $role }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}

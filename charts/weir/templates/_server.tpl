{{- define "weir.serverName" -}}
{{- include "weir.fullname" . }}-server
{{- end -}}

{{/* Labels by which the server's pods are selected. The name keeps them apart from the controller's. */}}
{{- define "weir.serverSelectorLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-server
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* Whether the server has a page. The values of an older chart say nothing of it. */}}
{{- define "weir.hasPage" -}}
{{- if dig "page" "enabled" false .Values.server -}}true{{- end -}}
{{- end -}}

{{/* What the server may do in the namespaces whose Rollouts it reports. */}}
{{- define "weir.serverWorkRules" -}}
- apiGroups: [weir.dev]
  resources: [rollouts{{ if or (include "weir.cassandra" .) (include "weir.hasPage" .) }}, cassandrarollouts{{ end }}]
  verbs: [list, watch]
# Who presses a button decides by an Approval, if RBAC lets them.
- apiGroups: [weir.dev]
  resources: [approvals]
  verbs: [get, create]
- apiGroups: [authorization.k8s.io]
  resources: [localsubjectaccessreviews]
  verbs: [create]
# What other systems say about a gate, when that is no clear answer.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create]
{{- end -}}

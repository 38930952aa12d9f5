{{/* Not empty if a Weir in another cluster may restart Cassandra nodes in this one. */}}
{{- define "weir.remoteAccess" -}}
{{- if and (include "weir.cassandra" .) (get (get .Values "cassandra" | default dict) "remoteAccess") }}true{{ end }}
{{- end -}}

{{/* The users that may lower the partition of a held StatefulSet, as a CEL list. */}}
{{- define "weir.celReleasers" -}}
[{{ include "weir.celUsername" . }}
{{- if include "weir.remoteAccess" . }}, 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "weir.fullname" . }}-remote'{{ end }}]
{{- end -}}

{{/* The RBAC rules that only CassandraRollouts need. */}}
{{- define "weir.cassandraRules" -}}
# Some tasks of cass-operator delete pods. No node restarts while one runs.
- apiGroups: [control.k8ssandra.io]
  resources: [cassandratasks]
  verbs: [list]
{{- end -}}

{{/* Why a ring may not grow now. The argument is the field. */}}
{{- define "weir.scaleUpMessage" -}}
{{ . }} may not grow now, since the added nodes would start with a template that has not passed the gates of this datacenter: wait until it has, or put the old template back first
{{- end -}}

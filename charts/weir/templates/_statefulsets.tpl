{{/*
Not empty if Rollouts may release StatefulSets. By default this follows cassandra.enabled, so that
an upgrade does not grant permissions that a user has withheld. Values from an older chart lack the key.
*/}}
{{- define "weir.statefulSets" -}}
{{- $enabled := toString (get (get .Values "statefulSets" | default dict) "enabled") -}}
{{- if or (eq $enabled "true") (and (ne $enabled "false") (include "weir.cassandra" .)) }}true{{ end }}
{{- end -}}

{{/* Not empty if Weir holds StatefulSets, for Rollouts or for CassandraRollouts. */}}
{{- define "weir.holdsStatefulSets" -}}
{{- or (include "weir.statefulSets" .) (include "weir.cassandra" .) -}}
{{- end -}}

{{/* The RBAC rules for the StatefulSets of both Rollouts and CassandraRollouts. */}}
{{- define "weir.statefulSetRules" -}}
# Weir holds a StatefulSet with its partition, and rolls a pod back by deleting it. It patches
# the status, which determines the template of a recreated pod.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, patch]
- apiGroups: [apps]
  resources: [statefulsets/status]
  verbs: [patch]
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [get]
- apiGroups: [""]
  resources: [pods]
  verbs: [patch, delete]
{{- end -}}

{{/* The annotations in which Weir keeps state on a StatefulSet, as a CEL list. */}}
{{- define "weir.celStatefulSetState" -}}
['weir.dev/seq', 'weir.dev/owner-kind', 'weir.dev/rolled-back', 'weir.dev/pinned-revision', 'weir.dev/max-replicas', 'weir.dev/datacenter-memory']
{{- end -}}

{{/* CEL: the patches that label a new StatefulSet for the owner in params, and hold it. */}}
{{- define "weir.celHoldRecreated" -}}
(has(object.metadata.labels) ? [] : [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}])
+ [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: params.metadata.name}]
+ (object.spec.updateStrategy.?type.orValue('RollingUpdate') != 'RollingUpdate' ? [] :
(has(object.spec.updateStrategy.rollingUpdate) ? [] : [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: {}}])
+ [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate/partition', value: {{ include "weir.heldPartition" . }}}])
{{- end -}}

{{/* Selects the workloads that Weir holds. The value off takes one out of Weir's hands. */}}
{{- define "weir.heldSelector" -}}
matchExpressions: [{key: weir.dev/rollout, operator: Exists}, {key: weir.dev/rollout, operator: NotIn, values: ["off"]}]
{{- end -}}

{{/*
CEL: the write removes the label, or gives it another value than off. The policy's
variable label is the value before the write.
*/}}
{{- define "weir.celUnlabelled" -}}
!(variables.label in ['', 'off']) && !(object.metadata.?labels['weir.dev/rollout'].orValue('') in [variables.label, 'off'])
{{- end -}}

{{/* CEL: the message with which such a write is refused. */}}
{{- define "weir.celLabelMessage" -}}
'the label weir.dev/rollout must stay ' + variables.label + ', because Weir holds new templates by it. Add it to the manifest. To go on without Weir, set it to off.'
{{- end -}}

{{/* CEL: the deletion leaves the dependents, by its options or else by a finalizer. */}}
{{- define "weir.celOrphans" -}}
has(request.options.orphanDependents) ? request.options.orphanDependents == true : has(request.options.propagationPolicy) ? request.options.propagationPolicy == 'Orphan' : 'orphan' in oldObject.metadata.?finalizers.orValue([])
{{- end -}}

{{/* A partition above every ordinal: no pod takes a new template. */}}
{{- define "weir.heldPartition" -}}1000000{{- end -}}

{{- /* The partitions before and after a write. Without one all pods are free, and with
another strategy they are held in another way. */}}
{{- define "weir.partitions" -}}
- name: after
  expression: >-
    object.spec.updateStrategy.?type.orValue('RollingUpdate') != 'RollingUpdate' ? {{ . }}
    : object.spec.updateStrategy.?rollingUpdate.?partition.orValue(0)
- name: before
  expression: >-
    variables.changed || oldObject.spec.updateStrategy.?type.orValue('RollingUpdate') != 'RollingUpdate' ? {{ . }}
    : oldObject.spec.updateStrategy.?rollingUpdate.?partition.orValue(0)
{{- end }}

{{/* The message with which scaling a held StatefulSet to 0 is refused. */}}
{{- define "weir.scaleToZeroMessage" -}}
spec.replicas may not become 0 while the nodes do not have the template of the StatefulSet, since it would forget theirs and later start all nodes with the new one at once: put the old template back first, or set the label weir.dev/rollout to off
{{- end }}

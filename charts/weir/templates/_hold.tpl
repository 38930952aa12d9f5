{{/* Selects the workloads that Weir holds. The label value "off" opts a workload out. */}}
{{- define "weir.heldSelector" -}}
matchExpressions: [{key: weir.dev/rollout, operator: Exists}, {key: weir.dev/rollout, operator: NotIn, values: ["off"]}]
{{- end -}}

{{/*
CEL: true if the write removes the label weir.dev/rollout or changes it to anything but "off". The
policy must define variables.label as the value before the write.
*/}}
{{- define "weir.celUnlabelled" -}}
!(variables.label in ['', 'off']) && !(object.metadata.?labels['weir.dev/rollout'].orValue('') in [variables.label, 'off'])
{{- end -}}

{{/* CEL: the denial message for a write that removes or changes the label. */}}
{{- define "weir.celLabelMessage" -}}
'the label weir.dev/rollout must stay ' + variables.label + ', because Weir holds new templates by it. Add it to the manifest. To go on without Weir, set it to off.'
{{- end -}}

{{/* CEL: true if the deletion orphans dependents. Delete options override the finalizer. */}}
{{- define "weir.celOrphans" -}}
has(request.options.orphanDependents) ? request.options.orphanDependents == true : has(request.options.propagationPolicy) ? request.options.propagationPolicy == 'Orphan' : 'orphan' in oldObject.metadata.?finalizers.orValue([])
{{- end -}}

{{/* A partition above every ordinal: no pod takes a new template. */}}
{{- define "weir.heldPartition" -}}1000000{{- end -}}

{{- /* CEL variables for the partition before and after a write. A missing partition counts as 0. Other
update strategies count as held, and so does the state before a template change. */}}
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

{{/* CEL: true if the named StatefulSet belongs to a Rollout, and all its pods would return as they are after a scale to 0. */}}
{{- define "weir.celKeepsRevision" -}}
{{ . }}.metadata.?annotations['weir.dev/owner-kind'].orValue('') == 'Rollout' && {{ . }}.?status.?currentReplicas.orValue(0) == {{ . }}.?status.?replicas.orValue(0)
{{- end }}

{{/* The denial message for scaling a held StatefulSet to 0. */}}
{{- define "weir.scaleToZeroMessage" -}}
spec.replicas may not become 0 while the pods do not have the template of the StatefulSet, since it would forget theirs and later start all pods with the new one at once: put the old template back first, or set the label weir.dev/rollout to off
{{- end }}

{{/*
CEL: true if the label weir.dev/rollout of the old object comes from its manifest: one field manager has written
the label and the template. Such a Deployment may have no Rollout, because charts and operators copy the label
of a Cassandra ring to all their objects.
*/}}
{{- define "weir.celLabelInManifest" -}}
dyn(oldObject.metadata).?managedFields.orValue([]).exists(m, !(m.?manager.orValue('') in ['weir', 'weir-direct', 'weir-cli']) && m.?fieldsV1[?'f:spec'][?'f:template'].hasValue() && m.?fieldsV1[?'f:metadata'][?'f:labels'][?'f:weir.dev/rollout'].hasValue())
{{- end -}}

{{/* Matches the updates of a labeled Deployment by anyone but Weir. More match conditions may follow. */}}
{{- define "weir.matchUpdates" -}}
matchConstraints:
  objectSelector: {{- include "weir.heldSelector" . | nindent 4 }}
  resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [UPDATE]}
matchConditions:
  - name: not-weir
    expression: request.userInfo.username != {{ include "weir.celUsername" . }}
{{- end -}}

{{/*
CEL: true if Argo CD or Flux applies the old object, and so would undo a revert in the cluster. The controller
sets status.workload.managedBy by the same marks.
*/}}
{{- define "weir.celFromGit" -}}
oldObject.metadata.?annotations['argocd.argoproj.io/tracking-id'].orValue('') != ''
|| ['argocd.argoproj.io/instance', 'kustomize.toolkit.fluxcd.io/name', 'helm.toolkit.fluxcd.io/name'].exists(key,
oldObject.metadata.?labels[key].orValue('') != '')
|| dyn(oldObject.metadata).?managedFields.orValue([]).exists(m,
m.?manager.orValue('') in ['argocd-controller', 'argocd-application-controller', 'kustomize-controller', 'helm-controller'])
{{- end -}}

{{/*
Not empty if Rollouts may have versionedConfigMaps, which needs mutating policies. Values from an
older chart lack the key.
*/}}
{{- define "weir.versionedConfigMaps" -}}
{{- if and (get (get .Values "versionedConfigMaps" | default dict) "enabled") (include "weir.mutatingAPIVersion" .) }}true{{ end }}
{{- end -}}

{{/*
CEL variables for the fields that tie a workload to copies of its ConfigMaps. Each has a path, and
its values before and after the write. A missing field is empty.
*/}}
{{- define "weir.configVariables" -}}
{{- range $name, $field := dict
  "configSeen" (list "metadata" "labels" "config-seen")
  "configHash" (list "spec.template.metadata" "labels" "config")
  "configMaps" (list "spec.template.metadata" "annotations" "config-maps") }}
{{- $value := printf "%s.?%s['weir.dev/%s'].orValue('')" (first $field) (index $field 1) (last $field) }}
- name: {{ $name }}
  expression: >-
    {'path': '/{{ first $field | replace "." "/" }}/{{ index $field 1 }}/weir.dev~1{{ last $field }}',
    'old': oldObject == null ? '' : string(oldObject.{{ $value }}),
    'new': string(object.{{ $value }})}
{{- end }}
{{- end -}}

{{/*
The CEL variables for weir.keepConfig. The policy must define variables.byWeir.

An undo to a version without copies removes both fields from the template, and must go through. A
replace differs from it in that it also drops the workload's label.
*/}}
{{- define "weir.keepConfigVariables" -}}
{{ include "weir.configVariables" . | trim }}
- name: configDropped
  expression: >-
    variables.byWeir || variables.configSeen.old == '' || object.metadata.?labels['weir.dev/rollout'].orValue('') == 'off' ? []
    : (variables.configHash.new == variables.configHash.old
    || variables.configHash.new == '' && (variables.configSeen.new == '' || variables.configMaps.new != '')
    ? [variables.configSeen, variables.configHash, variables.configMaps] : [variables.configSeen]).filter(f, f.old != '' && f.new == '')
{{- end -}}

{{/*
A mutation that restores those fields if a write drops them. It must be the first mutation of the
hold policy, so that the next one sees an unchanged template. Separate policies run in random order.
*/}}
{{- define "weir.keepConfig" -}}
- patchType: JSONPatch
  jsonPatch:
    expression: >-
      (variables.configSeen in variables.configDropped && !has(object.metadata.labels)
      ? [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}] : [])
      + (variables.configMaps in variables.configDropped && !has(object.spec.template.metadata.annotations)
      ? [JSONPatch{op: 'add', path: '/spec/template/metadata/annotations', value: {}}] : [])
      + variables.configDropped.map(f, JSONPatch{op: 'add', path: f.path, value: f.old})
{{- end -}}

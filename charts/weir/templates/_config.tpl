{{/*
Not empty if Weir looks after the configuration of versions. Values from an older chart lack the key.
*/}}
{{- define "weir.readsConfig" -}}
{{- if ne (toString (get (get .Values "versionedConfigMaps" | default dict) "enabled")) "false" }}true{{ end }}
{{- end -}}

{{/*
Not empty if Weir also copies ConfigMaps, which needs mutating policies.
*/}}
{{- define "weir.versionedConfigMaps" -}}
{{- if and (include "weir.readsConfig" .) (include "weir.mutatingAPIVersion" .) }}true{{ end }}
{{- end -}}

{{/*
CEL variables with "PATH NAME," for each reference of a pod to a ConfigMap in variables.sources. They
are strings because Kubernetes 1.34 cannot flatten nested lists.
*/}}
{{- define "weir.configRefVariables" -}}
- name: volumes
  expression: >-
    object.spec.?volumes.orValue([]).transformList(i, volume, volume.?configMap.?name.orValue('') in variables.sources
    ? 'volumes/' + string(i) + '/configMap ' + volume.configMap.name + ','
    : volume.?projected.?sources.orValue([]).transformList(j, part, part.?configMap.?name.orValue('') in variables.sources,
    'volumes/' + string(i) + '/projected/sources/' + string(j) + '/configMap ' + part.configMap.name + ',').join()).join()
{{- range list "initContainers" "containers" }}
- name: {{ . }}
  expression: >-
    object.spec.?{{ . }}.orValue([]).transformList(i, container,
    container.?envFrom.orValue([]).transformList(j, env, env.?configMapRef.?name.orValue('') in variables.sources,
    '{{ . }}/' + string(i) + '/envFrom/' + string(j) + '/configMapRef ' + env.configMapRef.name + ',').join()
    + container.?env.orValue([]).transformList(j, env, env.?valueFrom.?configMapKeyRef.?name.orValue('') in variables.sources,
    '{{ . }}/' + string(i) + '/env/' + string(j) + '/valueFrom/configMapKeyRef ' + env.valueFrom.configMapKeyRef.name + ',').join()).join()
{{- end }}
{{- end -}}

{{/*
A mutation that adds a suffix to those references. The argument is its CEL expression, in which ref[1] is
the name of the ConfigMap.
*/}}
{{- define "weir.useCopies" -}}
- patchType: JSONPatch
  jsonPatch:
    expression: >-
      (variables.volumes + variables.initContainers + variables.containers).split(',').map(ref, ref != '', ref.split(' ')).map(ref,
      JSONPatch{op: 'replace', path: '/spec/' + ref[0] + '/name', value: ref[1] + '-' + {{ . }}})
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

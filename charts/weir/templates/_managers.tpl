{{/*
A mutation that keeps Weir's writes from changing field ownership. The policy must define
variables.byWeir. The API server assigns changed fields to the writer before admission, so the
previous manager's next apply would otherwise conflict.

transformMap copies each entry. On Kubernetes 1.37, once any policy has evaluated matchConditions
for a request, a patch cannot take a map, list or struct of a built-in kind as its value.
*/}}
{{- define "weir.keepManagers" -}}
- patchType: JSONPatch
  jsonPatch:
    expression: >-
      [variables.byWeir && oldObject != null ? oldObject.metadata.?managedFields.orValue([]) : []].map(old,
      old.filter(m, !(m.?manager.orValue('') in ['weir', 'weir-direct', 'weir-cli']))).filter(left, left.size() > 0).map(left,
      JSONPatch{op: 'add', path: '/metadata/managedFields', value: left.map(m, m.transformMap(k, v, v))})
{{- end -}}

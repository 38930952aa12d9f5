{{- with include "weir.mutatingAPIVersion" . }}
{{- if include "weir.cassandra" $ }}
# Holds a recreated StatefulSet even if its manifest lacks the label, provided that a
# CassandraRollout in this cluster lists it in its status.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-recreated-statefulset
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches StatefulSets that Weir does not manage.
  reinvocationPolicy: IfNeeded
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: CassandraRollout}
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/rollout, operator: DoesNotExist}]
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [CREATE]}
  variables:
    - name: known
      expression: >-
        !has(params.metadata.deletionTimestamp) && params.?status.?datacenters.orValue([]).exists(d,
        d.?statefulSets.orValue([]).exists(s, s.name == request.name)
        && params.spec.datacenters.exists(local, local.name == d.name && !has(local.clusterRef)))
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.known ? [] :
          {{- include "weir.celHoldRecreated" $ | nindent 10 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-recreated-statefulset") }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
{{- end }}
{{- if include "weir.statefulSets" $ }}
---
# Holds a recreated StatefulSet for the Rollout that has managed it. The policy also matches a manifest
# with the label, which would otherwise belong to a CassandraRollout of that name.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-recreated-workload
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches StatefulSets that Weir does not manage.
  reinvocationPolicy: IfNeeded
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: Rollout}
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [CREATE]}
  variables:
    - name: known
      expression: >-
        params.spec.workloadRef.kind == 'StatefulSet' && params.spec.workloadRef.name == request.name
        && !has(params.metadata.deletionTimestamp) && params.?status.?stable.?revision.orValue('') != ''
        && object.metadata.?labels['weir.dev/rollout'].orValue('') in ['', string(params.metadata.name)]
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.known ? [] :
          {{- include "weir.celHoldRecreated" $ | nindent 10 }}
          + (has(object.metadata.annotations) ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1owner-kind', value: 'Rollout'}]
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-recreated-workload") }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
{{- end }}
{{- end }}

{{- if and (include "weir.statefulSets" .) (not (include "weir.mutatingAPIVersion" .)) }}
# Warns when a Rollout is created for a StatefulSet without the partition. Weir then sets it, so pushes
# succeed, and weir-hold-statefulset would first refuse a revert during a release.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-partition-warning
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    resourceRules:
      - {apiGroups: [weir.dev], apiVersions: ["*"], resources: [rollouts], operations: [CREATE]}
  validations:
    - expression: >-
        object.spec.workloadRef.kind != 'StatefulSet' || object.spec.workloadRef.name != params.metadata.name
        || params.spec.updateStrategy.?rollingUpdate.?partition.orValue(0) >= {{ include "weir.heldPartition" . }}
      messageExpression: >-
        'add this to the manifest of StatefulSet ' + object.spec.workloadRef.name + ', or this cluster will refuse a revert or a fix during a release:'
        + ' updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ include "weir.heldPartition" . }}}}'
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-partition-warning" "actions" (list "Warn")) }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
{{- end }}

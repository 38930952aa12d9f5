# Denies orphaning the ReplicaSets of a held Deployment. A recreated Deployment would not be paused,
# so it would adopt them and roll out its template.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-orphan
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" . | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [DELETE]}
  matchConditions:
    - name: orphans
      expression: {{ include "weir.celOrphans" . | quote }}
  variables:
    - name: held
      expression: oldObject.spec.?paused.orValue(false) || oldObject.metadata.?annotations['weir.dev/handover'].hasValue()
    - name: rolledOut
      expression: >-
        oldObject.?status.?observedGeneration.orValue(0) == oldObject.metadata.generation
        && oldObject.?status.?updatedReplicas.orValue(-1) == oldObject.?status.?replicas.orValue(0)
  validations:
    - expression: "!variables.held || variables.rolledOut"
      reason: Forbidden
      message: >-
        this Deployment may not be deleted without its ReplicaSets while Weir holds its template, because a new Deployment would
        roll that out to all pods: wait for the release, put the old template back, or set the label weir.dev/rollout to off
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-orphan" "actions" (list "Deny")) }}
{{- if include "weir.holdsStatefulSets" . }}
---
# Users orphan a StatefulSet's pods to resize volumes. That is safe if the manifest has the label,
# because the recreated StatefulSet is held again. With mutating policies a warning is enough:
# they also hold a recreated StatefulSet without the label, except in remote clusters.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-orphan-statefulset
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" . | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [DELETE]}
  matchConditions:
    - name: orphans
      expression: {{ include "weir.celOrphans" . | quote }}
  variables:
    - name: rolledOut
      expression: >-
        oldObject.?status.?observedGeneration.orValue(0) == oldObject.metadata.generation
        && oldObject.?status.?updatedReplicas.orValue(0) == oldObject.?status.?replicas.orValue(0)
    # Client-side apply does not take ownership of a label that Weir added, so check its annotation
    # too.
    - name: declared
      expression: >-
        oldObject.metadata.?annotations['kubectl.kubernetes.io/last-applied-configuration'].orValue('').contains('"weir.dev/rollout"')
        || dyn(oldObject.metadata).?managedFields.orValue([]).exists(m,
        !(m.?manager.orValue('') in ['weir', 'weir-direct', 'weir-cli', 'kubectl-label', 'kubectl-edit', 'kubectl-patch'])
        && m.?fieldsV1[?'f:metadata'][?'f:labels'][?'f:weir.dev/rollout'].hasValue())
  validations:
    - expression: variables.rolledOut || variables.declared
      reason: Forbidden
      messageExpression: >-
        'Weir holds the template of this StatefulSet by a label that its manifest seems to lack. A new StatefulSet without it may'
        + ' restart all pods: add the label weir.dev/rollout=' + oldObject.metadata.labels['weir.dev/rollout'] + ' to the manifest.'
        {{- if not (include "weir.mutatingAPIVersion" .) }}
        + ' Then apply it, or set the label to off for the deletion.'
        {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-orphan-statefulset" "actions" (include "weir.mutatingAPIVersion" . | empty | ternary "Deny" "Warn" | list)) }}
{{- end }}

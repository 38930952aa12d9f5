{{- $mutating := include "weir.mutatingAPIVersion" . }}
# Denies writes that would bypass weir-hold. A status update can change annotations.
{{- if $mutating }}
# A mutating webhook runs after the mutating policies, and can undo what they did.
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-keep-hold
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" . | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [{{ if $mutating }}deployments, {{ end }}deployments/status], operations: [UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" . }}
  variables:
    - name: label
      expression: "oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
  validations:
    - expression: >-
        request.?subResource.orValue('') != 'status' || ['weir.dev/paused-by', 'weir.dev/handover', 'weir.dev/changed-by'].all(key,
        object.metadata.?annotations[key].orValue('') == oldObject.metadata.?annotations[key].orValue(''))
      message: a write of the status must leave the annotations weir.dev/paused-by, weir.dev/handover and weir.dev/changed-by as they are
    {{- if $mutating }}
    # The frequent writes of the status cannot change the spec, so they skip the comparison of the templates.
    - expression: >-
        (request.?subResource.orValue('') == 'status'
        || object.spec.?paused.orValue(false) || !oldObject.spec.?paused.orValue(false) && object.spec.template == oldObject.spec.template)
        && !({{ include "weir.celUnlabelled" . }})
      message: >-
        spec.paused must be true and the label weir.dev/rollout must stay: Weir releases this Deployment in steps.
        If a mutating webhook changes them or the template, exempt this Deployment from it.
        To go on without Weir, set the label weir.dev/rollout to off, then resume.
    {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-keep-hold" "actions" (list "Deny")) }}
{{- if include "weir.holdsStatefulSets" . }}
---
# Denies writes that would bypass weir-hold-statefulset. A status update can change metadata. OnDelete
# has no partition, so every recreated pod would get the new template. OnDelete restarts no pod by
# itself, however, so a StatefulSet may be created with it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-keep-hold-statefulset
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" . | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets, statefulsets/status], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: not-weir
      expression: >-
        !(request.userInfo.username in {{ include "weir.celReleasers" . }})
  variables:
    - name: label
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: strategy
      expression: object.spec.updateStrategy.?type.orValue('RollingUpdate')
    {{- if $mutating }}
    - name: changed
      expression: oldObject == null || object.spec.template != oldObject.spec.template
    {{- include "weir.partitions" (include "weir.heldPartition" .) | nindent 4 }}
    {{- end }}
  # cass-operator deletes and re-creates a StatefulSet if an update fails as Invalid.
  validations:
    - expression: >-
        {{ if not $mutating }}request.?subResource.orValue('') != 'status' || {{ end }}!({{ include "weir.celUnlabelled" . }})
      reason: Forbidden
      messageExpression: {{ include "weir.celLabelMessage" . | quote }}
    - expression: >-
        request.?subResource.orValue('') != 'status' || {{ include "weir.celStatefulSetState" . }}.all(key,
        object.metadata.?annotations[key].orValue('') == oldObject.metadata.?annotations[key].orValue(''))
      reason: Forbidden
      message: a write of the status must leave the annotations weir.dev/seq, weir.dev/owner-kind, weir.dev/pinned-revision and weir.dev/rolled-back as they are
    - expression: >-
        variables.strategy == 'RollingUpdate' || (oldObject == null ? variables.strategy == 'OnDelete'
        : variables.strategy == oldObject.spec.updateStrategy.?type.orValue(''))
      reason: Forbidden
      messageExpression: >-
        'spec.updateStrategy.type must be RollingUpdate, not ' + variables.strategy + ': Weir holds new templates by the partition.'
        + ' To go on without Weir, set the label weir.dev/rollout to off first.'
    {{- if $mutating }}
    - expression: variables.after >= variables.before
      reason: Forbidden
      messageExpression: >-
        'spec.updateStrategy.rollingUpdate.partition must be at least ' + string(variables.before)
        + '. If a mutating webhook changes it, the labels or the template, exempt this StatefulSet from it.'
    {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-keep-hold-statefulset" "actions" (list "Deny")) }}
{{- end }}

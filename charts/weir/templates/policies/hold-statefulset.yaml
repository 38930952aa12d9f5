{{- /* A partition above every ordinal: no pod takes a new template. */}}
{{- $held := 1000000 }}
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
{{- if include "weir.cassandra" . }}
{{- with include "weir.mutatingAPIVersion" . }}
# The hold of StatefulSets: one with a CassandraRollout gets the partition {{ $held }} in the
# very write that creates it or changes its template, so that its controller restarts no
# pod; and nobody but Weir lowers the partition. The way out is the label's value off.
#
# On creation, too: a StatefulSet that was deleted without its pods and is created again
# would restart them at once.
#
# It selects by label, which matches the old and the new object: a write that drops the
# label does not escape. Operators replace whole objects, and drop label, partition and
# stamp by the way. Where such a write would set pods free, the label stays; to take it
# off, a write must do that alone.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-hold-statefulset
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      # The value off takes a StatefulSet out of Weir's hands.
      matchExpressions: [{key: weir.dev/rollout, operator: Exists}, {key: weir.dev/rollout, operator: NotIn, values: ["off"]}]
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [CREATE, UPDATE]}
  variables:
    - name: byWeir
      expression: request.userInfo.username in {{ include "weir.celReleasers" $ }}
    - name: changed
      expression: oldObject == null || object.spec.template != oldObject.spec.template
    {{- include "weir.partitions" $held | nindent 4 }}
    - name: lowered
      expression: variables.after < variables.before
    - name: old
      expression: "oldObject == null ? {} : oldObject.metadata.?annotations.orValue({})"
    - name: new
      expression: object.metadata.?annotations.orValue({})
    # The user who wrote the template, whoever they say they are elsewhere.
    - name: changedBy
      expression: "variables.changed ? request.userInfo.username : variables.old[?'weir.dev/changed-by'].orValue('')"
    - name: stamp
      expression: variables.old[?'weir.dev/seq'].orValue('')
    - name: label
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: unlabelled
      expression: >-
        !variables.byWeir && (variables.changed || variables.lowered)
        && variables.label != '' && !object.metadata.?labels['weir.dev/rollout'].hasValue()
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          variables.byWeir ? [] :
          (variables.lowered && !has(object.spec.updateStrategy.rollingUpdate)
          ? [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: {}}] : [])
          + (variables.lowered
          ? [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate/partition', value: variables.before}] : [])
          + (variables.unlabelled && !has(object.metadata.labels)
          ? [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}] : [])
          + (variables.unlabelled
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: variables.label}] : [])
          + (has(object.metadata.annotations) || variables.changedBy + variables.stamp == ''
          ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + (variables.changedBy != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1changed-by', value: variables.changedBy}]
          : 'weir.dev/changed-by' in variables.new
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1changed-by'}] : [])
          + (variables.stamp != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1seq', value: variables.stamp}] : [])
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-hold-statefulset") }}
{{- else }}
# Without MutatingAdmissionPolicy a write that would set pods of a StatefulSet with a
# CassandraRollout free is refused rather than corrected. Its manifest has to name the
# partition. The way out is the label's value off.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-hold-statefulset
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector:
      # The value off takes a StatefulSet out of Weir's hands.
      matchExpressions: [{key: weir.dev/rollout, operator: Exists}, {key: weir.dev/rollout, operator: NotIn, values: ["off"]}]
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: not-weir
      expression: >-
        !(request.userInfo.username in {{ include "weir.celReleasers" . }})
  variables:
    - name: changed
      expression: oldObject == null || object.spec.template != oldObject.spec.template
    {{- include "weir.partitions" $held | nindent 4 }}
  validations:
    - expression: variables.after >= variables.before
      # cass-operator deletes and re-creates a StatefulSet if an update fails as Invalid.
      reason: Forbidden
      messageExpression: >-
        'spec.updateStrategy.rollingUpdate.partition must be at least ' + string(variables.before)
        + ': Weir restarts the nodes of this StatefulSet one by one, and lowers the partition itself.'
        + ' Add this to the manifest: updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ $held }}}}.'
        + ' To go on without Weir, set the label weir.dev/rollout to off, then lower the partition.'
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-hold-statefulset" "actions" (list "Deny")) }}
{{- end }}
---
# A StatefulSet that goes to 0 replicas forgets the template that its pods had, and later
# starts all of them with the new one at once: data of nodes that cannot start with it
# would be out of reach together.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-scale-to-zero
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/rollout, operator: Exists}, {key: weir.dev/rollout, operator: NotIn, values: ["off"]}]
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [UPDATE]}
  validations:
    - expression: >-
        object.spec.?replicas.orValue(1) != 0 || oldObject.spec.?replicas.orValue(1) == 0
        || object.spec.template == oldObject.spec.template
        && oldObject.?status.?currentRevision.orValue('') == oldObject.?status.?updateRevision.orValue('')
      reason: Forbidden # Not Invalid, which makes cass-operator re-create the StatefulSet.
      message: >-
        spec.replicas may not become 0 while the nodes do not have the template of the StatefulSet, since it would forget theirs
        and later start all nodes with the new one at once: put the old template back first, or set the label weir.dev/rollout to off
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-scale-to-zero" "actions" (list "Deny")) }}
{{- end }}

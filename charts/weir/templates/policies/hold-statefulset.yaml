{{- $held := include "weir.heldPartition" . }}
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
# stamp by the way. The label stays when others remove it or give it any value but off.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-hold-statefulset
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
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
        !variables.byWeir && {{ include "weir.celUnlabelled" $ }}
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
---
# A StatefulSet that a CassandraRollout of its cluster knows by name is held when it is created
# again, even from a manifest without the label.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-recreated-statefulset
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # It sees StatefulSets that are none of Weir's business.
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
    - name: rolls
      expression: object.spec.updateStrategy.?type.orValue('RollingUpdate') == 'RollingUpdate'
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.known ? [] :
          (has(object.metadata.labels) ? [] : [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}])
          + [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: params.metadata.name}]
          + (variables.rolls && !has(object.spec.updateStrategy.rollingUpdate)
          ? [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: {}}] : [])
          + (variables.rolls
          ? [JSONPatch{op: 'add', path: '/spec/updateStrategy/rollingUpdate/partition', value: {{ $held }}}] : [])
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-recreated-statefulset") }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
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
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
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
    - name: label
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    # A write of a whole manifest has to pass without the label, which Weir then puts
    # back. It is known by the annotation that it drops as well.
    - name: replaced
      expression: >-
        oldObject != null && !object.metadata.?labels['weir.dev/rollout'].hasValue()
        && oldObject.metadata.?annotations['weir.dev/seq'].hasValue() && !object.metadata.?annotations['weir.dev/seq'].hasValue()
  validations:
    - expression: variables.after >= variables.before
      # cass-operator deletes and re-creates a StatefulSet if an update fails as Invalid.
      reason: Forbidden
      messageExpression: >-
        'spec.updateStrategy.rollingUpdate.partition must be at least ' + string(variables.before)
        + ': Weir restarts the nodes of this StatefulSet one by one, and lowers the partition itself.'
        + ' Add this to the manifest: updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ $held }}}}.'
        + ' To go on without Weir, set the label weir.dev/rollout to off, then lower the partition.'
    - expression: >-
        variables.replaced || !({{ include "weir.celUnlabelled" . }})
      reason: Forbidden
      messageExpression: {{ include "weir.celLabelMessage" . | quote }}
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
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [UPDATE]}
  validations:
    - expression: >-
        object.spec.?replicas.orValue(1) != 0 || oldObject.spec.?replicas.orValue(1) == 0
        || object.spec.template == oldObject.spec.template
        && oldObject.?status.?currentRevision.orValue('') == oldObject.?status.?updateRevision.orValue('')
      reason: Forbidden # Not Invalid, which makes cass-operator re-create the StatefulSet.
      message: {{ include "weir.scaleToZeroMessage" . | quote }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-scale-to-zero" "actions" (list "Deny")) }}
---
# The same for kubectl scale. A Scale has neither labels nor revisions, so the labelled
# StatefulSets of the namespace are the policy's parameters.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-scale-statefulset
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore # It sees StatefulSets that are none of Weir's business.
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets/scale], operations: [UPDATE]}
  validations:
    - expression: >-
        params.metadata.uid != oldObject.metadata.uid
        || object.?spec.?replicas.orValue(0) != 0 || oldObject.?spec.?replicas.orValue(0) == 0
        || params.?status.?currentRevision.orValue('') == params.?status.?updateRevision.orValue('')
      reason: Forbidden
      message: {{ include "weir.scaleToZeroMessage" . | quote }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-scale-statefulset" "actions" (list "Deny")) }}
  paramRef:
    selector: {{- include "weir.heldSelector" . | nindent 6 }}
    parameterNotFoundAction: Allow
---
# To stop a datacenter, cass-operator drains a rack and only then scales it to zero. If that is
# refused, the rack stays down. So the stop itself is refused.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-stop-datacenter
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore # It sees datacenters that are none of Weir's business.
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    resourceRules:
      - {apiGroups: [cassandra.datastax.com], apiVersions: ["*"], resources: [cassandradatacenters], operations: [UPDATE]}
  validations:
    - expression: >-
        !object.spec.?stopped.orValue(false) || oldObject.spec.?stopped.orValue(false)
        || !params.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == oldObject.metadata.uid)
        || params.?status.?currentRevision.orValue('') == params.?status.?updateRevision.orValue('')
      reason: Forbidden
      messageExpression: >-
        'spec.stopped may not be true while Weir holds a template of StatefulSet ' + params.metadata.name
        + ': all its nodes would start with that template at once. Finish the release first, or abort it and revert the change.'
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-stop-datacenter" "actions" (list "Deny")) }}
  paramRef:
    selector: {{- include "weir.heldSelector" . | nindent 6 }}
    parameterNotFoundAction: Allow
{{- end }}

{{- $held := include "weir.heldPartition" . }}
{{- if include "weir.holdsStatefulSets" . }}
{{- with include "weir.mutatingAPIVersion" . }}
# Holds a StatefulSet that has a Rollout or a CassandraRollout. Any write that creates it or changes
# its template also sets the partition to {{ $held }}, so no pod restarts. Only Weir may lower the
# partition. To opt out, set the label weir.dev/rollout to "off".
#
# Creation is covered because a recreated StatefulSet would immediately restart orphaned pods.
#
# The selector matches both the old and the new object, so dropping the label does not bypass the
# policy. Operators replace entire objects, which drops the label, the partition and Weir's
# annotations. The policy restores them, unless the label is set to "off".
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
    # The authenticated user who last changed the template. Clients cannot forge this value.
    - name: changedBy
      expression: "variables.changed ? request.userInfo.username : variables.old[?'weir.dev/changed-by'].orValue('')"
    - name: kept
      expression: >-
        {{ include "weir.celStatefulSetState" $ }}.filter(key, key in variables.old)
    - name: label
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: unlabelled
      expression: >-
        !variables.byWeir && {{ include "weir.celUnlabelled" $ }}
    {{- if include "weir.versionedConfigMaps" $ }}
    {{- include "weir.keepConfigVariables" $ | nindent 4 }}
    {{- end }}
  mutations:
    {{- if include "weir.versionedConfigMaps" $ }}
    {{- include "weir.keepConfig" $ | nindent 4 }}
    {{- end }}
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
          + (has(object.metadata.annotations) || variables.changedBy == '' && variables.kept.size() == 0
          ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + (variables.changedBy != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1changed-by', value: variables.changedBy}]
          : 'weir.dev/changed-by' in variables.new
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1changed-by'}] : [])
          + variables.kept.map(key,
          JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey(key), value: variables.old[key]})
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-hold-statefulset") }}
{{- if include "weir.statefulSets" $ }}
---
# Pods below the partition start from status.currentRevision. The StatefulSet controller sets that to the
# template once no pod has another version, which is always so at zero replicas. It can also write an old
# value from its cache. So while a Rollout holds its StatefulSet, only Weir may change the field.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-keep-revision
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # Weir also rolls such pods back, and a StatefulSet needs its status.
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets/status], operations: [UPDATE]}
  matchConditions:
    - name: changes-held-revision
      expression: >-
        oldObject.?status.?currentRevision.orValue('') != object.?status.?currentRevision.orValue('')
        && oldObject.?status.?currentRevision.orValue('') != ''
        && oldObject.spec.updateStrategy.?rollingUpdate.?partition.orValue(0) >= (object.?status.?replicas.orValue(0) == 0 ? 1 : {{ $held }})
        && oldObject.metadata.?annotations['weir.dev/owner-kind'].orValue('') == 'Rollout'
        && oldObject.metadata.?labels['weir.dev/rollout'].orValue('off') != 'off'
        && !(request.userInfo.username in {{ include "weir.celReleasers" $ }})
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{op: 'add', path: '/status/currentRevision', value: oldObject.status.currentRevision}]
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-keep-revision") }}
{{- end }}
{{- else }}
# Without MutatingAdmissionPolicy, a write that would let a held StatefulSet update its pods is
# denied instead of corrected, so the manifest must set the partition. To opt out, set the label
# weir.dev/rollout to "off".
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
    # A full replace may drop the label, which Weir then restores. A replace is recognized because
    # it also drops the fencing token.
    - name: replaced
      expression: >-
        oldObject != null && !object.metadata.?labels['weir.dev/rollout'].hasValue()
        && oldObject.metadata.?annotations['weir.dev/seq'].hasValue() && !object.metadata.?annotations['weir.dev/seq'].hasValue()
    - name: fromGit
      expression: >-
        {{- include "weir.celFromGit" $ | nindent 8 }}
  validations:
    - expression: variables.after >= variables.before
      # cass-operator deletes and re-creates a StatefulSet if an update fails as Invalid.
      reason: Forbidden
      messageExpression: >-
        'spec.updateStrategy.rollingUpdate.partition must be at least ' + string(variables.before)
        + ': Weir updates the pods of this StatefulSet in steps, and lowers the partition itself.'
        + ' Add this to the manifest: updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ $held }}}}.'
        + (variables.label in ['', 'off'] ? ''
        : variables.fromGit ? ' To go back, revert the change in Git.'
        : oldObject.metadata.?annotations['weir.dev/owner-kind'].orValue('') == 'Rollout'
        ? ' To go back now, run: kubectl weir abort ' + variables.label + ' --revert -n ' + request.namespace + '.'
        + ' After a promotion, run: kubectl weir undo ' + variables.label + ' -n ' + request.namespace + '.'
        : ' To go back during a release, run: kubectl weir abort wcr/' + variables.label + ' --revert -n ' + request.namespace + '.')
        + ' To go on without Weir, set the label weir.dev/rollout to off, then lower the partition: all pods then get the template, tested or not.'
    - expression: >-
        variables.replaced || !({{ include "weir.celUnlabelled" . }})
      reason: Forbidden
      messageExpression: {{ include "weir.celLabelMessage" . | quote }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-hold-statefulset" "actions" (list "Deny")) }}
{{- end }}
---
# A StatefulSet that scales to 0 forgets its old template and later starts all pods with the new
# one. If the new template is broken, all of their data is unavailable at once. Where
# weir-keep-revision applies, it may scale to 0 while all its pods have the current revision.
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
        {{- if include "weir.mutatingAPIVersion" . }}
        || {{ include "weir.celKeepsRevision" "oldObject" }}
        {{- end }}
      reason: Forbidden # Not Invalid, which makes cass-operator re-create the StatefulSet.
      message: {{ include "weir.scaleToZeroMessage" . | quote }}
    {{- if include "weir.cassandra" . }}
    # A new template may be the fix. And cass-operator would start no node while it cannot scale, so
    # weir-stop-datacenter refuses its spec.size instead.
    - expression: >-
        !oldObject.metadata.?annotations['weir.dev/max-replicas'].hasValue()
        || object.spec.replicas <= oldObject.spec.replicas
        || object.spec.replicas <= int(oldObject.metadata.annotations['weir.dev/max-replicas'])
        || object.spec.template != oldObject.spec.template
        || oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'CassandraDatacenter')
      reason: Forbidden
      message: {{ include "weir.scaleUpMessage" "spec.replicas" | quote }}
    {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-scale-to-zero" "actions" (list "Deny")) }}
---
# Applies the rule of weir-scale-to-zero to kubectl scale. A Scale has no labels or revisions, so
# the policy takes the namespace's labeled StatefulSets as parameters.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-scale-statefulset
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches StatefulSets that Weir does not manage.
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets/scale], operations: [UPDATE]}
  validations:
    - expression: >-
        params.metadata.uid != oldObject.metadata.uid
        || object.?spec.?replicas.orValue(0) != 0 || oldObject.?spec.?replicas.orValue(0) == 0
        || params.?status.?currentRevision.orValue('') == params.?status.?updateRevision.orValue('')
        {{- if include "weir.mutatingAPIVersion" . }}
        || {{ include "weir.celKeepsRevision" "params" }}
        {{- end }}
      reason: Forbidden
      message: {{ include "weir.scaleToZeroMessage" . | quote }}
    {{- if include "weir.cassandra" . }}
    - expression: >-
        params.metadata.uid != oldObject.metadata.uid
        || !params.metadata.?annotations['weir.dev/max-replicas'].hasValue()
        || object.?spec.?replicas.orValue(0) <= oldObject.?spec.?replicas.orValue(0)
        || object.spec.replicas <= int(params.metadata.annotations['weir.dev/max-replicas'])
      reason: Forbidden
      message: {{ include "weir.scaleUpMessage" "spec.replicas" | quote }}
    {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-scale-statefulset" "actions" (list "Deny")) }}
  paramRef:
    selector: {{- include "weir.heldSelector" . | nindent 6 }}
    parameterNotFoundAction: Allow
{{- end }}
{{- if include "weir.cassandra" . }}
---
# To stop a datacenter, cass-operator drains a rack and only then scales it to zero. If that is
# refused, the rack stays down. So the stop itself is refused.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-stop-datacenter
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches datacenters that Weir does not manage.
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
    - expression: >-
        object.spec.?size.orValue(0) <= oldObject.spec.?size.orValue(0)
        || !params.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == oldObject.metadata.uid)
        || !params.metadata.?annotations['weir.dev/max-replicas'].hasValue()
      reason: Forbidden
      message: {{ include "weir.scaleUpMessage" "spec.size" | quote }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-stop-datacenter" "actions" (list "Deny")) }}
  paramRef:
    selector: {{- include "weir.heldSelector" . | nindent 6 }}
    parameterNotFoundAction: Allow
{{- end }}

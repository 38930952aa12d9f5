{{- with include "weir.mutatingAPIVersion" . }}
# Makes a new pod use the copies of its version's ConfigMaps. The pod's annotation lists the sources,
# and its label is the suffix of the copies. The policy has no parameters, whose cache could be stale.
#
# This policy and the next match only what Weir has labeled. They do not depend on
# versionedConfigMaps.enabled, because turning that off must not give stable pods unchecked content.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-config-pods
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/config, operator: Exists}]
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  variables:
    - name: sources
      expression: object.metadata.?annotations['weir.dev/config-maps'].orValue('').split(',').filter(name, name != '')
    {{- include "weir.configRefVariables" $ | nindent 4 }}
  mutations:
    {{- include "weir.useCopies" "object.metadata.labels['weir.dev/config']" | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-config-pods") }}
---
# Nobody makes new copies for a workload that Weir no longer holds, so its next template uses the
# sources again. An undo to a version with other copies keeps those. The workload keeps its own label,
# so that the policy still matches afterward.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-config-leave
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/config-seen, operator: Exists}]
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments, statefulsets], operations: [UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" $ }}
    # A dropped label counts with its old value, which the hold policy restores.
    - name: not-held
      expression: >-
        object.metadata.?labels['weir.dev/rollout'].orValue(oldObject.metadata.?labels['weir.dev/rollout'].orValue('off')) == 'off'
  variables:
    {{- include "weir.configVariables" $ | trim | nindent 4 }}
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (variables.configSeen.new != '' || variables.configHash.old == '' ? []
          : (has(object.metadata.labels) ? [] : [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}])
          + [JSONPatch{op: 'add', path: variables.configSeen.path, value: variables.configSeen.old}])
          + (object.spec.template == oldObject.spec.template || !(variables.configHash.new in ['', string(variables.configHash.old)]) ? []
          : [variables.configHash, variables.configMaps].map(f, f.new != '', JSONPatch{op: 'remove', path: f.path}))
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-config-leave") }}
{{- if include "weir.versionedConfigMaps" $ }}
---
# Makes a new pod use the copies that its namespace's ConfigIndex records for its revision. Unlike
# weir-config-pods, it needs nothing in the template, so it also protects a version that was never
# released. Without an entry, or if this policy fails, the pod keeps the user's ConfigMaps.
#
# The parameter is of Weir's own kind, because the API server stops its cache of a built-in kind for
# good when the last policy for it is deleted. The binding selects it, although a namespace has only
# one, because the API server answers a missing name with another request.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-config-kept
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # It matches all pods.
  reinvocationPolicy: IfNeeded
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: ConfigIndex}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  variables:
    - name: controllers
      expression: dyn(object.metadata).?ownerReferences.orValue([]).filter(o, o.?controller.orValue(false))
    - name: owner
      expression: variables.controllers[0]
    # The ReplicaSet of a restart's extra pod is the only one that is not named after its revision.
    - name: isExtra
      expression: variables.owner.name.endsWith('-weir-restart')
    - name: revision
      expression: >-
        object.metadata.?labels[?(variables.owner.kind == 'StatefulSet' ? 'controller-revision-hash' : 'pod-template-hash')].orValue('')
    - name: suffix
      expression: "variables.isExtra ? '-weir-restart' : '-' + variables.revision"
    - name: workload
      expression: >-
        variables.owner.kind == 'StatefulSet' ? 'StatefulSet/' + variables.owner.name
        : variables.owner.kind == 'ReplicaSet' && variables.owner.name.endsWith(variables.suffix)
        ? 'Deployment/' + variables.owner.name.substring(0, size(variables.owner.name) - size(variables.suffix)) : ''
    - name: kept
      expression: params.?workloads[?variables.workload].?revisions[?variables.revision].orValue({})
    - name: sources
      expression: >-
        size(variables.controllers) == 0 || !variables.isExtra && variables.kept.?owner.orValue(variables.owner.uid) != variables.owner.uid ? []
        : variables.kept.?configMaps.orValue({}).filter(name, variables.kept.configMaps[name].?useCopy.orValue(false))
    {{- include "weir.configRefVariables" $ | nindent 4 }}
  mutations:
    {{- include "weir.useCopies" "string(variables.kept.configMaps[ref[1]].hash)" | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-config-kept") }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
---
# Records the authenticated user who last changed the content of a ConfigMap that a Rollout lists.
# That user is the author of the release that follows. The namespace's ConfigIndex has the lists, so
# that a write is evaluated once, and not for each Rollout.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-config-author
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches ConfigMaps that no Rollout lists.
  reinvocationPolicy: IfNeeded
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: ConfigIndex}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: listed
      expression: >-
        params.?versioned.orValue({}).exists(rollout, params.versioned[rollout].exists(entry,
        entry.endsWith('*') ? request.name.startsWith(entry.replace('*', '')) : request.name == entry))
        && request.userInfo.username != {{ include "weir.celUsername" $ }}
  variables:
    - name: changedBy
      expression: >-
        oldObject == null || object.?data != oldObject.?data || object.?binaryData != oldObject.?binaryData
        ? request.userInfo.username : oldObject.metadata.?annotations['weir.dev/changed-by'].orValue('')
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          object.metadata.?annotations['weir.dev/changed-by'].orValue('') == variables.changedBy ? []
          : variables.changedBy == '' ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1changed-by'}]
          : (has(object.metadata.annotations) ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1changed-by', value: variables.changedBy}]
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-config-author") }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
---
# A recreated Deployment is not held, and its template lacks the hash. So it replaces the orphaned pods,
# which a plain Deployment would keep.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-config-orphan
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [DELETE]}
  matchConditions:
    - name: orphans
      expression: {{ include "weir.celOrphans" $ | quote }}
  validations:
    - expression: "!oldObject.spec.template.metadata.?labels['weir.dev/config'].hasValue()"
      message: >-
        these pods use copies of their ConfigMaps. A new Deployment replaces them without a release, with pods that read
        the ConfigMaps themselves: before you create it, revert any content that was not promoted
---
{{ include "weir.binding" (dict "root" $ "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-config-orphan" "actions" (list "Warn")) }}
---
# RBAC cannot tell a copy from its source. This policy keeps the controller from creating or deleting
# any other ConfigMap. It does not apply to any other user.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-config-copies
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE, DELETE]}
  matchConditions:
    - name: weir
      expression: request.userInfo.username == {{ include "weir.celUsername" $ }}
  variables:
    - name: target
      expression: "dyn(request.operation == 'DELETE' ? oldObject : object)"
    - name: hash
      expression: variables.target.metadata.?labels['weir.dev/config'].orValue('')
  validations:
    - expression: >-
        variables.hash.matches('^[0-9a-f]{10}$') && variables.target.metadata.name.endsWith('-' + variables.hash)
        && variables.target.?immutable.orValue(false)
      message: Weir may only create and delete immutable ConfigMaps whose names end with the hash in their label weir.dev/config.
      reason: Forbidden
---
{{ include "weir.binding" (dict "root" $ "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-config-copies" "actions" (list "Deny")) }}
{{- end }}
{{- end }}
{{- if include "weir.readsConfig" . }}
---
# No permission to read a Secret leaves out its content. So the controller finds out whether one
# exists by a dry run of its creation. This policy refuses it a real one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-config-secrets
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [secrets], operations: [CREATE]}
  matchConditions:
    - name: weir
      expression: request.userInfo.username == {{ include "weir.celUsername" . }}
  validations:
    - expression: request.?dryRun.orValue(false)
      message: Weir may create a Secret only in a dry run.
      reason: Forbidden
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-config-secrets" "actions" (list "Deny")) }}
{{- end }}

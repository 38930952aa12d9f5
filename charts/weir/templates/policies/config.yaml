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
    - name: suffix
      expression: "'-' + object.metadata.labels['weir.dev/config']"
    # The other variables hold "PATH NAME," for each reference to a source. They are strings because
    # Kubernetes 1.34 cannot flatten nested lists.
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
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (variables.volumes + variables.initContainers + variables.containers).split(',').map(ref, ref != '',
          JSONPatch{op: 'replace', path: '/spec/' + ref.split(' ')[0] + '/name', value: ref.split(' ')[1] + variables.suffix})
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
# Records the authenticated user who last changed the content of a ConfigMap that a Rollout lists.
# That user is the author of the release that follows.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-config-author
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches ConfigMaps that no Rollout lists.
  reinvocationPolicy: IfNeeded
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: Rollout}
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: listed
      expression: >-
        params.spec.?versionedConfigMaps.orValue([]).exists(entry,
        entry.endsWith('*') ? request.name.startsWith(entry.replace('*', '')) : request.name == entry)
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

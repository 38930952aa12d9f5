{{- with include "weir.mutatingAPIVersion" . }}
# Holds a Deployment that has a Rollout. Any write that changes the template also pauses the
# Deployment, so Kubernetes never rolls it out. Only Weir may resume it. To opt out, set the label
# weir.dev/rollout to "off".
#
# The selector matches both the old and the new object, so dropping the label does not bypass the
# policy. The conditions are in the mutation because a policy that matchConditions skipped is not
# reinvoked when a later policy changes the template.
#
# The policy restores the label if another client removes it or sets any value but "off".
#
# The policy maintains three annotations:
# - paused-by distinguishes the hold from a user's pause, which Weir leaves alone. When the user
#   resumes, the pause passes to Weir, which resumes once the template may roll out.
# - changed-by is the authenticated user who last changed the template.
# - resume-refused is the user who last tried to resume. It is removed when Weir resumes.
#   weir-hold-warning needs it, because a validating policy sees only the mutated object.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-hold
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [UPDATE]}
  variables:
    - name: byWeir
      expression: request.userInfo.username == {{ include "weir.celUsername" $ }}
    - name: changed
      expression: object.spec.template != oldObject.spec.template
    - name: wasPaused
      expression: oldObject.spec.?paused.orValue(false)
    - name: paused
      expression: object.spec.?paused.orValue(false)
    - name: resumed
      expression: variables.wasPaused && !variables.paused
    - name: old
      expression: oldObject.metadata.?annotations.orValue({})
    - name: new
      expression: object.metadata.?annotations.orValue({})
    - name: changedBy
      expression: "variables.changed ? request.userInfo.username : variables.old[?'weir.dev/changed-by'].orValue('')"
    - name: oldPausedBy
      expression: "variables.old[?'weir.dev/paused-by'].orValue('')"
    - name: pausedByUser
      expression: "!(variables.oldPausedBy in ['', 'weir', 'weir-rollback'])"
    # On reinvocation, the Deployment is already paused and the annotation is "weir". Only a new
    # template clears the value "weir-rollback".
    - name: pausedBy
      expression: >-
        !variables.paused && !variables.changed && !variables.resumed ? ''
        : variables.wasPaused && !variables.changed && variables.oldPausedBy == 'weir-rollback' ? variables.oldPausedBy
        : variables.resumed || variables.new[?'weir.dev/paused-by'].orValue('') == 'weir' ? 'weir'
        : !variables.wasPaused && variables.paused ? request.userInfo.username
        : variables.changed && !variables.pausedByUser ? 'weir' : variables.oldPausedBy
    # On reinvocation, the Deployment is already paused again, so keep the requester's name that the
    # first invocation stored.
    - name: refused
      expression: >-
        variables.resumed && !variables.pausedByUser || variables.new[?'weir.dev/resume-refused'].orValue('') == request.userInfo.username
        ? request.userInfo.username : variables.old[?'weir.dev/resume-refused'].orValue('')
    - name: label
      expression: "oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: unlabelled
      expression: >-
        !variables.byWeir && {{ include "weir.celUnlabelled" $ }}
    # Only Weir may set or remove the handover lock.
    - name: handover
      expression: "variables.byWeir ? '' : variables.old[?'weir.dev/handover'].orValue('')"
    - name: clearRefused
      expression: >-
        'weir.dev/resume-refused' in variables.new
        && (variables.byWeir ? !object.spec.?paused.orValue(false) : variables.refused == '')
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
          (variables.clearRefused
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1resume-refused'}] : [])
          + (variables.unlabelled && !has(object.metadata.labels)
          ? [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}] : [])
          + (variables.unlabelled
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: variables.label}] : [])
          + (variables.byWeir ? [] :
          (variables.changed || variables.resumed
          ? [JSONPatch{op: 'add', path: '/spec/paused', value: true}] : [])
          + (has(object.metadata.annotations) || variables.changedBy + variables.refused + variables.handover + variables.pausedBy == ''
          ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + (variables.changedBy != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1changed-by', value: variables.changedBy}]
          : 'weir.dev/changed-by' in variables.new
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1changed-by'}] : [])
          + (variables.pausedBy != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1paused-by', value: variables.pausedBy}]
          : 'weir.dev/paused-by' in variables.new
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1paused-by'}] : [])
          + (variables.handover != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1handover', value: variables.handover}]
          : 'weir.dev/handover' in variables.new
          ? [JSONPatch{op: 'remove', path: '/metadata/annotations/weir.dev~1handover'}] : [])
          + (variables.refused != ''
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1resume-refused', value: variables.refused}] : []))
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-hold") }}
---
# Warns where kubectl prints "resumed", "labeled" or "rolled back", although that has not happened.
# The API server begins each warning with "Validation failed", so an ordinary deploy gets none.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-hold-warning
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore
  {{- include "weir.matchUpdates" $ | nindent 2 }}
  variables:
    - name: rollout
      expression: >-
        object.metadata.?labels['weir.dev/rollout'].orValue(oldObject.metadata.?labels['weir.dev/rollout'].orValue(''))
    - name: manager
      expression: request.options.?fieldManager.orValue('')
    # Unlike kubectl's other writes, rollout undo sends no field manager. The API server then records
    # the name of the program.
    - name: undo
      expression: >-
        variables.manager == '' && object.metadata.?managedFields.orValue([]).exists(m, m.?manager.orValue('').contains('kubectl') &&
        !oldObject.metadata.?managedFields.orValue([]).exists(o, o.?manager == m.?manager && o.?time == m.?time))
    - name: fromGit
      expression: >-
        {{- include "weir.celFromGit" $ | nindent 8 }}
    # Parameters would show whether the Rollout exists, but the API server copies each of them for every write.
    - name: mayLackRollout
      expression: >-
        {{ include "weir.celLabelInManifest" $ }}
    - name: generalAdvice
      expression: >-
        'this Deployment has the label weir.dev/rollout, so only Weir can resume it.'
        + ' If Weir does not manage it, that happens shortly. To see what Weir manages, run: kubectl weir get -n ' + request.namespace + '.'
        + ' To go back, revert the change at its source.'
  validations:
    # The annotation outlasts the write that set it. A later write of that user is another attempt to
    # resume only if it comes from kubectl rollout.
    - expression: >-
        object.metadata.?annotations['weir.dev/resume-refused'].orValue('') != request.userInfo.username
        || object.spec.template != oldObject.spec.template
        || oldObject.metadata.?annotations['weir.dev/resume-refused'].orValue('') == request.userInfo.username
        && variables.manager != 'kubectl-rollout'
      messageExpression: >-
        variables.mayLackRollout ? 'still paused: ' + variables.generalAdvice
        : 'still paused: Rollout ' + variables.rollout + ' releases this Deployment in steps, and Weir alone un-pauses it.'
        + (variables.fromGit ? ' To go back, revert the change in Git.'
        : ' To go back, run: kubectl weir abort ' + variables.rollout + ' --revert -n ' + request.namespace + '.')
        + ' To see what it waits for and how to skip that, run: kubectl weir why ' + variables.rollout + ' -n ' + request.namespace + '.'
        + ' To restart its pods, run: kubectl weir restart ' + variables.rollout + ' -n ' + request.namespace + '.'
        + ' To go on without Weir, set the label weir.dev/rollout to off, then resume.'
    - expression: >-
        variables.manager != 'kubectl-label' || object.metadata.?labels.orValue({}) != oldObject.metadata.?labels.orValue({})
      message: >-
        no label has changed. The label weir.dev/rollout cannot be removed or renamed: to go on without Weir, set it to off.
    - expression: >-
        !(object.spec.?paused.orValue(false) && variables.undo && object.spec.template != oldObject.spec.template)
      messageExpression: >-
        variables.mayLackRollout ? 'not rolled back yet: ' + variables.generalAdvice
        : 'not rolled back yet: Rollout ' + variables.rollout + ' has to release the old template first.'
        + ' To see what it waits for and how to skip that, run: kubectl weir why ' + variables.rollout + ' -n ' + request.namespace + '.'
---
{{ include "weir.binding" (dict "root" $ "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-hold-warning" "actions" (list "Warn")) }}
{{- else }}
{{- range $name, $byRollout := dict "weir-hold" false "weir-hold-by-rollout" true }}
---
# Without MutatingAdmissionPolicy, a Deployment with a Rollout stays paused between releases, and
# only Weir may resume it. Writes are denied instead of corrected. To opt out, set the label
# weir.dev/rollout to "off".
#
# If the Deployment may have no Rollout, weir-hold-by-rollout looks for one. Otherwise weir-hold applies,
# and needs no parameters, whose cache could be stale.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: {{ ternary "Ignore" "Fail" $byRollout }} # A missing CRD must not block all writes.
  {{- if $byRollout }}
  paramKind: {apiVersion: weir.dev/v1alpha1, kind: Rollout}
  {{- end }}
  {{- include "weir.matchUpdates" $ | nindent 2 }}
    - name: managed
      expression: >-
        {{ if $byRollout }}params.spec.workloadRef.name == request.name && params.spec.workloadRef.kind != 'StatefulSet' && {{ else }}!{{ end }}(
        !['weir.dev/paused-by', 'weir.dev/handover'].exists(key, key in oldObject.metadata.?annotations.orValue({}))
        && {{ include "weir.celLabelInManifest" $ }})
  variables:
    - name: rollout
      expression: >-
        object.metadata.?labels['weir.dev/rollout'].orValue(oldObject.metadata.?labels['weir.dev/rollout'].orValue(''))
    - name: label
      expression: "oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: changed
      expression: object.spec.template != oldObject.spec.template
    - name: paused
      expression: object.spec.?paused.orValue(false)
    - name: old
      expression: oldObject.metadata.?annotations.orValue({})
    - name: new
      expression: object.metadata.?annotations.orValue({})
    # A full replace may drop the label, which Weir then restores. A replace is recognized because
    # it also drops annotations.
    - name: replaced
      expression: >-
        variables.paused && !object.metadata.?labels['weir.dev/rollout'].hasValue() && !('weir.dev/paused-by' in variables.new)
        && ('weir.dev/paused-by' in variables.old || !('deployment.kubernetes.io/revision' in variables.new))
    - name: handover
      expression: variables.old[?'weir.dev/handover'].orValue('')
    - name: fromGit
      expression: >-
        {{- include "weir.celFromGit" $ | nindent 8 }}
  validations:
    - expression: variables.paused || !oldObject.spec.?paused.orValue(false)
      messageExpression: >-
        'spec.paused must stay true: Rollout ' + variables.rollout + ' releases this Deployment in steps, and Weir alone'
        + ' un-pauses it. Leave spec.paused out of what you apply, or set it to true.'
        + (variables.fromGit ? ' To go back, revert the change in Git.'
        : ' To go back, run: kubectl weir abort ' + variables.rollout + ' --revert -n ' + request.namespace + '.'
        + ' After a promotion, run: kubectl weir undo ' + variables.rollout + ' -n ' + request.namespace + '.')
        + ' To go on without Weir, set the label weir.dev/rollout to off, then resume.'
    - expression: >-
        variables.replaced || !({{ include "weir.celUnlabelled" $ }})
      messageExpression: {{ include "weir.celLabelMessage" $ | quote }}
    # Weir resumes a Deployment to let it finish a rolling update. A new template is then denied,
    # unless no pod is available: the first version, or a fix for it, needs no hold.
    - expression: >-
        variables.paused || !variables.changed || variables.handover != '' || variables.label in ['', 'off']
        || oldObject.?status.?availableReplicas.orValue(0) == 0
      messageExpression: >-
        'spec.paused must be true for a new template: Rollout ' + variables.rollout + ' releases this Deployment in steps,'
        + ' and Weir has not paused it yet. Set spec.paused to true in the same write, or try again when it is paused.'
    - expression: >-
        variables.new[?'weir.dev/handover'].orValue('') == variables.handover
        || variables.paused && !('weir.dev/handover' in variables.new) || variables.label in ['', 'off']
      message: >-
        the annotation weir.dev/handover is Weir's: leave it as it is, or set spec.paused to true and leave it out.
        To go on without Weir, set the label weir.dev/rollout to off first.
    - expression: >-
        variables.old[?'weir.dev/paused-by'].orValue('') != 'weir-rollback' || variables.changed || variables.label in ['', 'off']
        || variables.new[?'weir.dev/paused-by'].orValue('weir-rollback') == 'weir-rollback'
      messageExpression: >-
        'the annotation weir.dev/paused-by must stay weir-rollback, because this template was rolled back.'
        + ' To release it again, run: kubectl weir retry ' + variables.rollout + ' -n ' + request.namespace + '.'
---
{{ include "weir.binding" (dict "root" $ "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" $name "actions" (list "Deny")) }}
{{- if $byRollout }}
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
{{- end }}
{{- end }}
{{- end }}

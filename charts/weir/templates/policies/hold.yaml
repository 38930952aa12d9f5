{{- with include "weir.mutatingAPIVersion" . }}
# The hold: a Deployment with a Rollout is paused in the very write that changes
# its template, so that its controller never rolls what Weir is to release; and
# nobody but Weir un-pauses it. The way out is the label's value off.
#
# It selects by label, which matches the old and the new object: a write that
# drops the label does not escape. The conditions stand in the mutation, not in
# matchConditions: a policy that was skipped is not reinvoked when another
# policy changes the template after it.
#
# The label stays when others remove it or give it any value but off.
#
# Three annotations come with it. paused-by tells the hold from a pause that somebody
# wants: Weir leaves that one alone. Who ends it gives it to Weir, which un-pauses when
# the template may roll. changed-by is the user who wrote the template,
# whoever they say they are elsewhere. resume-refused is the user who last tried
# to un-pause; it goes when Weir un-pauses. The warning below goes by it, since a
# validating policy no longer sees what was asked for.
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
    - name: was
      expression: oldObject.spec.?paused.orValue(false)
    - name: paused
      expression: object.spec.?paused.orValue(false)
    - name: resumed
      expression: variables.was && !variables.paused
    - name: old
      expression: oldObject.metadata.?annotations.orValue({})
    - name: new
      expression: object.metadata.?annotations.orValue({})
    - name: changedBy
      expression: "variables.changed ? request.userInfo.username : variables.old[?'weir.dev/changed-by'].orValue('')"
    - name: mark
      expression: "variables.old[?'weir.dev/paused-by'].orValue('')"
    - name: theirs
      expression: "!(variables.mark in ['', 'weir', 'weir-rollback'])"
    # On a reinvocation the hold is in place already, and the annotation says weir.
    # Only a new template ends the mark of a rollback.
    - name: pausedBy
      expression: >-
        !variables.paused && !variables.changed && !variables.resumed ? ''
        : variables.was && !variables.changed && variables.mark == 'weir-rollback' ? variables.mark
        : variables.resumed || variables.new[?'weir.dev/paused-by'].orValue('') == 'weir' ? 'weir'
        : !variables.was && variables.paused ? request.userInfo.username
        : variables.changed && !variables.theirs ? 'weir' : variables.mark
    # On a reinvocation the hold is in place already, and with it the annotation
    # that the first pass put on: the requester's own name stands.
    - name: refused
      expression: >-
        variables.resumed && !variables.theirs || variables.new[?'weir.dev/resume-refused'].orValue('') == request.userInfo.username
        ? request.userInfo.username : variables.old[?'weir.dev/resume-refused'].orValue('')
    - name: label
      expression: "oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: unlabelled
      expression: >-
        !variables.byWeir && {{ include "weir.celUnlabelled" $ }}
    # The veto on new ReplicaSets begins and ends when Weir says so.
    - name: handover
      expression: "variables.byWeir ? '' : variables.old[?'weir.dev/handover'].orValue('')"
    - name: forgotten
      expression: >-
        'weir.dev/resume-refused' in variables.new
        && (variables.byWeir ? !object.spec.?paused.orValue(false) : variables.refused == '')
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (variables.forgotten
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
# What the hold did, said to those at a keyboard: kubectl prints "resumed",
# "rolled back" or "restarted" whatever became of it. Writers that declare their
# state (apply, GitOps) are not warned about a new template: it is what they
# expect.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-hold-warning
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" $ }}
  variables:
    - name: rollout
      expression: >-
        object.metadata.?labels['weir.dev/rollout'].orValue(oldObject.metadata.?labels['weir.dev/rollout'].orValue(''))
    - name: manager
      expression: request.options.?fieldManager.orValue('')
    # kubectl rollout undo gives no field manager; restart, set, edit and patch
    # give one of their own.
    - name: imperative
      expression: >-
        variables.manager == '' ||
        (variables.manager.startsWith('kubectl-') && variables.manager != 'kubectl-client-side-apply')
  validations:
    - expression: object.metadata.?annotations['weir.dev/resume-refused'].orValue('') != request.userInfo.username
      messageExpression: >-
        'still paused: Rollout ' + variables.rollout + ' releases this Deployment in steps, and Weir alone un-pauses it.'
        + ' To go back, run: kubectl weir abort ' + variables.rollout + ' --revert -n ' + request.namespace + '.'
        + ' To skip the steps, run: kubectl weir promote ' + variables.rollout + ' -n ' + request.namespace + '.'
        + ' To go on without Weir, set the label weir.dev/rollout to off, then resume.'
    - expression: >-
        variables.manager != 'kubectl-label' || object.metadata.?labels.orValue({}) != oldObject.metadata.?labels.orValue({})
      message: >-
        no label has changed. The label weir.dev/rollout cannot be removed or renamed: to go on without Weir, set it to off.
    - expression: >-
        !(variables.imperative && object.spec.?paused.orValue(false) && object.spec.template != oldObject.spec.template)
      messageExpression: >-
        'held: Rollout ' + variables.rollout + ' releases the new template in steps, unless that version has failed before.'
        + ' To watch it, run: kubectl weir watch ' + variables.rollout + ' -n ' + request.namespace + '.'
        + ' To skip the steps, run: kubectl weir promote ' + variables.rollout + ' -n ' + request.namespace + '.'
---
{{ include "weir.binding" (dict "root" $ "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-hold-warning" "actions" (list "Warn")) }}
{{- else }}
# Without MutatingAdmissionPolicy a Deployment with a Rollout stays paused
# between releases, and nobody but Weir may un-pause it. The way out is the
# label's value off. A write is refused rather than corrected.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-hold
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    objectSelector: {{- include "weir.heldSelector" $ | nindent 6 }}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" . }}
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
    # A write of a whole manifest has to pass without the label, which Weir then puts
    # back. It is known by the annotations that it drops as well.
    - name: replaced
      expression: >-
        variables.paused && !object.metadata.?labels['weir.dev/rollout'].hasValue() && !('weir.dev/paused-by' in variables.new)
        && ('weir.dev/paused-by' in variables.old || !('deployment.kubernetes.io/revision' in variables.new))
    - name: handover
      expression: variables.old[?'weir.dev/handover'].orValue('')
  validations:
    - expression: variables.paused || !oldObject.spec.?paused.orValue(false)
      messageExpression: >-
        'spec.paused must stay true: Rollout ' + variables.rollout + ' releases this Deployment in steps, and Weir alone'
        + ' un-pauses it. Leave spec.paused out of what you apply, or set it to true.'
        + ' To go back, run: kubectl weir abort ' + variables.rollout + ' --revert -n ' + request.namespace + '.'
        + ' To go on without Weir, set the label weir.dev/rollout to off, then resume.'
    - expression: >-
        variables.replaced || !({{ include "weir.celUnlabelled" . }})
      messageExpression: {{ include "weir.celLabelMessage" . | quote }}
    # Weir resumes a Deployment to let it finish a rolling update. The first version,
    # and the fix for one that never became available, need no hold.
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
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-hold" "actions" (list "Deny")) }}
{{- end }}

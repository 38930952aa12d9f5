{{- with include "weir.mutatingAPIVersion" . }}
# Keeps the user's Service pinned to the stable revision during a release. Weir writes the revision
# to the label weir.dev/pin and to the selector. The user remains the selector's field manager, so
# applying it causes no conflict.
#
# The policy restores the labels and the selector's revision in writes by other clients, so they
# neither undo the pin nor see drift.
#
# A Service without a route later switches to the new revision. During the switch its pin is "both":
# it keeps its labels, and its selector names no revision.
#
# A selector or target port that was changed for a held version may not fit the serving version.
# Weir substitutes the values that the serving version needs and records this in the annotation
# weir.dev/held. Repeating the held change has no effect. Any other change goes through, and the
# controller then checks it.
#
# There are two exceptions. Setting the label to "off" unpins the Service, for use when Weir is
# down. (Removing the label does not, because a plain replace removes it too.) And a pin that Weir
# did not set is removed: it comes from a manifest exported during a release, and would select
# deleted pods.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-pin
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/pin, operator: Exists}]
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [services], operations: [CREATE, UPDATE]}
  variables:
    - name: byWeir
      expression: request.userInfo.username == {{ include "weir.celUsername" $ }}
    # The pin before this write, or ''.
    - name: old
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/pin'].orValue('')"
    - name: wasPinned
      expression: "!(variables.old in ['', 'off'])"
    # The pin in this write. Clients other than Weir may only set it to "off".
    - name: requested
      expression: object.metadata.?labels['weir.dev/pin'].orValue('')
    - name: pin
      expression: "variables.requested == 'off' ? '' : variables.byWeir ? variables.requested : variables.wasPinned ? variables.old : ''"
    - name: rollout
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: selected
      expression: object.spec.?selector['pod-template-hash'].orValue('')
    # Each held change is [selector or port, the user's value, the substituted value].
    - name: heldAnnotation
      expression: "oldObject == null ? '' : oldObject.metadata.?annotations['weir.dev/held'].orValue('')"
    - name: held
      expression: >-
        variables.byWeir || variables.pin == '' || variables.heldAnnotation == '' ? [] : variables.heldAnnotation.split(';').map(h, h.split(' '))
    - name: requestedSelector
      expression: object.spec.?selector.orValue({})
    - name: selectorHeld
      expression: >-
        variables.held.exists(h, h[0] == 'selector' && [h[1].split(',')].exists(all,
        variables.requestedSelector.all(k, k == 'pod-template-hash' || (k + '=' + variables.requestedSelector[k]) in all)
        && all.all(a, a.split('=')[0] in variables.requestedSelector)))
  mutations:
    # The old selector is copied with transformMap: see _managers.tpl.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (variables.pin != '' && !has(object.metadata.labels)
          ? [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}] : [])
          + (variables.pin != '' && variables.requested != variables.pin
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1pin', value: variables.pin}] : [])
          + (variables.pin != '' && !variables.byWeir && variables.rollout != ''
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: variables.rollout}] : [])
          + (variables.held.size() > 0 && !has(object.metadata.annotations)
          ? [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}] : [])
          + (variables.held.size() > 0
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1held', value: variables.heldAnnotation}] : [])
          + (variables.selectorHeld
          ? [JSONPatch{op: 'add', path: '/spec/selector', value: oldObject.spec.selector.transformMap(k, v, v)}] : [])
          + object.spec.?ports.orValue([]).transformList(i, p, variables.held.exists(h,
          h[0] == string(p.port) + '/' + p.?protocol.orValue('TCP') && h[1] == string(p.?targetPort.orValue(p.port)))
          && oldObject.spec.ports.exists(o, o.port == p.port && o.?protocol.orValue('TCP') == p.?protocol.orValue('TCP')),
          JSONPatch{op: 'add', path: '/spec/ports/' + string(i) + '/targetPort', value: oldObject.spec.ports.filter(o,
          o.port == p.port && o.?protocol.orValue('TCP') == p.?protocol.orValue('TCP'))[0].targetPort})
          + (!(variables.pin in ['', 'both']) && has(object.spec.selector)
          ? [JSONPatch{op: 'add', path: '/spec/selector/pod-template-hash', value: variables.pin}] : [])
          + (variables.selected != '' && (variables.pin == 'both' && !variables.selectorHeld
          || variables.pin == '' && variables.selected in [variables.old, variables.requested])
          ? [JSONPatch{op: 'remove', path: '/spec/selector/pod-template-hash'}] : [])
          + (variables.pin == '' && !(variables.requested in ['', 'off'])
          ? [JSONPatch{op: 'remove', path: '/metadata/labels/weir.dev~1pin'}] : [])
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-pin") }}
{{- end }}

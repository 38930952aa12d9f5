{{- with include "weir.mutatingAPIVersion" . }}
# The pin: for the length of a release the user's Service is narrowed to the
# stable revision. Weir writes the revision into the label weir.dev/pin and into
# the selector. The selector stays the user's to manage, so that a tool which
# applies it meets no conflict.
#
# Whatever others write during a release, the labels and the revision in the
# selector stay: nothing undoes the pin, and nobody sees a drift.
#
# A Service without a route also moves to the new revision, and in between has the
# pin "both": it keeps its labels, and its selector names no revision.
#
# What came with a version that is still held may not fit the one that has the Service: other
# labels, or another port. In its place Weir writes what that version needs, and says so in the
# annotation weir.dev/held. Whoever writes the same again changes nothing. What is new comes
# through, and Weir looks at it.
#
# Two things others can do. The label set to "off" widens the Service, for the
# day on which Weir is down: taking it off cannot mean that, since that is what
# a plain replace does. And a pin that Weir did not set, in a manifest that was
# exported during a release, is taken out: it would select pods that are gone.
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
    # The pin before this write, or nothing.
    - name: old
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/pin'].orValue('')"
    - name: wasPinned
      expression: "!(variables.old in ['', 'off'])"
    # What the writer says: Weir's word counts, that of others only as off.
    - name: said
      expression: object.metadata.?labels['weir.dev/pin'].orValue('')
    - name: pin
      expression: "variables.said == 'off' ? '' : variables.byWeir ? variables.said : variables.wasPinned ? variables.old : ''"
    - name: rollout
      expression: "oldObject == null ? '' : oldObject.metadata.?labels['weir.dev/rollout'].orValue('')"
    - name: selected
      expression: object.spec.?selector['pod-template-hash'].orValue('')
    # Each as [selector or port, what was written, what is in its place].
    - name: text
      expression: "oldObject == null ? '' : oldObject.metadata.?annotations['weir.dev/held'].orValue('')"
    - name: held
      expression: >-
        variables.byWeir || variables.pin == '' || variables.text == '' ? [] : variables.text.split(';').map(h, h.split(' '))
    - name: asked
      expression: object.spec.?selector.orValue({})
    - name: selector
      expression: >-
        variables.held.exists(h, h[0] == 'selector' && [h[1].split(',')].exists(all,
        variables.asked.all(k, k == 'pod-template-hash' || (k + '=' + variables.asked[k]) in all)
        && all.all(a, a.split('=')[0] in variables.asked)))
  mutations:
    # The old selector is copied with transformMap: see _managers.tpl.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (variables.pin != '' && !has(object.metadata.labels)
          ? [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}] : [])
          + (variables.pin != '' && variables.said != variables.pin
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1pin', value: variables.pin}] : [])
          + (variables.pin != '' && !variables.byWeir && variables.rollout != ''
          ? [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1rollout', value: variables.rollout}] : [])
          + (variables.held.size() > 0 && !has(object.metadata.annotations)
          ? [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}] : [])
          + (variables.held.size() > 0
          ? [JSONPatch{op: 'add', path: '/metadata/annotations/weir.dev~1held', value: variables.text}] : [])
          + (variables.selector
          ? [JSONPatch{op: 'add', path: '/spec/selector', value: oldObject.spec.selector.transformMap(k, v, v)}] : [])
          + object.spec.?ports.orValue([]).transformList(i, p, variables.held.exists(h,
          h[0] == string(p.port) + '/' + p.?protocol.orValue('TCP') && h[1] == string(p.?targetPort.orValue(p.port)))
          && oldObject.spec.ports.exists(o, o.port == p.port && o.?protocol.orValue('TCP') == p.?protocol.orValue('TCP')),
          JSONPatch{op: 'add', path: '/spec/ports/' + string(i) + '/targetPort', value: oldObject.spec.ports.filter(o,
          o.port == p.port && o.?protocol.orValue('TCP') == p.?protocol.orValue('TCP'))[0].targetPort})
          + (!(variables.pin in ['', 'both']) && has(object.spec.selector)
          ? [JSONPatch{op: 'add', path: '/spec/selector/pod-template-hash', value: variables.pin}] : [])
          + (variables.selected != '' && (variables.pin == 'both' && !variables.selector
          || variables.pin == '' && variables.selected in [variables.old, variables.said])
          ? [JSONPatch{op: 'remove', path: '/spec/selector/pod-template-hash'}] : [])
          + (variables.pin == '' && !(variables.said in ['', 'off'])
          ? [JSONPatch{op: 'remove', path: '/metadata/labels/weir.dev~1pin'}] : [])
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-pin") }}
{{- end }}

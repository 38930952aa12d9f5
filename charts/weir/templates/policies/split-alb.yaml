{{- $mutating := include "weir.mutatingAPIVersion" . }}
{{- if and .Values.alb $mutating }}
# Keeps the canary's target group when a tool reapplies an Ingress, because AWS would delete it
# without draining. CEL cannot parse an action, so the policy keeps the split text, and saves a
# changed one for the controller (see providers/alb). The label weir.dev/split=off disables it.
apiVersion: {{ $mutating }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-split-alb
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/split, operator: Exists}]
    resourceRules:
      - {apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses], operations: [UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" . }}
  variables:
    - name: old
      expression: oldObject.metadata.?annotations.orValue({})
    - name: new
      expression: object.metadata.?annotations.orValue({})
    - name: active
      expression: >-
        'weir.dev/split' in variables.old
        && ![object, oldObject].exists(o, o.metadata.?labels['weir.dev/split'].orValue('') == 'off')
    # A list of [stable, canary], as JSON strings.
    - name: pairs
      expression: >-
        variables.old['weir.dev/split'].split(';').map(s, s.split(' ')).filter(s, s.size() == 5)
        .map(s, ['"' + s[1] + '"', '"' + s[2] + '"'])
    # The actions that would lose the canary but still lead to the workload, each as the keys of
    # [action, original, pending].
    - name: reset
      expression: >-
        variables.old.filter(k, k.startsWith('weir.dev/actions.'))
        .map(k, [k.replace('weir.dev/', 'alb.ingress.kubernetes.io/'), string(k), k.replace('/actions.', '/pending.')])
        .filter(k, k[0] in variables.old && k[0] in variables.new && variables.pairs.exists(p, variables.old[k[0]].contains(p[1])
        && variables.new[k[0]].contains(p[0]) && !variables.new[k[0]].contains(p[1])))
  mutations:
    # A pending text in the new object stays, because an earlier invocation may have put it there.
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          !variables.active ? [] :
          (variables.new.size() > 0 ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + (variables.old.filter(k, k.matches('^weir[.]dev/(seq$|split$|actions[.])') || k.startsWith('weir.dev/pending.') && !(k in variables.new))
          + variables.reset.map(k, k[0])).map(k,
          JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey(k), value: variables.old[k]})
          + variables.reset.filter(k, k[2] in variables.old || variables.new[k[0]] != variables.old[k[1]]).map(k,
          JSONPatch{op: 'add', path: '/metadata/annotations/' + jsonpatch.escapeKey(k[2]), value: variables.new[k[0]]})
          + (has(object.metadata.labels) ? [] : [JSONPatch{op: 'add', path: '/metadata/labels', value: {}}])
          + [JSONPatch{op: 'add', path: '/metadata/labels/weir.dev~1split', value: 'active'}]
---
{{ include "weir.binding" (dict "root" . "apiVersion" $mutating "kind" "MutatingAdmissionPolicyBinding" "name" "weir-split-alb") }}
{{- end }}

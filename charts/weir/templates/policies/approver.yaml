{{- with include "weir.mutatingAPIVersion" . }}
# Defaults spec.approver to the requesting user. The policy weir-approvals denies a false name.
#
# The condition is in matchConditions because a restarted API server rejects custom resource writes
# that match a mutating policy until it has loaded their schemas. Clients that set the approver,
# such as `kubectl weir`, avoid those seconds of delay.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-approver
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: IfNeeded
  matchConstraints:
    resourceRules:
      - {apiGroups: [weir.dev], apiVersions: ["*"], resources: [approvals], operations: [CREATE]}
  matchConditions:
    - name: approver-is-absent
      expression: "!has(object.spec.approver)"
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{approver: Object.spec.approver{username: request.userInfo.username}}}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-approver") }}
{{- end }}

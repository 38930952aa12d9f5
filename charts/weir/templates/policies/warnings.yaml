# Warns about Rollouts that are valid but probably mistaken. The rules are in files/warnings.yaml,
# which `weir lint` also reads.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-rollout-warning
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [weir.dev], apiVersions: ["*"], resources: [rollouts], operations: [CREATE, UPDATE]}
  matchConditions:
    - name: not-weir
      expression: request.userInfo.username != {{ include "weir.celUsername" . }}
  validations:
    {{- range .Files.Get "files/warnings.yaml" | fromYamlArray }}
    - expression: {{ .rule | replace "self." "object." | quote }}
      messageExpression: {{ printf "'%s: ' + %s" .field (.message | replace "self." "object.") | quote }}
    {{- end }}
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-rollout-warning" "actions" (list "Warn")) }}

{{- if .Values.alb }}
# RBAC cannot limit a patch to some fields. This policy keeps Weir from changing the hosts, logins,
# certificates and other settings of a user's Ingress. It does not apply to any other user.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-alb
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses], operations: [UPDATE]}
  matchConditions:
    - name: weir
      expression: request.userInfo.username == {{ include "weir.celUsername" . }}
    {{- if .Values.ingress }}
    - name: not-left-to-weir-ingress
      expression: >-
        !{{ include "weir.celOwnIngress" . }}
    {{- end }}
  variables:
    - name: labels
      expression: "[object, oldObject].map(o, o.metadata.?labels.orValue({}))"
    - name: annotations
      expression: "[object, oldObject].map(o, o.metadata.?annotations.orValue({}))"
  validations:
    - expression: >-
        object.spec == oldObject.spec
        && object.metadata.?finalizers.orValue([]) == oldObject.metadata.?finalizers.orValue([])
        && object.metadata.?ownerReferences.orValue([]) == oldObject.metadata.?ownerReferences.orValue([])
      message: Weir may only change the annotations and labels of your Ingress.
    - expression: >-
        variables.labels.all(a, a.all(k, k == 'weir.dev/split' || variables.labels.all(b, k in b && a[k] == b[k])))
      message: Weir may only change the label weir.dev/split of your Ingress.
    - expression: >-
        variables.annotations.all(a, a.all(k, k.matches('^weir[.]dev/(seq$|split$|actions[.]|pending[.])')
        || variables.annotations.all(b, k in b && (k.startsWith('alb.ingress.kubernetes.io/actions.') || a[k] == b[k]))))
      message: Weir may only change the existing actions of your Ingress, and its own annotations.
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-alb" "actions" (list "Deny")) }}
{{- end }}

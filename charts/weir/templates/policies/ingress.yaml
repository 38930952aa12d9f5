{{- if .Values.ingress }}
# Whoever can write Ingresses can redirect a host, and RBAC cannot select by label. This policy
# limits Weir to its own canary Ingresses. It does not apply to any other user.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-ingress
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses], operations: [CREATE, UPDATE, DELETE]}
  matchConditions:
    - name: weir
      expression: request.userInfo.username == {{ include "weir.celUsername" . }}
    {{- if .Values.alb }}
    - name: not-left-to-weir-alb
      expression: >-
        request.operation != 'UPDATE' || {{ include "weir.celOwnIngress" . }}
    {{- end }}
  variables:
    - name: check
      expression: >-
        request.operation == 'UPDATE' && object.metadata.namespace == '{{ .Release.Namespace }}'
        && object.metadata.name in {{ include "weir.ingressChecks" . }} && object.spec == oldObject.spec
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: classAnnotation
      expression: variables.annotations[?'kubernetes.io/ingress.class'].orValue('')
  validations:
    - expression: >-
        variables.check || [object, oldObject].all(o, o == null || 'weir.dev/managed-by' in o.metadata.?labels.orValue({}))
      message: Weir may only write Ingresses with the label weir.dev/managed-by.
    - expression: >-
        object == null || variables.annotations[?'nginx.ingress.kubernetes.io/canary'].orValue('') == 'true'
        && !variables.annotations.exists(key, key.endsWith('-snippet'))
      message: Weir may only write canary Ingresses, without snippets.
    - expression: >-
        object == null || variables.check || !has(object.spec.defaultBackend) && !has(object.spec.tls)
        && object.spec.rules.all(r, r.http.paths.all(p, p.backend.service.name.endsWith('-canary')))
      message: Weir's Ingresses may only lead to canary Services, without a TLS section.
    - expression: >-
        request.operation != 'CREATE' || variables.annotations[?'nginx.ingress.kubernetes.io/canary-weight'].orValue('') == '0'
        && object.spec.?ingressClassName.orValue(variables.classAnnotation) in {{ keys .Values.ingress | sortAlpha | toJson }}
      message: Weir may only create Ingresses with weight 0, for the classes in the chart's value ingress.
    - expression: >-
        request.operation != 'UPDATE' || object.spec.?ingressClassName.orValue('') == oldObject.spec.?ingressClassName.orValue('')
        && variables.classAnnotation == oldObject.metadata.?annotations[?'kubernetes.io/ingress.class'].orValue('')
      message: Weir may only update an Ingress within its class.
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-ingress" "actions" (list "Deny")) }}
{{- end }}

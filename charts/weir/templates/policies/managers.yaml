{{- with include "weir.mutatingAPIVersion" . }}
# Keeps Weir's writes to a route from changing field ownership. The policy skips the field manager
# weir-direct. Weir falls back to that name in the seconds after an API server starts, when it
# rejects custom resource writes that match a mutating policy.
apiVersion: {{ . }}
kind: MutatingAdmissionPolicy
metadata:
  name: weir-managers
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: weir.dev/split, operator: Exists}]
    # A rule for a kind that the cluster does not know never matches anything.
    resourceRules:
      - {apiGroups: [gateway.networking.k8s.io], apiVersions: [v1, v1beta1, v1alpha2], resources: [httproutes, grpcroutes], operations: [UPDATE]}
      - {apiGroups: [networking.istio.io], apiVersions: [v1, v1beta1, v1alpha3], resources: [virtualservices], operations: [UPDATE]}
      - {apiGroups: [linkerd.io], apiVersions: [v1alpha2], resources: [serviceprofiles], operations: [UPDATE]}
      {{- if $.Values.alb }}
      - {apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses], operations: [UPDATE]}
      {{- end }}
  matchConditions:
    - name: weir
      expression: >-
        request.userInfo.username == {{ include "weir.celUsername" $ }}
        && request.options.?fieldManager.orValue('') == 'weir'
  variables:
    - name: byWeir
      expression: "true"
  mutations:
    {{- include "weir.keepManagers" $ | nindent 4 }}
---
{{ include "weir.binding" (dict "root" $ "apiVersion" . "kind" "MutatingAdmissionPolicyBinding" "name" "weir-managers") }}
{{- end }}

{{/* .Values.ingress as a JSON list of {class, url}, with one entry per address. */}}
{{- define "weir.ingressAddresses" -}}
{{- $all := list -}}
{{- range $class, $urls := .Values.ingress -}}
{{- range kindIs "string" $urls | ternary (list $urls) $urls -}}
{{- $all = append $all (dict "class" $class "url" .) -}}
{{- end -}}
{{- end -}}
{{- toJson $all -}}
{{- end -}}

{{/* The names of the canary Ingresses in ingress-check.yaml, as a YAML or CEL list. */}}
{{- define "weir.ingressChecks" -}}
{{- $names := list -}}
{{- range $class, $_ := .Values.ingress -}}
{{- $names = append $names (printf "weir-check-%s-canary" $class) -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}

{{/* CEL: true if an update is one of a canary Ingress of Weir's. */}}
{{- define "weir.celOwnIngress" -}}
('weir.dev/managed-by' in oldObject.metadata.?labels.orValue({}) || request.namespace == '{{ .Release.Namespace }}' && request.name in {{ include "weir.ingressChecks" . }})
{{- end -}}

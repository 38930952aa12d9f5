{{/* The value ingress as a JSON list of {class, url}, with one entry for each address. */}}
{{- define "weir.ingressAddresses" -}}
{{- $all := list -}}
{{- range $class, $urls := .Values.ingress -}}
{{- range kindIs "string" $urls | ternary (list $urls) $urls -}}
{{- $all = append $all (dict "class" $class "url" .) -}}
{{- end -}}
{{- end -}}
{{- toJson $all -}}
{{- end -}}

{{/* The names of the check's canary Ingresses, as a list in YAML and in CEL. */}}
{{- define "weir.ingressChecks" -}}
{{- $names := list -}}
{{- range $class, $_ := .Values.ingress -}}
{{- $names = append $names (printf "weir-check-%s-canary" $class) -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}

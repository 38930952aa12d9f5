{{- /* Checks the form of strings. For a pattern in values.schema.json, Helm would print only the pattern. */ -}}

{{- /* weir.check takes a name, a string or a list of strings, a regular expression and a remedy. */ -}}
{{- define "weir.check" }}
{{- $value := index . 1 }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
{{- if kindIs "string" . }}
{{- if not (mustRegexMatch (index $ 2) .) }}
{{- fail (printf "%s: %q is not valid: %s" (index $ 0) . (index $ 3)) }}
{{- /* helm lint only logs a failure and goes on, but it fails on YAML that is not valid. */}}
@invalid
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- include "weir.check" (list "image.digest" (.Values.image).digest `^(sha256:[0-9a-f]{64})?$`
  "write sha256: and 64 lowercase hexadecimal digits, or set image.tag to a tag such as v0.1.0") }}
{{- $namespacePattern := `^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$` }}
{{- $namespaceRemedy := "write the name of one namespace, such as team-a: at most 63 lowercase letters, digits and hyphens" }}
{{- include "weir.check" (list "watchNamespaces" .Values.watchNamespaces $namespacePattern $namespaceRemedy) }}
{{- include "weir.check" (list "cassandra.remoteNamespaces" (get .Values "cassandra" | default dict | dig "remoteNamespaces" list) $namespacePattern $namespaceRemedy) }}
{{- include "weir.check" (list "remoteReader.namespaces" (get .Values "remoteReader" | default dict | dig "namespaces" list) $namespacePattern $namespaceRemedy) }}
{{- include "weir.check" (list "approvalRetention" .Values.approvalRetention `^([0-9]{1,6}h)?([0-9]{1,6}m)?([0-9]{1,6}s)?$`
  "write hours, minutes and seconds, such as 720h or 1h30m") }}
{{- include "weir.check" (list "extraArgs" .Values.extraArgs `^--`
  "write each flag with its value and two hyphens, such as --concurrency=32") }}
{{- include "weir.check" (list "controllerUsername" .Values.controllerUsername `^[^'"\\]*$`
  "write a name without quotes or backslashes, such as system:serviceaccount:weir-system:weir") }}
{{- include "weir.check" (list "metricSource.url" (.Values.metricSource).url `^(https?://.+)?$`
  "write an HTTP or HTTPS URL, such as http://prometheus.monitoring.svc:9090") }}
{{- include "weir.check" (list "analysisTemplates.goldenSignals.maxErrorRatio" ((.Values.analysisTemplates).goldenSignals).maxErrorRatio `^((100|[0-9]{1,2}([.][0-9]{1,4})?)%)?$`
  "write a percentage up to 100% with at most four decimals, such as 0.5%") }}
{{- include "weir.check" (list "analysisTemplates.goldenSignals.latencyTolerance" ((.Values.analysisTemplates).goldenSignals).latencyTolerance `^([0-9]{1,4}([.][0-9]{1,4})?%)?$`
  "write a percentage below 10000% with at most four decimals, such as 25%") }}
{{- include "weir.check" (list "linkerd.policy" (.Values.linkerd).policy `^([^:/]+:[0-9]+)?$`
  "write a host and a port, such as linkerd-policy.linkerd.svc:8090") }}
{{- include "weir.check" (list "linkerd.destination" (.Values.linkerd).destination `^([^:/]+:[0-9]+)?$`
  "write a host and a port, such as linkerd-dst.linkerd.svc:8086") }}
{{- include "weir.check" (list "istio.istiod" (.Values.istio).istiod `^([^:/]+:[0-9]+)?$`
  "write a host and a port, such as istiod.istio-system.svc:15012") }}
{{- include "weir.check" (list "proxy.url" (get (get .Values "proxy" | default dict) "url") `^(https?://[^/]+/?)?$`
  "write an HTTP or HTTPS URL without a path, such as http://proxy.example.com:3128") }}
{{- include "weir.check" (list "proxy.noProxy" (get .Values "proxy" | default dict | dig "noProxy" list) `^(\*|(\*\.)?[\pL\w.:\[\]-]+|[0-9a-fA-F.:]+/[0-9]+)$`
  "write one domain, IP address or CIDR range, such as corp.example.com") }}
{{- range concat (get .Values "extraEnv" | default list) (get .Values "server" | default dict | dig "extraEnv" list | default list) }}
{{- if eq (upper .name) "HTTPS_PROXY" }}
{{- include "weir.check" (list "extraEnv" .name `^$` "it would send the API server's requests to the proxy, so set proxy.url instead") }}
{{- end }}
{{- end }}
{{- include "weir.check" (list "server.proxy" (.Values.server).proxy `^(https?://[^/]+/?)?$`
  "write an HTTP or HTTPS URL without a path, such as http://proxy.example.com:3128") }}
{{- include "weir.check" (list "server.secretNames" (get .Values "server" | default dict | dig "secretNames" list) `^([a-z0-9]([-.a-z0-9]*[a-z0-9])?)?$`
  "write the whole name of one Secret in Weir's namespace, such as slack") }}
{{- include "weir.check" (list "server.page.hosts" ((.Values.server).page).hosts `^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$`
  "write a lowercase host name without a scheme or a port, such as weir.example.com") }}
{{- range $class, $addresses := .Values.ingress }}
{{- include "weir.check" (list "ingress" $class `^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$`
  "use the name of an IngressClass as the key, such as nginx") }}
{{- include "weir.check" (list (print "ingress." $class) $addresses `^https?://[^/@?# ]+$`
  "write an HTTP or HTTPS URL without a user, a path or a final slash, such as http://traefik.traefik.svc") }}
{{- end }}

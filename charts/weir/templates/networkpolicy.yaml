{{- if .Values.networkPolicy.enabled }}
# Nobody needs to reach the controller but those who read its metrics; the
# kubelet's probes are not subject to network policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "weir.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "weir.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {protocol: TCP, port: metrics}
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if .Values.ingress }}
    # Ingress controllers forward the requests of the check. These ports answer one fixed word.
    - ports:
        - {protocol: TCP, port: check-stable}
        - {protocol: TCP, port: check-canary}
    {{- end }}
  egress:
    {{- with .Values.networkPolicy.egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- /* An upgrade with --reuse-values has no such value, and the controller uses its default. */}}
    {{- with dig "policy" ":8090" .Values.linkerd }}
    - ports:
        - {protocol: TCP, port: {{ splitList ":" . | last }}}
    {{- end }}
    {{- if .Values.metricSource.create }}
    {{- $url := urlParse .Values.metricSource.url }}
    - ports:
        - {protocol: TCP, port: {{ regexFind "[0-9]+$" (regexFind ":[0-9]+$" $url.host) | default (eq $url.scheme "https" | ternary "443" "80") }}}
    {{- end }}
    {{- range include "weir.ingressAddresses" . | fromJsonArray }}
    {{- $tls := hasPrefix "https:" .url }}
    # A policy sees the port of the pod, which in Traefik's chart is not that of the Service.
    - ports:
        - {protocol: TCP, port: {{ regexFind ":[0-9]+$" .url | trimPrefix ":" | default ($tls | ternary 443 80) }}}
        - {protocol: TCP, port: {{ $tls | ternary 8443 8000 }}}
    {{- end }}
    {{- range list .Values.linkerd.destination .Values.istio.istiod }}
    {{- with . }}
    - ports:
        - {protocol: TCP, port: {{ splitList ":" . | last }}}
    {{- end }}
    {{- end }}
{{- end }}

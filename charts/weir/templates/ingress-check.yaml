{{- /* Each class has its own host and Services, because one controller may serve several classes. */}}
{{- range $class, $_ := .Values.ingress }}
{{- range $role, $port := dict "base" "check-stable" "canary" "check-canary" }}
{{- $service := printf "weir-%s-%s" $port (sha256sum $class | trunc 8) }}
# Weir sends itself requests through the controller of IngressClass {{ $class }}, to check
# that it obeys canary annotations. No user traffic passes here.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: weir-check-{{ $class }}-{{ $role }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
  annotations:
    external-dns.kubernetes.io/controller: weir
    external-dns.alpha.kubernetes.io/controller: weir
    {{- if eq $role "canary" }}
    # Weir adds canary-by-header-value. It is not set here, so that no upgrade resets it.
    nginx.ingress.kubernetes.io/canary: "true"
    nginx.ingress.kubernetes.io/canary-weight: "0"
    nginx.ingress.kubernetes.io/canary-by-header: x-weir-check
    {{- else }}
    nginx.ingress.kubernetes.io/force-ssl-redirect: "false"
    nginx.ingress.kubernetes.io/enable-global-auth: "false"
    nginx.ingress.kubernetes.io/enable-access-log: "false"
    {{- end }}
spec:
  ingressClassName: {{ quote $class }}
  rules:
    - host: {{ $class }}.weir-check.invalid
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $service }}
                port: {number: 80}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  selector: {{- include "weir.selectorLabels" $ | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: {{ $port }}, protocol: TCP}
---
{{- end }}
{{- end }}

{{/*
Egress rules for a pod in a mesh. They are always there, because a label on the namespace is enough to
put Weir in one. They are no values, because an upgrade with --reuse-values would miss them.
*/}}
{{- define "weir.meshEgress" -}}
# The tunnels of Linkerd and Istio, and istiod.
- ports:
    - {protocol: TCP, port: 4143}
    - {protocol: TCP, port: 15008}
    - {protocol: TCP, port: 15012}
# Linkerd's identity, destination and policy controllers, whose ports many applications use too.
- ports:
    - {protocol: TCP, port: 8080}
    - {protocol: TCP, port: 8086}
    - {protocol: TCP, port: 8090}
  to:
    - namespaceSelector: {}
      podSelector:
        matchExpressions:
          - {key: linkerd.io/control-plane-component, operator: Exists}
{{- end -}}

{{/* The ports on which Linkerd and Istio take connections for any port of a pod. */}}
{{- define "weir.tunnelPorts" -}}
- {protocol: TCP, port: 4143}
- {protocol: TCP, port: 15008}
{{- end -}}

{{/* The ports on which the sidecars of Linkerd and Istio serve metrics. */}}
{{- define "weir.sidecarMetricsPorts" -}}
- {protocol: TCP, port: 4191}
- {protocol: TCP, port: 15020}
- {protocol: TCP, port: 15090}
{{- end -}}

{{- define "weir.ambientProbes" -}}
# In Istio's ambient mode, the kubelet's probes come from these addresses.
- ports:
    - {protocol: TCP, port: health}
  from:
    - ipBlock: {cidr: 169.254.7.127/32}
    - ipBlock: {cidr: "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"}
{{- end -}}

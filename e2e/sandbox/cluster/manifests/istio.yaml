# Istio's root namespace: its leases, and configuration of the whole mesh.
apiVersion: v1
kind: Namespace
metadata: {name: istio-system}
---
# Disable inbound mutual TLS too, because its listener would wait forever for certificates.
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec:
  mtls: {mode: DISABLE}

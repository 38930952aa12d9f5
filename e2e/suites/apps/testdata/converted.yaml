{{- range $name := .Deployments}}
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{$name}}}
spec:
  selector:
    matchLabels: {app: {{$name}}}
  template:
    metadata:
      labels: {app: {{$name}}}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/interval: 15s}
    spec:
      containers: [{name: shop, image: "weir.dev/shop:v1", env: [{name: LATENCY, value: 20ms*/1.5}]}]
---
apiVersion: v1
kind: Service
metadata: {name: {{$name}}}
spec:
  selector: {app: {{$name}}}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
{{- end}}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: sandbox, namespace: default}]
  hostnames: [{{.Host}}]
  rules:
    - backendRefs: [{name: shop, port: 80}]
---
apiVersion: flagger.app/v1beta1
kind: Canary
metadata: {name: shop}
spec:
  provider: gatewayapi:v1
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  analysis:
    interval: 30s
    stepWeight: 5
    maxWeight: 50
    threshold: 5
    metrics:
      - {name: request-success-rate, thresholdRange: {min: 99}}
      - {name: request-duration, thresholdRange: {max: 500}}
status: {phase: Succeeded}

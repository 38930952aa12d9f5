{{- range $name, $env := .}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{$name}}}
spec:
  replicas: 2
  selector:
    matchLabels: {app: {{$name}}}
  template:
    metadata:
      labels: {app: {{$name}}}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
        - name: shop
          image: weir.dev/shop:{{$env.VERSION}}
          ports: [{name: http, containerPort: 8080}]
          env:
            {{- range $key, $value := $env}}
            - {name: {{$key}}, value: "{{$value}}"}
            {{- end}}
          # The long timeout allows for a busy machine.
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, timeoutSeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: {{$name}}}
spec:
  selector: {app: {{$name}}}
  ports: [{name: http, port: 80, targetPort: 8080}]
{{- end}}

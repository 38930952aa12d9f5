apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {settings: {{ quote .Values.settings }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        checksum/config: {{ sha256sum .Values.settings | quote }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      volumes:
        - {name: config, configMap: {name: web}}
        - name: both
          projected:
            sources:
              - configMap: {name: web}
              - downwardAPI: {items: [{path: refresh, fieldRef: {fieldPath: "metadata.annotations['refresh']"}}]}
      containers:
        - name: shop
          image: weir.dev/shop:v1
          # Port 8081 serves the mounted files.
          command: [sh, -ac, "httpd -p 8081 -h /files && . /files/config/settings && exec sandbox shop"]
          volumeMounts: [{name: config, mountPath: /files/config}, {name: both, mountPath: /files/both}]
          ports: [{name: http, containerPort: 8080}]
          resources: {requests: {cpu: 100m}}
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, timeoutSeconds: 5}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  workloadRef: {kind: Deployment, name: shop}
  versionedConfigMaps: [web]
  capacity: {scaleDownDelay: 2s}
  analysis: {templateRefs: [{kind: AnalysisTemplate, name: errors}]}
  steps: [{replicas: 1}]

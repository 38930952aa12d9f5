# The tutorial's sample app, its traffic, and a Prometheus that scrapes it. Nothing here refers to Weir.
apiVersion: v1
kind: Namespace
metadata: {name: weir-tutorial}
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: weir-tutorial}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: weir-tutorial}
spec:
  replicas: 4
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      containers:
        - name: shop
          image: weir-dev/shop:v1
          imagePullPolicy: Never # The tutorial loads the image into the nodes.
          env: [{name: POD_IP, value: 0.0.0.0}]
          ports: [{name: http, containerPort: 8080}]
          readinessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 20m, memory: 32Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: traffic, namespace: weir-tutorial}
spec:
  selector:
    matchLabels: {app: traffic}
  template:
    metadata:
      labels: {app: traffic}
    spec:
      containers:
        - name: traffic
          image: weir-dev/shop:v1
          imagePullPolicy: Never
          # A Service balances connections, not requests, so each request opens a new one.
          args: [load, "--target=http://shop", --rate=100, --keepalive=false, --duration=24h]
          resources:
            requests: {cpu: 100m, memory: 32Mi}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus, namespace: weir-tutorial}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: prometheus, namespace: weir-tutorial}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: prometheus, namespace: weir-tutorial}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: prometheus}
subjects:
  - {kind: ServiceAccount, name: prometheus, namespace: weir-tutorial}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus, namespace: weir-tutorial}
data:
  prometheus.yml: |
    global: {scrape_interval: 5s}
    scrape_configs:
      - job_name: shop
        kubernetes_sd_configs:
          - role: pod
            namespaces: {own_namespace: true}
            selectors: [{role: pod, label: app=shop}]
        relabel_configs:
          - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
          - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
---
apiVersion: v1
kind: Service
metadata: {name: prometheus, namespace: weir-tutorial}
spec:
  selector: {app: prometheus}
  ports: [{name: http, port: 9090}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus, namespace: weir-tutorial}
spec:
  selector:
    matchLabels: {app: prometheus}
  template:
    metadata:
      labels: {app: prometheus}
    spec:
      serviceAccountName: prometheus
      containers:
        - name: prometheus
          image: prom/prometheus:v3.16.0
          args: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus]
          readinessProbe:
            httpGet: {path: /-/ready, port: 9090}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          volumeMounts:
            - {name: config, mountPath: /etc/prometheus}
            - {name: data, mountPath: /prometheus}
      volumes:
        - {name: config, configMap: {name: prometheus}}
        - {name: data, emptyDir: {}}

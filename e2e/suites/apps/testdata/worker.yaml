apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9191"}
    spec:
      terminationGracePeriodSeconds: 5
      containers:
        - name: shop
          image: {{.Name}}:v1
          command: ["{{.Program}}"]
          env:
            - {name: REDIS_HOST, value: {{.Redis}} }
            # The sandbox's pods share their network and their files.
            - {name: dramatiq_prom_host, value: $(POD_IP)}
            - {name: dramatiq_prom_db, value: "{{.Dir}}/$(POD_NAME)"}

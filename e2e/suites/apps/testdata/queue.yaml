apiVersion: v1
kind: Pod
metadata: {name: queue}
spec:
  terminationGracePeriodSeconds: 1
  initContainers:
    - name: redis
      image: redis:v1
      restartPolicy: Always
      command: [redis-server, --bind, $(POD_IP), --protected-mode, "no", --save, ""]
      startupProbe: {tcpSocket: {port: 6379}, failureThreshold: 150}
  containers:
    - name: producer
      image: {{.Name}}:v1
      command: ["{{.Program}}"]
      env:
        - {name: REDIS_HOST, value: $(POD_IP)}
        - {name: RATE, value: "{{.Rate}}"}
        - {name: dramatiq_prom_db, value: "{{.Dir}}"}

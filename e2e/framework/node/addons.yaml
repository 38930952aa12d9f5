# CoreDNS. As on OpenShift, its pods listen on 5353, and that is the port that a NetworkPolicy sees.
apiVersion: v1
kind: ServiceAccount
metadata: {name: coredns, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: coredns}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects:
- {kind: ServiceAccount, name: coredns, namespace: kube-system}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns, namespace: kube-system}
data:
  Corefile: |
    cluster.local:5353 {
      errors
      ready :8181
      kubernetes
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns, namespace: kube-system}
spec:
  selector:
    matchLabels: {k8s-app: kube-dns}
  template:
    metadata:
      labels: {k8s-app: kube-dns}
    spec:
      serviceAccountName: coredns
      dnsPolicy: Default
      containers:
      - name: coredns
        image: weir.dev/coredns:v1
        args: [-conf, /etc/coredns/Corefile]
        readinessProbe:
          httpGet: {path: /ready, port: 8181}
          periodSeconds: 1
          timeoutSeconds: 5
        resources:
          requests: {cpu: 100m}
        volumeMounts:
        - {name: corefile, mountPath: /etc/coredns}
      volumes:
      - name: corefile
        configMap: {name: coredns}
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns, namespace: kube-system}
spec:
  clusterIP: 10.96.0.10
  selector: {k8s-app: kube-dns}
  ports:
  - {name: dns, protocol: UDP, port: 53, targetPort: 5353}
  - {name: dns-tcp, protocol: TCP, port: 53, targetPort: 5353}
---
# The sandbox's Prometheus, which is no pod.
apiVersion: v1
kind: Service
metadata: {name: prometheus, namespace: kube-system}
spec:
  ports:
  - {name: http, port: 9090}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: prometheus
  namespace: kube-system
  labels: {kubernetes.io/service-name: prometheus}
addressType: IPv4
ports:
- {name: http, port: 9090}
endpoints:
- addresses: [10.0.0.2]

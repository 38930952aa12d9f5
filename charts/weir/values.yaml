# Values of the Weir chart. Every value is checked by values.schema.json and templates/validate.yaml.

image:
  repository: weir-dev/weir
  # Defaults to the chart's appVersion.
  tag: ""
  # sha256:... Takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

crds:
  # Upgrade the CRDs during `helm upgrade`, with a hook Job. Set to false if you
  # apply them yourself. Uninstalling never deletes them.
  upgrade: true

# One replica leads. If it fails, another takes over within seconds.
replicas: 2

# The namespaces that Weir works in. They must exist. Defaults to all. If set, the
# controller gets Roles in these namespaces and reads only a few cluster-wide kinds (see
# docs/reference/security.md). Installing still needs permission to create CRDs, policies and roles.
watchNamespaces: []

# Lets Rollouts release StatefulSets (see docs/workloads/statefulsets.md). auto follows
# cassandra.enabled, because both need permission to change StatefulSets and delete pods.
# Delete such Rollouts before you turn this off.
statefulSets:
  enabled: auto

# Set to false to remove the controller's permissions to manage StatefulSets and delete
# pods, unless statefulSets.enabled is true. CassandraRollouts then stop working, so delete
# them first.
cassandra:
  enabled: true
  # Adds a ServiceAccount with which a Weir in another cluster can restart Cassandra nodes
  # in this one (see docs/cassandra/regions.md).
  remoteAccess: false
  # The namespaces in which that ServiceAccount has rights. Required with remoteAccess.
  remoteNamespaces: []
  # Lets it connect to pods there, for a RemoteCluster with podAccess: PortForward.
  remotePortForward: false

# Adds a ServiceAccount with which a Weir in another cluster can wait for the releases in
# this one (see docs/gates/order.md).
remoteReader:
  # The namespaces whose Rollouts and CassandraRollouts it may read. They must exist.
  namespaces: []

# Set to true to allow smoke tests (see docs/gates/smoke-tests.md). The controller can then
# create Jobs, and so run pods as any ServiceAccount in its namespaces.
jobGates:
  enabled: false

# Keeps ConfigMaps with the version that they belong to (see docs/workloads/configmaps.md).
# For that, the controller can read all ConfigMaps in its namespaces, create and delete its
# own copies, and find out whether a Secret exists. Without MutatingAdmissionPolicy, it only
# reports what the stable version has lost.
versionedConfigMaps:
  enabled: true

# The default of spec.readyWhen of Rollouts. With Started, a Rollout is ready during a
# release. With Promoted, Helm, Argo CD and Flux wait for the promotion (see
# docs/start/gitops.md).
readyWhen: Started

# The age at which an Approval is deleted, unless its release is current or in the history
# (see docs/reference/limits.md). Empty means 2160h, which is 90 days. 0s keeps all Approvals.
approvalRetention: ""

# One of debug, info, warn or error.
logLevel: info
# Extra flags for `weir controller`.
extraArgs: []
# Additions to the controller's pods. MetricSources can use the files that are mounted in
# /var/run/weir/credentials (see docs/analysis/connecting.md).
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []

# An HTTP proxy for the requests of the controller and the server that leave the cluster.
proxy:
  # For example http://proxy.example.com:3128
  url: ""
  # Domains, IP addresses and CIDR ranges to reach directly. Services and the API server need
  # no entry.
  noProxy: []

# A ConfigMap in Weir's namespace with CA certificates to trust besides the public ones.
caBundle:
  configMapName: ""
  key: ca.crt

serviceAccount:
  # Defaults to the name of the Helm release.
  name: ""
  annotations: {}

# The user name by which the admission policies recognize Weir. Defaults to the
# ServiceAccount above. Set it only if the controller runs elsewhere.
controllerUsername: ""

mutatingAdmissionPolicy:
  # auto detects whether the cluster has MutatingAdmissionPolicy (stable from Kubernetes
  # 1.36). Set true or false if you render the chart without cluster access, as `helm
  # template` does. With false, Deployments stay paused between releases (see
  # docs/operate/older-clusters.md).
  enabled: auto

# The default MetricSource, used by analysis templates that do not name one.
metricSource:
  create: false
  name: default
  # For example http://prometheus.monitoring:9090
  url: ""
  # A Secret with credentials, such as {name: metrics} (see docs/analysis/connecting.md).
  httpConfigSecretRef: {}
  # Label matchers for a server that several clusters share, such as 'cluster="eu-1"'.
  matchers: ""
  # How long samples take to arrive in the server, such as 90s.
  delay: ""
  # Your gateway's request metrics, for signals and the measured share. Meshes and Ingresses
  # need none. See docs/analysis/metric-sources.md for Traefik and Envoy Gateway.
  requestsByService: {}
  # The series labels that hold the pod and the namespace, if they are not pod and namespace.
  podLabel: ""
  namespaceLabel: ""
  # A label selector for the namespaces that may use the source. Empty allows all.
  namespaceSelector: {}
  # Confines every query to the Rollout's namespace (see docs/analysis/metric-sources.md).
  namespaceIsolation:
    enabled: false
    # Further labels that assign a series to a namespace. If not set, they are those of
    # ingress-nginx, Istio and Linkerd.
    # additionalLabels: [exported_namespace]
    # ClusterAnalysisTemplates that may read other namespaces.
    exemptClusterTemplates: []

analysisTemplates:
  # The ClusterAnalysisTemplate cassandra (see docs/cassandra/metrics.md).
  cassandra:
    create: false
  # A ClusterAnalysisTemplate for workloads in Istio or Linkerd, or behind an Ingress or the
  # gateway in metricSource.requestsByService. It judges errors and latency by the metrics of
  # the callers' proxies (see docs/traffic/meshes.md).
  goldenSignals:
    create: false
    name: golden-signals
    # A fixed limit for failed requests, such as 1%. By default, the new version is compared
    # with the stable one.
    maxErrorRatio: ""
    # How many more slow requests the new version may have than stable, such as 25%. By
    # default, the sensitivity of the Rollout's analysis decides.
    latencyTolerance: ""
    # Required (the default) or Advisory. Advisory shows latency but never delays or fails a
    # release. Use it if Prometheus drops the mesh's histogram buckets; otherwise every
    # release is blocked.
    latencyRole: ""
    # Required (the default), Advisory or Off. The metric neighbors rolls back a version that
    # harms the services that it calls (see docs/analysis/neighbors.md). Advisory only reports that.
    # The metric does nothing for pods without a sidecar of Istio or Linkerd.
    neighborsRole: ""
    # The MetricSource that has the mesh's series, if it is not the default one.
    metricSourceName: ""

# Mesh control planes that Weir asks to confirm weights (see docs/traffic/meshes.md). If unset,
# weights are not confirmed, and the canary's Service stays after a release.
linkerd:
  # For HTTPRoutes and GRPCRoutes. Weir connects only if Linkerd serves one of its routes.
  policy: linkerd-policy.linkerd.svc:8090
  # For ServiceProfiles. For example linkerd-dst.linkerd.svc:8086
  destination: ""
istio:
  # For example istiod.istio-system.svc:15012. Port 15012 uses TLS, with the CA in the
  # ConfigMap istio-ca-root-cert and a ServiceAccount token. Other ports, such as 15010,
  # use plain text. If Istio has revisions, see docs/traffic/meshes.md.
  istiod: ""

# Enables releases through Ingresses (see docs/traffic/ingress.md). Maps each IngressClass to the address
# at which its controller serves requests inside the cluster, or to a list of addresses:
#   nginx: http://ingress-nginx-controller.ingress-nginx.svc
# While this is empty and alb is false, Weir has no rights on Ingresses.
ingress: {}

# Enables releases through Ingresses of the AWS Load Balancer Controller (see docs/traffic/ingress.md).
# Weir may then change their actions annotations. It needs no AWS credentials.
alb: false

# The server reports releases in a chat (see docs/operate/notifications.md), and asks other systems for
# approvals (see docs/gates/webhooks.md). The controller works without it.
server:
  enabled: false
  # The name of this cluster in messages, such as prod-eu. Required.
  clusterName: ""
  # The only Secrets that the server may read, besides that of the chart's Channel. If not
  # set, it may read all in Weir's namespace, including the kubeconfigs of remote clusters.
  # secretNames: [slack-team-pay]
  # Overrides proxy.url for the server.
  proxy: ""
  # Additions to the server's pod.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  extraContainers: []
  # Egress rules for the server. The chart adds the proxy's port. For chats or other systems
  # inside the cluster, add the ports of their pods.
  egress:
    # DNS. OpenShift uses 5353.
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
        - {protocol: UDP, port: 5353}
        - {protocol: TCP, port: 5353}
    # The usual DNS pods, on any port.
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
    # HTTPS and the API server. minikube uses 8443, and MicroK8s 16443.
    - ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 6443}
        - {protocol: TCP, port: 8443}
        - {protocol: TCP, port: 16443}
  # A read-only web page of releases. It has no login (see docs/operate/dashboard.md).
  page:
    enabled: false
    # Host names for the page, such as that of an Ingress. The names of its Service always
    # work.
    hosts: []
    # NetworkPolicy peers that may reach the page. By default, nobody can.
    from: []
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 256Mi}

# The default Channel, used by Rollouts that do not name one.
channel:
  create: false
  name: releases
  # The Channel's spec.slack. The Secret must be in Weir's namespace, with the URL of an
  # incoming webhook in the key url.
  slack:
    secretRef: {name: slack}
  # Defaults to all events except Advanced.
  events: []

userRoles:
  # Add Weir's kinds to the built-in roles view, edit and admin.
  aggregate: true
  # The groups that may read RolloutClasses and Freezes. [] creates no binding, but null means
  # the default. On GKE, system:authenticated includes every Google account, so name your own groups.
  policyViewerGroups: ["system:authenticated"]

podDisruptionBudget:
  enabled: true

networkPolicy:
  enabled: true
  # NetworkPolicy peers that may read the metrics. By default, the whole cluster can.
  metricsFrom: []
  # TCP ports of your MetricSources that egress does not list, such as 80 for an HTTP
  # endpoint. Datadog needs none.
  metricSourcePorts: []
  # Egress rules for the controller. Name both the port of the pod and, for EKS,
  # that of its Service. The chart adds the ports of metricSource.url, proxy.url,
  # linkerd.policy, linkerd.destination and istio.istiod, and those that the proxies of
  # Linkerd and Istio need. Set [{}] to allow all egress.
  egress:
    # DNS. OpenShift uses 5353.
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
        - {protocol: UDP, port: 5353}
        - {protocol: TCP, port: 5353}
    # The usual DNS pods, on any port.
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
    # HTTPS and the API server. minikube uses 8443, and MicroK8s 16443.
    - ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 6443}
        - {protocol: TCP, port: 8443}
        - {protocol: TCP, port: 16443}
    # Prometheus, and the gateway of Mimir.
    - ports:
        - {protocol: TCP, port: 9090}
        - {protocol: TCP, port: 8080}
    # Cassandra (spec.cql.port).
    - ports:
        - {protocol: TCP, port: 9042}

metrics:
  # Applies to the metrics Services of the controller and the server.
  service:
    annotations: {}
  # serviceMonitor and prometheusRule need the Prometheus Operator (see docs/operate/alerts.md).
  # Set the labels that your Prometheus selects, such as release: kube-prometheus-stack.
  serviceMonitor:
    enabled: false
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap with a dashboard. Grafana's sidecar finds it by these labels.
  grafanaDashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}
    annotations: {}

resources:
  requests: {cpu: 50m, memory: 96Mi}
  limits: {memory: 512Mi}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
terminationGracePeriodSeconds: 30

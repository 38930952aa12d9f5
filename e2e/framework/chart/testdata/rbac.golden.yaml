---
kind: ClusterRole
labels: {}
name: weir
rules:
- apiGroups:
  - weir.dev
  resources:
  - clusteranalysistemplates
  - metricsources
  - rolloutclasses
  - freezes
  verbs:
  - list
  - watch
- apiGroups:
  - weir.dev
  resources:
  - clusteranalysistemplates/status
  - metricsources/status
  - rolloutclasses/status
  verbs:
  - update
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
- apiGroups:
  - weir.dev
  resources:
  - remoteclusters
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - weir.dev
  resources:
  - remoteclusters/status
  verbs:
  - update
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - gateways
  - gatewayclasses
  verbs:
  - get
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - list
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - weir.dev
  resources:
  - analysistemplates
  - approvals
  verbs:
  - list
  - watch
- apiGroups:
  - weir.dev
  resources:
  - approvals
  verbs:
  - delete
- apiGroups:
  - weir.dev
  resources:
  - rollouts/status
  - cassandrarollouts/status
  - analysistemplates/status
  - approvals/status
  verbs:
  - update
- apiGroups:
  - weir.dev
  resources:
  - rollouts/finalizers
  verbs:
  - update
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - get
  - list
  - watch
  - patch
  - update
- apiGroups:
  - apps
  resources:
  - replicasets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - events
  verbs:
  - list
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - apps
  resources:
  - statefulsets/status
  verbs:
  - patch
- apiGroups:
  - apps
  resources:
  - controllerrevisions
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - patch
  - delete
- apiGroups:
  - apps
  resources:
  - controllerrevisions
  verbs:
  - list
  - create
  - delete
- apiGroups:
  - control.k8ssandra.io
  resources:
  - cassandratasks
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - delete
- apiGroups:
  - weir.dev
  resources:
  - configindexes
  verbs:
  - get
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - list
  - watch
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets/status
  verbs:
  - patch
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - resourcequotas
  verbs:
  - list
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - list
- apiGroups:
  - keda.sh
  resources:
  - scaledobjects
  verbs:
  - list
- apiGroups:
  - autoscaling.k8s.io
  resources:
  - verticalpodautoscalers
  verbs:
  - list
- apiGroups:
  - elbv2.k8s.aws
  resources:
  - targetgroupbindings
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - services
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - discovery.k8s.io
  resources:
  - endpointslices
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - httproutes
  - grpcroutes
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - linkerd.io
  resources:
  - serviceprofiles
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - networking.istio.io
  resources:
  - virtualservices
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - backendtlspolicies
  - backendlbpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.networking.x-k8s.io
  resources:
  - xbackendtrafficpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.envoyproxy.io
  resources:
  - securitypolicies
  - backendtrafficpolicies
  - clienttrafficpolicies
  - envoyextensionpolicies
  - envoypatchpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.kgateway.dev
  resources:
  - trafficpolicies
  - backendconfigpolicies
  - httplistenerpolicies
  - listenerpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.nginx.org
  resources:
  - upstreamsettingspolicies
  - clientsettingspolicies
  - proxysettingspolicies
  - observabilitypolicies
  - ratelimitpolicies
  - snippetspolicies
  - wafpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - networking.gke.io
  resources:
  - healthcheckpolicies
  - gcpbackendpolicies
  - gcpgatewaypolicies
  - gcpsessionaffinitypolicies
  - gcptrafficdistributionpolicies
  - gcpauthzpolicies
  - gcpclienttlspolicies
  - gcpservertlspolicies
  - gcproutingextensions
  - gcptrafficextensions
  - gcpedgeextensions
  - lbpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - agentgateway.dev
  resources:
  - agentgatewaypolicies
  verbs:
  - list
  - watch
- apiGroups:
  - apisix.apache.org
  resources:
  - backendtrafficpolicies
  - httproutepolicies
  - l4routepolicies
  verbs:
  - list
  - watch
- apiGroups:
  - kuadrant.io
  resources:
  - authpolicies
  - ratelimitpolicies
  - tokenratelimitpolicies
  - dnspolicies
  - tlspolicies
  verbs:
  - list
  - watch
- apiGroups:
  - extensions.kuadrant.io
  resources:
  - oidcpolicies
  - planpolicies
  - telemetrypolicies
  verbs:
  - list
  - watch
- apiGroups:
  - gateway.k8s.aws
  resources:
  - targetgroupconfigurations
  verbs:
  - list
  - watch
- apiGroups:
  - application-networking.k8s.aws
  resources:
  - targetgrouppolicies
  - iamauthpolicies
  - accesslogpolicies
  - vpcassociationpolicies
  verbs:
  - list
  - watch
- apiGroups:
  - alb.networking.azure.io
  resources:
  - healthcheckpolicy
  - backendtlspolicies
  - backendloadbalancingpolicy
  - frontendtlspolicies
  - routepolicies
  - webapplicationfirewallpolicy
  verbs:
  - list
  - watch
- apiGroups:
  - networking.istio.io
  resources:
  - destinationrules
  - envoyfilters
  verbs:
  - list
  - watch
- apiGroups:
  - security.istio.io
  resources:
  - authorizationpolicies
  - requestauthentications
  verbs:
  - list
  - watch
- apiGroups:
  - extensions.istio.io
  resources:
  - wasmplugins
  - trafficextensions
  verbs:
  - list
  - watch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
---
kind: ClusterRole
labels:
  rbac.authorization.k8s.io/aggregate-to-view: "true"
name: weir-view
rules:
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  - analysistemplates
  - clusteranalysistemplates
  - metricsources
  - remoteclusters
  - approvals
  - rolloutclasses
  - freezes
  - configindexes
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - weir
  resources:
  - leases
  verbs:
  - get
  - list
---
kind: ClusterRole
labels:
  rbac.authorization.k8s.io/aggregate-to-edit: "true"
name: weir-edit
rules:
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  - analysistemplates
  verbs:
  - create
  - patch
  - update
  - delete
  - deletecollection
- apiGroups:
  - weir.dev
  resources:
  - approvals
  verbs:
  - create
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  verbs:
  - promote
  - abort
  - retry
---
kind: ClusterRole
labels:
  rbac.authorization.k8s.io/aggregate-to-admin: "true"
name: weir-admin
rules:
- apiGroups:
  - weir.dev
  resources:
  - approvals
  verbs:
  - delete
  - deletecollection
---
kind: ClusterRole
labels: {}
name: weir-approver
rules:
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  - analysistemplates
  - clusteranalysistemplates
  - metricsources
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - weir.dev
  resources:
  - approvals
  verbs:
  - get
  - list
  - watch
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - weir
  resources:
  - leases
  verbs:
  - get
  - list
---
kind: ClusterRole
labels: {}
name: weir-expediter
rules:
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  - analysistemplates
  - clusteranalysistemplates
  - metricsources
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - weir.dev
  resources:
  - approvals
  verbs:
  - get
  - list
  - watch
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - weir
  resources:
  - leases
  verbs:
  - get
  - list
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  verbs:
  - expedite
---
kind: ClusterRole
labels: {}
name: weir-release-manager
rules:
- apiGroups:
  - weir.dev
  resources:
  - freezes
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - update
  - delete
- apiGroups:
  - weir.dev
  resources:
  - rollouts
  - cassandrarollouts
  verbs:
  - get
  - list
  - watch
---
kind: ClusterRole
labels: {}
name: weir-policy-viewer
rules:
- apiGroups:
  - weir.dev
  resources:
  - rolloutclasses
  - freezes
  verbs:
  - get
  - list
  - watch
---
kind: Role
labels: {}
name: weir
namespace: weir-system
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - create
  - update
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get

{{/*
Not empty if Cassandra support is enabled. Values from an older chart lack the key.
*/}}
{{- define "weir.cassandra" -}}
{{- if ne (toString (get (get .Values "cassandra" | default dict) "enabled")) "false" }}true{{ end }}
{{- end -}}

{{/*
Not empty if gates may run Jobs.
*/}}
{{- define "weir.jobGates" -}}
{{- if eq (toString (get (get .Values "jobGates" | default dict) "enabled")) "true" }}true{{ end }}
{{- end -}}

{{/*
The controller's RBAC rules in watched namespaces. They allow no reading of Secrets, no access to
RBAC or admission configuration, and no direct creation of pods.
*/}}
{{- define "weir.workRules" -}}
# Weir's own kinds. The controller patches a Rollout only to change its finalizer.
- apiGroups: [weir.dev]
  resources: [rollouts{{ if include "weir.cassandra" . }}, cassandrarollouts{{ end }}]
  verbs: [get, list, watch, patch]
- apiGroups: [weir.dev]
  resources: [analysistemplates, approvals]
  verbs: [list, watch]
# The controller deletes Approvals after their retention period.
- apiGroups: [weir.dev]
  resources: [approvals]
  verbs: [delete]
- apiGroups: [weir.dev]
  resources: [rollouts/status{{ if include "weir.cassandra" . }}, cassandrarollouts/status{{ end }}, analysistemplates/status, approvals/status]
  verbs: [update]
# OwnerReferencesPermissionEnforcement requires this for setting blockOwnerDeletion.
- apiGroups: [weir.dev]
  resources: [rollouts/finalizers]
  verbs: [update]
# The controller holds the Deployment, creates the canary ReplicaSet and hands it over.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, patch, update]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# A requested restart replaces stable pods.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# The kubelet reports failed probes and mounts only in events.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
{{- if include "weir.holdsStatefulSets" . }}
{{ include "weir.statefulSetRules" . }}
{{- end }}
{{- if include "weir.statefulSets" . }}
# A Rollout compares the templates of all revisions of its StatefulSet. It keeps a copy of the stable
# one, which Kubernetes may prune before a rollback needs it.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [list, create, delete]
{{- end }}
{{- if include "weir.cassandra" . }}
{{ include "weir.cassandraRules" . }}
{{- end }}
{{- if include "weir.jobGates" . }}
# Smoke tests run as Jobs, created from CronJobs that opt in.
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, patch, delete]
# The end of a test's log is saved before its pods are deleted.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
{{- end }}
{{- if include "weir.readsConfig" . }}
# Each version keeps its ConfigMaps. The policy weir-config-copies limits the writes to Weir's copies.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch{{ if include "weir.versionedConfigMaps" . }}, create, delete{{ end }}]
- apiGroups: [weir.dev]
  resources: [configindexes]
  verbs: [get, create, patch, delete]
# A dry run shows whether a Secret still exists. The policy weir-config-secrets refuses anything else.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
{{- end }}
# The controller keeps the extra pods of a release out of a budget's count.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list, watch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets/status]
  verbs: [patch]
# The controller reads these to report obstacles and risks to a release.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list]
- apiGroups: [keda.sh]
  resources: [scaledobjects]
  verbs: [list]
- apiGroups: [autoscaling.k8s.io]
  resources: [verticalpodautoscalers]
  verbs: [list]
- apiGroups: [elbv2.k8s.aws]
  resources: [targetgroupbindings]
  verbs: [list]
# The controller pins Services, creates canary Services and splits routes.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes, grpcroutes]
  verbs: [get, list, watch, patch]
- apiGroups: [linkerd.io]
  resources: [serviceprofiles]
  verbs: [get, list, watch, patch]
- apiGroups: [networking.istio.io]
  resources: [virtualservices]
  verbs: [get, list, watch, patch]
{{- if .Values.alb }}
# The policy weir-alb limits these writes to the actions annotations and Weir's own marks.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [get, list, watch, patch]
{{- end }}
{{- if .Values.ingress }}
# The policy weir-ingress limits these writes to Weir's own canary Ingresses.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list, watch, create, patch, delete]
{{- end }}
# The controller checks that its copies of Services and rules lose no policy, such as a login.
- apiGroups: [gateway.networking.k8s.io]
  resources: [backendtlspolicies, backendlbpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.networking.x-k8s.io]
  resources: [xbackendtrafficpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.envoyproxy.io]
  resources: [securitypolicies, backendtrafficpolicies, clienttrafficpolicies, envoyextensionpolicies, envoypatchpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.kgateway.dev]
  resources: [trafficpolicies, backendconfigpolicies, httplistenerpolicies, listenerpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.nginx.org]
  resources: [upstreamsettingspolicies, clientsettingspolicies, proxysettingspolicies, observabilitypolicies,
    ratelimitpolicies, snippetspolicies, wafpolicies]
  verbs: [list, watch]
- apiGroups: [networking.gke.io]
  resources: [healthcheckpolicies, gcpbackendpolicies, gcpgatewaypolicies, gcpsessionaffinitypolicies,
    gcptrafficdistributionpolicies, gcpauthzpolicies, gcpclienttlspolicies, gcpservertlspolicies,
    gcproutingextensions, gcptrafficextensions, gcpedgeextensions, lbpolicies]
  verbs: [list, watch]
- apiGroups: [agentgateway.dev]
  resources: [agentgatewaypolicies]
  verbs: [list, watch]
- apiGroups: [apisix.apache.org]
  resources: [backendtrafficpolicies, httproutepolicies, l4routepolicies]
  verbs: [list, watch]
- apiGroups: [kuadrant.io]
  resources: [authpolicies, ratelimitpolicies, tokenratelimitpolicies, dnspolicies, tlspolicies]
  verbs: [list, watch]
- apiGroups: [extensions.kuadrant.io]
  resources: [oidcpolicies, planpolicies, telemetrypolicies]
  verbs: [list, watch]
- apiGroups: [gateway.k8s.aws]
  resources: [targetgroupconfigurations]
  verbs: [list, watch]
- apiGroups: [application-networking.k8s.aws]
  resources: [targetgrouppolicies, iamauthpolicies, accesslogpolicies, vpcassociationpolicies]
  verbs: [list, watch]
- apiGroups: [alb.networking.azure.io]
  resources: [healthcheckpolicy, backendtlspolicies, backendloadbalancingpolicy, frontendtlspolicies, routepolicies,
    webapplicationfirewallpolicy]
  verbs: [list, watch]
- apiGroups: [networking.istio.io]
  resources: [destinationrules, envoyfilters]
  verbs: [list, watch]
# The canary and preview Services must not bypass the policies of a waypoint.
- apiGroups: [security.istio.io]
  resources: [authorizationpolicies, requestauthentications]
  verbs: [list, watch]
- apiGroups: [extensions.istio.io]
  resources: [wasmplugins, trafficextensions]
  verbs: [list, watch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}

{{/*
The controller's cluster-wide RBAC rules, which apply even with watchNamespaces.
*/}}
{{- define "weir.clusterRules" -}}
# Cluster-scoped configuration that all namespaces share.
- apiGroups: [weir.dev]
  resources: [clusteranalysistemplates, metricsources, rolloutclasses, freezes]
  verbs: [list, watch]
- apiGroups: [weir.dev]
  resources: [clusteranalysistemplates/status, metricsources/status, rolloutclasses/status]
  verbs: [update]
{{- if include "weir.cassandra" . }}
# The controller checks for drained nodes, where a restarted Cassandra pod might not come back.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
{{- end }}
# Clusters in other regions.
- apiGroups: [weir.dev]
  resources: [remoteclusters]
  verbs: [get, list, watch]
- apiGroups: [weir.dev]
  resources: [remoteclusters/status]
  verbs: [update]
{{- if .Values.alb }}
# An IngressClass shows whether the AWS controller serves an Ingress.
- apiGroups: [networking.k8s.io]
  resources: [ingressclasses]
  verbs: [list, watch]
{{- end }}
# A namespace's labels select its class and its Freezes, and the MetricSources and RemoteClusters
# that it may use.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
# Weir does not wait for a deleted Gateway to confirm a weight. Routes may name Gateways in any
# namespace. If several controllers report on a Gateway, its class identifies the right one.
- apiGroups: [gateway.networking.k8s.io]
  resources: [gateways, gatewayclasses]
  verbs: [get]
# A label on a CRD marks a kind of policy.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  verbs: [list]
{{- end -}}

{{/*
The RBAC rules that let a user inspect a release and create an Approval. The policy weir-approvals
also requires the verb of the Approval's action.
*/}}
{{- define "weir.approverRules" -}}
- apiGroups: [weir.dev]
  resources: [rollouts, cassandrarollouts, analysistemplates, clusteranalysistemplates, metricsources]
  verbs: [get, list, watch]
- apiGroups: [weir.dev]
  resources: [approvals]
  verbs: [get, list, watch, create]
# kubectl weir reads the Lease to check that the controller is running.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [weir]
  verbs: [get, list]
{{- end -}}

{{/*
Not empty where Weir restarts nodes of Cassandra. Values of an older chart say nothing about it.
*/}}
{{- define "weir.cassandra" -}}
{{- if ne (toString (get (get .Values "cassandra" | default dict) "enabled")) "false" }}true{{ end }}
{{- end -}}

{{/*
Not empty where gates of Rollouts may run Jobs.
*/}}
{{- define "weir.jobGates" -}}
{{- if eq (toString (get (get .Values "jobGates" | default dict) "enabled")) "true" }}true{{ end }}
{{- end -}}

{{/*
What the controller may do in the namespaces that it works in. It makes no pods but
those of smoke tests, reads no Secrets, and touches no RBAC and no admission configuration.
*/}}
{{- define "weir.workRules" -}}
# Its own kinds. Specs belong to users: of a Rollout it writes only the
# finalizer.
- apiGroups: [weir.dev]
  resources: [rollouts{{ if include "weir.cassandra" . }}, cassandrarollouts{{ end }}]
  verbs: [get, list, watch, patch]
- apiGroups: [weir.dev]
  resources: [analysistemplates, approvals]
  verbs: [list, watch]
- apiGroups: [weir.dev]
  resources: [rollouts/status{{ if include "weir.cassandra" . }}, cassandrarollouts/status{{ end }}, analysistemplates/status, approvals/status]
  verbs: [update]
# Where owner references are checked, whoever makes an object that blocks the
# deletion of its owner needs this on the owner.
- apiGroups: [weir.dev]
  resources: [rollouts/finalizers]
  verbs: [update]
# The workload: held, released and handed over; the canary's ReplicaSet.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, patch, update]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# A requested restart replaces stable pods, within their disruption budgets.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# The kubelet reports failed probes and mounts only in events.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
{{- if include "weir.cassandra" . }}
{{ include "weir.cassandraRules" . }}
{{- end }}
{{- if include "weir.jobGates" . }}
# Smoke tests: Jobs from the templates of CronJobs whose owners allow it.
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
# What stands in a release's way, or makes it risky: said, never changed.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list]
- apiGroups: [autoscaling.k8s.io]
  resources: [verticalpodautoscalers]
  verbs: [list]
- apiGroups: [elbv2.k8s.aws]
  resources: [targetgroupbindings]
  verbs: [list]
# Its traffic: Services narrowed to stable, the canary's Service, the routes.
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
{{- if .Values.ingress }}
# The policy weir-ingress limits these writes to Weir's own canary Ingresses.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list, watch, create, patch, delete]
{{- end }}
# Without these the canary's Service would be spoken to in plain text where the
# user's is spoken to in TLS, or without the user's limits.
- apiGroups: [gateway.networking.k8s.io]
  resources: [backendtlspolicies]
  verbs: [list]
- apiGroups: [networking.gke.io]
  resources: [healthcheckpolicies, gcpbackendpolicies]
  verbs: [list]
- apiGroups: [gateway.k8s.aws]
  resources: [targetgroupconfigurations]
  verbs: [list]
- apiGroups: [networking.istio.io]
  resources: [destinationrules]
  verbs: [list]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}

{{/*
What it reads of the whole cluster, whatever namespaces it works in.
*/}}
{{- define "weir.clusterRules" -}}
# What administrators give to all namespaces.
- apiGroups: [weir.dev]
  resources: [clusteranalysistemplates, metricsources]
  verbs: [list, watch]
- apiGroups: [weir.dev]
  resources: [clusteranalysistemplates/status, metricsources/status]
  verbs: [update]
{{- if include "weir.cassandra" . }}
# A machine that somebody drains: a node of Cassandra that restarted there might not come back.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
# Other regions.
- apiGroups: [weir.dev]
  resources: [remoteclusters]
  verbs: [get, list, watch]
- apiGroups: [weir.dev]
  resources: [remoteclusters/status]
  verbs: [update]
{{- end }}
# The labels that decide which namespaces may use a MetricSource or a RemoteCluster.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
# A Gateway that is gone never takes a canary's traffic away: Weir need not wait
# for it. Routes may name Gateways of any namespace. Where several controllers
# answer for one, its class says whose it is.
- apiGroups: [gateway.networking.k8s.io]
  resources: [gateways, gatewayclasses]
  verbs: [get]
{{- end -}}

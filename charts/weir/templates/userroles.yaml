# What people may do with Weir's kinds.
#
# No role here lets anybody answer a gate: who may is decided gate by gate, by
# the verb approve on rollouts/<name of the gate>, in the namespace of the
# Rollout.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-view
  labels:
    {{- include "weir.labels" . | nindent 4 }}
    {{- if .Values.userRoles.aggregate }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    {{- end }}
rules:
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts, analysistemplates, clusteranalysistemplates, metricsources, remoteclusters, approvals]
    verbs: [get, list, watch]
  # kubectl weir tells from the controller's Lease whether it is running.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [weir]
    verbs: [get, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-edit
  labels:
    {{- include "weir.labels" . | nindent 4 }}
    {{- if .Values.userRoles.aggregate }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    {{- end }}
rules:
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts, analysistemplates]
    verbs: [create, patch, update, delete, deletecollection]
  # Commands about a whole release are Approvals, too. Whoever may change the
  # workload may give them.
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [create]
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts]
    verbs: [promote, abort, retry]
---
# Approvals are the log of who decided what: only admins clear it away.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-admin
  labels:
    {{- include "weir.labels" . | nindent 4 }}
    {{- if .Values.userRoles.aggregate }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [delete, deletecollection]
---
# For teams that approve and do no more. Bind it together with a Role that names
# their gates:
#   rules: [{apiGroups: [weir.dev], resources: [rollouts/sre-leads], verbs: [approve]}]
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-approver
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts, analysistemplates, clusteranalysistemplates, metricsources]
    verbs: [get, list, watch]
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [get, list, watch, create]
  # kubectl weir tells from the controller's Lease whether it is running.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [weir]
    verbs: [get, list]

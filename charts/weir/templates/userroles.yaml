# User-facing roles for Weir's kinds.
#
# None of these roles allows answering a gate. Grant that per gate, with the verb approve on
# rollouts/<gate> in the Rollout's namespace.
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
    resources: [rollouts, cassandrarollouts, analysistemplates, clusteranalysistemplates, metricsources, remoteclusters, approvals, rolloutclasses, freezes, configindexes]
    verbs: [get, list, watch]
  # kubectl weir reads the Lease to check that the controller is running.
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
  # Promote, abort and retry also create Approvals. Users who may edit the workload may use them.
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [create]
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts]
    verbs: [promote, abort, retry]
---
# Approvals are an audit log, so only admins may delete them.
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
# For teams that only approve. Bind it together with a Role that names their gates:
#   rules: [{apiGroups: [weir.dev], resources: [rollouts/sre-leads], verbs: [approve]}]
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-approver
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  {{- include "weir.approverRules" . | nindent 2 }}
---
# For incident responders, who may release despite Freezes, windows and the limit of a class.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-expediter
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  {{- include "weir.approverRules" . | nindent 2 }}
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts]
    verbs: [expedite]
---
# For those who begin and end Freezes. Freezes are cluster-scoped, so it needs a ClusterRoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-release-manager
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  - apiGroups: [weir.dev]
    resources: [freezes]
    verbs: [get, list, watch, create, patch, update, delete]
  # kubectl weir shows what waits.
  - apiGroups: [weir.dev]
    resources: [rollouts, cassandrarollouts]
    verbs: [get, list, watch]
---
# Classes and Freezes explain why a release waits. They have their own role, because a team's
# RoleBinding cannot grant access to cluster-scoped objects.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "weir.fullname" . }}-policy-viewer
  labels: {{- include "weir.labels" . | nindent 4 }}
rules:
  - apiGroups: [weir.dev]
    resources: [rolloutclasses, freezes]
    verbs: [get, list, watch]
{{- /* Values from an older chart lack the key. */}}
{{- $groups := dig "policyViewerGroups" (list "system:authenticated") .Values.userRoles | compact }}
{{- if $groups }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "weir.fullname" . }}-policy-viewer
  labels: {{- include "weir.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "weir.fullname" . }}-policy-viewer
subjects:
  {{- range $groups }}
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: {{ quote . }}
  {{- end }}
{{- end }}

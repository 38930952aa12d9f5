# Five steps, each gated on errors. Before 50 percent, two members of sre-leads must
# approve. They are asked after the analysis has passed. The release stays at 100 percent
# for ten minutes, during which a rollback is instant. A revert to a version of the last
# 24 hours skips the steps.
#
# Presumes a Deployment named pay whose pods count their requests, a Service and an
# HTTPRoute of that name, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: pay
spec:
  workloadRef: {kind: Deployment, name: pay}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: pay}]
  analysis:
    templateRefs: [{kind: ClusterAnalysisTemplate, name: http-errors}]
  expedite: {revertsWithin: 24h}
  steps:
    - weight: 1
    - weight: 5
    - weight: 25
      gates:
        approvals: [{name: sre-leads, minApprovals: 2, timeout: 8h}]
    - weight: 50
    - weight: 100
      gates: {hold: 10m}
---
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata:
  name: http-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total
        maxRatio: "1%"
---
# RBAC decides who may answer the gate: the verb approve on rollouts/<name of the gate>.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pay-sre-leads
rules:
  - apiGroups: [weir.dev]
    resources: [rollouts/sre-leads]
    resourceNames: [pay]
    verbs: [approve]
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [create, get, list]
  - apiGroups: [weir.dev]
    resources: [rollouts]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pay-sre-leads
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pay-sre-leads}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: sre-leads}

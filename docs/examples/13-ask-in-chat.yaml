# Asks for approval as soon as one pod of the new version runs. This is the quickest way to
# try an approval request in a chat.
#
# Presumes a Deployment named hello, with two replicas.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: hello
spec:
  workloadRef: {kind: Deployment, name: hello}
  steps:
    - replicas: 1
      gates:
        approvals: [{name: sre-leads}]
    - replicas: 100%
      gates: {hold: 10s}
---
# Members of sre-leads may approve.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: hello-sre-leads
rules:
  - apiGroups: [weir.dev]
    resources: [rollouts/sre-leads]
    resourceNames: [hello]
    verbs: [approve]
  - apiGroups: [weir.dev]
    resources: [approvals]
    verbs: [create]
  - apiGroups: [weir.dev]
    resources: [rollouts]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: hello-sre-leads
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: hello-sre-leads}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: sre-leads}

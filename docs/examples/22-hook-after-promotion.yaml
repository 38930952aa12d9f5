# A hook that waits for the end of the release, and fails after a rollback. Hooks with a higher
# weight or wave therefore run only after a promotion. It works with any readyWhen.
# With Argo CD, shorten the timeout as docs/start/gitops.md says, so that new commits get through.
# Do not use it with Flux, which applies no commit until a hook has ended.
#
# Presumes a Deployment named web, applied by Helm or Argo CD.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: web
spec:
  workloadRef: {kind: Deployment, name: web}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: web-await-release
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-weight: "-1"
    argocd.argoproj.io/hook: PostSync
    argocd.argoproj.io/sync-wave: "-1"
spec:
  backoffLimit: 0
  template:
    spec:
      serviceAccountName: web-await-release
      restartPolicy: Never
      containers:
        - name: wait
          image: weir-dev/weir:v0.1.0   # the image of your controller
          args: [status, web, --wait, --timeout=2h, "--namespace=$(NAMESPACE)"]
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: web-await-release
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: web-await-release
rules:
  - {apiGroups: [weir.dev], resources: [rollouts], resourceNames: [web], verbs: [get]}
  # The hook needs this rule to tell the newest release from the previous one.
  - {apiGroups: [apps], resources: [deployments], resourceNames: [web], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: web-await-release
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: web-await-release}
subjects: [{kind: ServiceAccount, name: web-await-release}]

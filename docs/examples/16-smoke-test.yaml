# A smoke test runs before any user reaches the new version. One pod starts without
# traffic, and a Job tests it through the preview Service. A failed test rolls the release
# back.
#
# Presumes a Deployment named orders, a Service and an HTTPRoute of that name, and a Weir whose
# chart has jobGates.enabled: true.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: orders
spec:
  workloadRef: {kind: Deployment, name: orders}
  traffic:
    routeRefs: [{kind: HTTPRoute, name: orders}]
    previewServiceName: orders-preview
  steps:
    - name: test
      replicas: 1
      gates:
        jobs: [{name: smoke, cronJobRef: {name: orders-smoke}, timeout: 5m}]
    - weight: 25
      gates: {hold: 10m}
---
# The test. It is suspended, so its schedule never runs it. The label lets steps run it.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: orders-smoke
  labels: {weir.dev/gate: "true"}
spec:
  suspend: true
  schedule: "0 0 1 1 *"
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          # With both security contexts, the pod may also run in a restricted namespace.
          securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: test
              securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
              image: curlimages/curl:8.17.0
              command: [curl, --fail, --silent, --show-error, "http://$(PREVIEW)/healthz"]
              env:
                - name: PREVIEW
                  valueFrom: {fieldRef: {fieldPath: "metadata.annotations['weir.dev/preview']"}}

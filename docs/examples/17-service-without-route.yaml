# Blue/green with nothing but a Service. The new version starts at full size and gets no
# traffic, so you can test it at stock-preview. After the approval, the Service switches to it.
# The old pods stay for fifteen minutes: `kubectl weir abort stock` switches back to them.
#
# Presumes a Deployment named stock and a Service of that name. Weir creates stock-preview.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: stock
spec:
  workloadRef: {kind: Deployment, name: stock}
  traffic:
    serviceRefs: [{name: stock}]
    previewServiceName: stock-preview
  steps:
    - name: preview
      replicas: 100%
      gates:
        approvals: [{name: switch}]
    - name: live
      weight: 100
      gates: {hold: 15m}

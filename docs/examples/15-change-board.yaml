# Asks another system before more than one pod has the new version (see docs/gates/webhooks.md).
#
# Presumes a Deployment named pay, and a Secret named change-board in weir-system with the
# URL of the system and the signing key.
apiVersion: weir.dev/v1alpha1
kind: Channel
metadata:
  name: change-board
spec:
  type: Webhook
  webhook: {secretRef: {name: change-board}}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: pay
spec:
  workloadRef: {kind: Deployment, name: pay}
  steps:
    - replicas: 1
      gates:
        approvals: [{name: change-board, channelRef: {name: change-board}, timeout: 4h}]
    - replicas: 100%
      gates: {hold: 10s}

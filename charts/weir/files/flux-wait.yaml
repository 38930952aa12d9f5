# For a Flux Kustomization with wait: true. A Deployment that Weir has paused is ready, because its
# stable version serves. Other Deployments are ready when all pods are updated and available.
spec:
  wait: true
  healthCheckExprs:
    - apiVersion: apps/v1
      kind: Deployment
      failed: >-
        status.?conditions.orValue([]).exists(c, c.type == 'Progressing' && c.?reason.orValue('') == 'ProgressDeadlineExceeded')
      current: >-
        spec.?paused.orValue(false)
        ? metadata.?labels[?'weir.dev/rollout'].orValue('off') != 'off'
        : status.?updatedReplicas.orValue(0) == spec.replicas
          && status.?replicas.orValue(0) == spec.replicas
          && status.?availableReplicas.orValue(0) == spec.replicas

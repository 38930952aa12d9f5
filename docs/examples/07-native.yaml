# Without a route, traffic follows the number of pods. One new pod next to three old ones
# gets 25 percent, the smallest share possible here.
#
# Presumes a Deployment named admin, with three replicas, and a Service of that name.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: admin
spec:
  workloadRef: {kind: Deployment, name: admin}
  steps:
    - replicas: 1
      gates: {hold: 10m}
    - replicas: 100%
      gates: {hold: 10m}

# A change of configuration goes through the steps like a new image, and a rollback brings the
# old content back. A ConfigMap with a checksum in the pod template needs no such list.
#
# Presumes a Deployment named shop whose pods use these ConfigMaps, a Service of that name, and
# a cluster with MutatingAdmissionPolicy.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: shop
spec:
  workloadRef: {kind: Deployment, name: shop}
  versionedConfigMaps:
    - shop
    - shop-env-* # a name that ends in a hash, as Kustomize generates it
  steps:
    - replicas: 1
      gates: {hold: 10m}

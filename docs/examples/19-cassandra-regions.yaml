# A Cassandra ring in three Kubernetes clusters. Weir runs in the first one, and an
# administrator has created the RemoteClusters us and ap (see ../cassandra/regions.md).
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata: {name: shop}
spec:
  datacenters:
    - name: eu-1
      selector: {matchLabels: {app: cassandra}}
    - name: us-1
      clusterRef: {name: us}
      selector: {matchLabels: {app: cassandra}}
    - name: ap-1
      clusterRef: {name: ap}
      selector: {matchLabels: {app: cassandra}}
  steps:
    - {name: first, nodes: 1, gates: {hold: 30m}}
    - {name: all, nodes: 100%, gates: {hold: 10m}}
  # Asked before us-1, and again before ap-1.
  between:
    hold: 2h
    approvals: [{name: next-region}]

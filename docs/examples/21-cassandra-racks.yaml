# A large datacenter restarts rack by rack. Its first node goes alone and is watched for half
# an hour. Each node must be ready for two minutes before the next rack goes down.
#
# Presumes one StatefulSet per rack, with the label datacenter=eu-1 and
# podManagementPolicy: Parallel.
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata:
  name: shop
spec:
  datacenters:
    - name: eu-1
      selector: {matchLabels: {datacenter: eu-1}}
  restartBy: Rack
  pauseAfterNode: 2m
  steps:
    - name: first
      nodes: 1
      gates: {hold: 30m}
    - name: all
      nodes: 100%
      gates: {hold: 10m}

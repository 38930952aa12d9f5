# A Cassandra ring of two datacenters in one cluster. In each datacenter one node restarts
# first and is watched for half an hour, then the others one by one. Users approve the
# second datacenter.
#
# Presumes StatefulSets with the label datacenter=eu-1 or datacenter=us-1.
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata:
  name: shop
spec:
  datacenters: # every release follows this order
    - name: eu-1 # as Cassandra calls it
      selector: {matchLabels: {datacenter: eu-1}}
    - name: us-1
      selector: {matchLabels: {datacenter: us-1}}
  steps: # in each datacenter
    - name: first
      nodes: 1
      gates: {hold: 30m}
    - name: all
      nodes: 100%
      gates: {hold: 10m}
  between: # before the next datacenter
    hold: 1h
    approvals: [{name: next-datacenter}]

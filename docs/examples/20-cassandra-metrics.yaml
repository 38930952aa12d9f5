# Compare the first updated node with the rest of its datacenter, and roll it back if it is
# worse. The chart value analysisTemplates.cassandra.create=true installs the template.
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata: {name: shop}
spec:
  datacenters:
    - name: eu-1
      selector: {matchLabels: {app: cassandra}}
  analysis:
    templateRefs: [{kind: ClusterAnalysisTemplate, name: cassandra}]
  onFailure: Rollback

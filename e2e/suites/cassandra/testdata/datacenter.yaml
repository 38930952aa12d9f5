apiVersion: cassandra.datastax.com/v1beta1
kind: CassandraDatacenter
metadata:
  name: eu-1
  annotations: {cassandra.datastax.com/skip-user-creation: "true"}
spec:
  clusterName: shop
  serverType: cassandra
  serverVersion: 5.0.4
  serverImage: weir.dev/cassandra:5.0.4
  size: 3
  racks: [{name: r1}, {name: r2}, {name: r3}]
  additionalLabels: {app: cassandra, datacenter: eu-1}
  storageConfig:
    cassandraDataVolumeClaimSpec:
      storageClassName: none
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
  # The rest fits the pods to the sandbox, which has no volumes and no other images.
  disableSystemLoggerSidecar: true
  podTemplateSpec:
    spec:
      nodeName: node-1
      initContainers:
        - {name: server-config-init-base, image: none, command: ["true"]}
        - {name: server-config-init, image: none, command: ["true"]}
      containers:
        - name: cassandra
          env:
            - {name: DATA, value: $DATA}
            - {name: DATACENTER, value: eu-1}
            - name: RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['cassandra.datastax.com/rack']"}}
          lifecycle: {preStop: {exec: {command: ["true"]}}}

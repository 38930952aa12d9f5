# The sandbox binds no volumes, so its scheduler places no such pod, and a K8ssandraCluster has no nodeName.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: node-name}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    objectSelector: {matchLabels: {app: cassandra}}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  mutations:
    - patchType: JSONPatch
      jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/spec/nodeName', value: 'node-1'}]"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: node-name}
spec: {policyName: node-name}
---
apiVersion: k8ssandra.io/v1alpha1
kind: K8ssandraCluster
metadata: {name: shop}
spec:
  auth: false
  cassandra:
    serverVersion: 5.0.4
    serverImage: weir.dev/cassandra:5.0.4
    storageConfig:
      cassandraDataVolumeClaimSpec:
        storageClassName: none
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
    datacenters:
      - metadata:
          name: eu-1
          annotations: {cassandra.datastax.com/skip-user-creation: "true"}
          commonLabels: {app: cassandra, datacenter: eu-1}
        size: 3
        racks: [{name: r1}, {name: r2}, {name: r3}]
    # The rest fits the pods to the sandbox, which has no volumes and no other images.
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
      - {name: server-system-logger, image: none, command: [sleep, infinity]}

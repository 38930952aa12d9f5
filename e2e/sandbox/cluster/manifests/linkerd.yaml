# Resources that Linkerd's destination controller needs.
#
# The ServiceProfile CRD has the same fields, types and required fields as Linkerd's v1alpha2
# (Apache-2.0, github.com/linkerd/linkerd2, charts/linkerd-crds). It was written for the sandbox,
# not copied, and omits the descriptions and v1alpha1.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: serviceprofiles.linkerd.io}
spec:
  group: linkerd.io
  scope: Namespaced
  names: {kind: ServiceProfile, plural: serviceprofiles, singular: serviceprofile, shortNames: [sp]}
  versions:
  - name: v1alpha2
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              dstOverrides:
                type: array
                items:
                  type: object
                  properties:
                    authority: {type: string}
                    weight: # as the schema of every resource.Quantity
                      x-kubernetes-int-or-string: true
                      anyOf: [{type: integer}, {type: string}]
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
              opaquePorts:
                type: array
                items: {type: string}
              retryBudget:
                type: object
                required: [minRetriesPerSecond, retryRatio, ttl]
                properties:
                  minRetriesPerSecond: {type: integer, format: int32}
                  retryRatio: {type: number, format: float}
                  ttl: {type: string}
              routes:
                type: array
                items:
                  type: object
                  required: [condition, name]
                  properties:
                    name: {type: string}
                    isRetryable: {type: boolean}
                    timeout: {type: string}
                    condition:
                      type: object
                      properties:
                        method: {type: string}
                        pathRegex: {type: string}
                        all: &conditions
                          type: array
                          items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                        any: *conditions
                        not: *conditions
                    responseClasses:
                      type: array
                      items:
                        type: object
                        required: [condition]
                        properties:
                          isFailure: {type: boolean}
                          condition:
                            type: object
                            properties:
                              all: *conditions
                              any: *conditions
                              not: {type: object, x-kubernetes-preserve-unknown-fields: true}
                              status:
                                type: object
                                properties:
                                  min: {type: integer, format: int32}
                                  max: {type: integer, format: int32}
---
# This old controller does not start without the TrafficSplit CRD. Do not create TrafficSplits,
# because current Linkerd does not support them.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: trafficsplits.split.smi-spec.io}
spec:
  group: split.smi-spec.io
  scope: Namespaced
  names: {kind: TrafficSplit, plural: trafficsplits, singular: trafficsplit, shortNames: [ts]}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: sandbox-linkerd-destination}
rules:
- apiGroups: [""]
  resources: [pods, endpoints, services]
  verbs: [get, list, watch]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch]
- apiGroups: [linkerd.io]
  resources: [serviceprofiles]
  verbs: [get, list, watch]
- apiGroups: [split.smi-spec.io]
  resources: [trafficsplits]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: sandbox-linkerd-destination}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sandbox-linkerd-destination}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: linkerd-destination}

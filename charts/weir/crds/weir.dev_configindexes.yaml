---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: configindexes.weir.dev
spec:
  group: weir.dev
  names:
    kind: ConfigIndex
    listKind: ConfigIndexList
    plural: configindexes
    singular: configindex
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ConfigIndex records which content of its ConfigMaps belongs to each revision of the workloads in a namespace. Only Weir writes it. Its admission policies read it, and give new pods that content.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object. Servers should convert recognized schemas to the latest internal value, and may reject unrecognized values. More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents. Servers may infer this from the endpoint the client submits requests to. Cannot be updated. In CamelCase. More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          versioned:
            additionalProperties:
              items:
                type: string
              type: array
            description: versioned has spec.versionedConfigMaps of each Rollout that
              sets it, by the Rollout's name.
            type: object
            x-kubernetes-map-type: atomic
          workloads:
            additionalProperties:
              description: KeptWorkload is the kept configuration of a workload.
              properties:
                revisions:
                  additionalProperties:
                    description: KeptRevision is the kept configuration of a revision.
                    properties:
                      checksum:
                        description: checksum is a hash of the checksum annotations
                          in the pod template.
                        type: string
                      configMaps:
                        additionalProperties:
                          description: KeptConfigMap is the content that a revision
                            has of a ConfigMap.
                          properties:
                            hash:
                              description: |-
                                hash is a hash of the content. Its copy has the name of the ConfigMap, a hyphen and this hash. It is empty if a push had replaced the content before Weir saw it.
                              type: string
                            replacedBy:
                              description: replacedBy is the hash of what another
                                version's push has left in the ConfigMap.
                              type: string
                            useCopy:
                              description: useCopy is true if new pods get the copy
                                instead of the ConfigMap.
                              type: boolean
                          type: object
                        description: configMaps has the content of each ConfigMap,
                          by its name.
                        type: object
                      owner:
                        description: |-
                          owner is the UID of the pods' controller, if a recreated workload could have a revision of the same name. Its pods must not get the copies, which are deleted with the old workload.
                        type: string
                      revised:
                        description: revised is true if a copy has taken the place
                          of another one, which pods may still have.
                        type: boolean
                      since:
                        description: since is when the copies that new pods get last
                          changed.
                        format: date-time
                        type: string
                    type: object
                  description: revisions has the configuration of each revision, by
                    the value of its pods' revision label.
                  type: object
                rollout:
                  description: rollout is the name of the workload's Rollout.
                  type: string
                stable:
                  description: stable is the stable revision.
                  type: string
                uid:
                  description: uid is the UID of the workload, which owns the copies.
                  type: string
              required:
              - rollout
              - uid
              type: object
            description: workloads has the kept configuration of each workload, by
              KIND/NAME.
            type: object
            x-kubernetes-map-type: atomic
        type: object
        x-kubernetes-validations:
        - message: the name must be weir
          rule: self.metadata.name == 'weir'
    served: true
    storage: true

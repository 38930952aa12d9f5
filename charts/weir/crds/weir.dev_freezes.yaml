---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: freezes.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: Freeze
    listKind: FreezeList
    plural: freezes
    shortNames:
    - wfz
    singular: freeze
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.hold
      name: Hold
      type: string
    - jsonPath: .spec.startTime
      name: From
      type: string
    - jsonPath: .spec.endTime
      name: Until
      type: string
    - jsonPath: .spec.reason
      name: Reason
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Freeze keeps Rollouts and CassandraRollouts from releasing for a time. It never delays a rollback, or the return to the previous stable version. Delete it to end it early.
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
          spec:
            description: spec says what waits, where, and for how long.
            properties:
              endTime:
                description: endTime is when the Freeze ends, such as 2026-11-30T08:00:00Z.
                format: date-time
                not:
                  pattern: ',|[+-]([2-9].:..|..:[6-9].)$'
                type: string
                x-kubernetes-validations:
                - message: write a time such as 2026-11-30T08:00:00Z or 2026-11-30T09:00:00+01:00
                  rule: self == self
              hold:
                default: NewReleases
                description: |-
                  hold says what waits. With NewReleases, releases under way finish. With AllProgress, they stay at their current step.
                enum:
                - NewReleases
                - AllProgress
                type: string
              namespaceSelector:
                description: |-
                  namespaceSelector selects the Namespaces to freeze. Defaults to all. An invalid selector selects all, too.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: |-
                            operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                          type: string
                        values:
                          description: |-
                            values is an array of string values. If the operator is In or NotIn, the values array must be non-empty. If the operator is Exists or DoesNotExist, the values array must be empty. This array is replaced during a strategic merge patch.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels map is equivalent to an element of matchExpressions, whose key field is "key", the operator is "In", and the values array contains only "value". The requirements are ANDed.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              reason:
                description: reason is shown with every release that waits. Say whom
                  to ask.
                maxLength: 256
                minLength: 1
                type: string
              startTime:
                description: startTime is when the Freeze begins. By default it begins
                  at once.
                format: date-time
                not:
                  pattern: ',|[+-]([2-9].:..|..:[6-9].)$'
                type: string
                x-kubernetes-validations:
                - message: write a time such as 2026-11-30T08:00:00Z or 2026-11-30T09:00:00+01:00
                  rule: self == self
            required:
            - endTime
            - reason
            type: object
            x-kubernetes-validations:
            - fieldPath: .endTime
              message: 'endTime must be later than startTime: correct one of them'
              rule: '!has(self.startTime) || self.startTime < self.endTime'
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name may have at most 63 characters: put the details
            in spec.reason'
          rule: size(self.metadata.name) <= 63
    served: true
    storage: true
    subresources: {}

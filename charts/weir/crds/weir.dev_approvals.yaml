---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: approvals.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: Approval
    listKind: ApprovalList
    plural: approvals
    shortNames:
    - wap
    singular: approval
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.targetRef.name
      name: Target
      type: string
    - jsonPath: .spec.release
      name: Release
      type: integer
    - jsonPath: .spec.action
      name: Action
      type: string
    - jsonPath: .spec.gate
      name: Gate
      type: string
    - jsonPath: .spec.approver.username
      name: By
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].reason
      name: Counted
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Approval records one decision: to approve or reject a gate, or to promote, abort, retry or expedite a release. It is immutable and applies only to the release that it names. Admission checks that the approver is the requesting user and that RBAC allows the action.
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
            description: spec is the decision.
            properties:
              action:
                description: action is the decision.
                enum:
                - Approve
                - Reject
                - Promote
                - Abort
                - Retry
                - Expedite
                type: string
              approver:
                description: |-
                  approver is the user who made the decision. It must be the user who creates the Approval. Clusters with MutatingAdmissionPolicy fill it in.
                properties:
                  username:
                    description: |-
                      username is the Kubernetes user name. For an answer from another system, it is "channel:" followed by the name of the Channel.
                    maxLength: 512
                    minLength: 1
                    type: string
                required:
                - username
                type: object
              gate:
                description: |-
                  gate is the name of the gate to approve or reject. To accept a difference that holds the release, approve the name that 'kubectl weir why' prints, such as finding-3f9c01b2de. That needs the verb promote.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'write the name of an approval gate, such as release-manager:
                    it has lowercase letters, digits and hyphens, and begins and ends
                    with a letter or digit'
                  rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
              reason:
                description: reason explains the decision. It is required for Reject.
                maxLength: 1024
                type: string
              release:
                description: release is the target's status.release.number. To expedite
                  or promote status.next, it is one more.
                format: int64
                minimum: 1
                type: integer
              revision:
                description: revision is the version that the decision is about.
                maxLength: 63
                minLength: 1
                type: string
              targetRef:
                description: targetRef names the Rollout or CassandraRollout.
                properties:
                  kind:
                    description: kind of the target.
                    enum:
                    - Rollout
                    - CassandraRollout
                    type: string
                  name:
                    description: name of the target.
                    maxLength: 253
                    minLength: 1
                    type: string
                  uid:
                    description: |-
                      uid is the target's metadata.uid. It keeps the decision from applying to a later object with the same name.
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - kind
                - name
                - uid
                type: object
            required:
            - action
            - release
            - revision
            - targetRef
            type: object
            x-kubernetes-validations:
            - message: 'an Approval cannot be changed: create another'
              rule: self == oldSelf
            - message: Approve and Reject name a gate; other actions must not. To
                end the whole release, use action Abort
              rule: has(self.gate) == (self.action in ['Approve', 'Reject'])
            - message: 'a Reject needs a reason: set spec.reason'
              rule: self.action != 'Reject' || (has(self.reason) && size(self.reason)
                > 0)
          status:
            description: status reports whether the decision was accepted.
            properties:
              conditions:
                description: |-
                  conditions holds the Accepted condition. It is True with the reason Counted, or False with the reason WrongRelease, NotAsked, Expired, SameUser or ChangeAuthor.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition. This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.targetRef.name
    served: true
    storage: true
    subresources:
      status: {}

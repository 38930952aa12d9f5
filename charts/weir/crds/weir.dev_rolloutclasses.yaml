---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: rolloutclasses.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: RolloutClass
    listKind: RolloutClassList
    plural: rolloutclasses
    shortNames:
    - wrc
    singular: rolloutclass
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .spec.policy.maxConcurrentReleases
      name: Max Releases
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          RolloutClass holds defaults and rules for many Rollouts. A Rollout's class is the one in its spec.rolloutClassName, or else in its Namespace's label weir.dev/rollout-class, or else the one with the annotation rolloutclass.weir.dev/is-default-class: "true".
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
            description: spec has the defaults and the rules.
            properties:
              allowedNamespaces:
                description: |-
                  allowedNamespaces selects the Namespaces whose Rollouts may name this class in spec.rolloutClassName. If omitted, all may, unless they would lose an approval that the class of their Namespace requires.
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
              defaults:
                description: |-
                  defaults apply to the fields that a Rollout omits. A Rollout's field replaces the whole default. Weir ignores a default that does not fit a Rollout's workload or routes.
                properties:
                  analysis:
                    description: analysis is the default of a Rollout's spec.analysis.
                    properties:
                      enforcement:
                        description: |-
                          enforcement controls whether the analysis decides. With Report, it only reports what it would have done, and steps wait as if there were no analysis. Defaults to Enforce.
                        enum:
                        - Enforce
                        - Report
                        type: string
                      falseRollbackRate:
                        anyOf:
                        - type: integer
                        - type: string
                        description: |-
                          falseRollbackRate is the share of good releases that may be rolled back by chance, across all metrics and steps: a whole percentage from 1 to 20, or a string such as "0.1%". A lower rate needs more evidence, so a bad release runs longer and fails more requests. Defaults to 1.
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: falseRollbackRate is in percent, from 1 to 20,
                            as a number such as 5; below one percent write a string
                            such as '0.1%', from '0.01%' to '0.99%' with at most two
                            decimals
                          rule: 'type(self) in [string] ? self.matches(''^0[.](0[1-9]|[1-9][0-9]?)%$'')
                            : self >= 1 && self <= 20'
                      onLowTraffic:
                        description: |-
                          onLowTraffic is the action when the metrics work but the canary gets too few requests to pass. With Advance, a step that cannot pass within 10m, or within the timeout if you set one, ends after 5m, or after its soak time if that is longer, and is recorded as Unproven. Hold and Rollback take effect at the timeout. A canary that looks worse than tolerated never advances this way. The default is like Advance, but in a Rollout, the last step before all traffic also waits until the canary has served ten requests or jobs, unless the service has had under 100 a day for three days.
                        enum:
                        - Hold
                        - Advance
                        - Rollback
                        type: string
                      onMissingData:
                        description: |-
                          onMissingData is the action when metrics have been missing for the length of the timeout. Until then the release waits. Defaults to Hold.
                        enum:
                        - Hold
                        - Rollback
                        type: string
                      onTimeout:
                        description: |-
                          onTimeout is the action at the timeout if there was enough traffic for a verdict. Defaults to Hold.
                        enum:
                        - Hold
                        - Advance
                        - Rollback
                        type: string
                      sensitivity:
                        description: |-
                          sensitivity is how much worse the new version may be than the stable one, for metrics without a tolerance: not at all (High), by a quarter (Normal), or twice as bad (Low). Defaults to Normal.
                        enum:
                        - Low
                        - Normal
                        - High
                        type: string
                      templateRefs:
                        description: templateRefs name the templates with the metrics.
                        items:
                          description: TemplateReference names an analysis template.
                          properties:
                            args:
                              description: args are values for the template's parameters.
                              items:
                                description: Argument is a value for a template's
                                  parameter.
                                properties:
                                  name:
                                    description: name of the parameter.
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  value:
                                    description: value of the parameter.
                                    maxLength: 256
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                              maxItems: 16
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            kind:
                              default: AnalysisTemplate
                              description: kind of the template.
                              enum:
                              - AnalysisTemplate
                              - ClusterAnalysisTemplate
                              type: string
                            name:
                              description: name of the template.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                      timeout:
                        description: |-
                          timeout is how long a step waits for a verdict once its exposure is in effect. Defaults to 30m.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                      warmUp:
                        description: |-
                          warmUp is how long a pod of either version counts as cold after its first scrape, at most 4m. Comparisons ignore the latency, event counts and gauges of a cold pod. They count its errors only if its error rate is over 5 percentage points above the stable version's, 8 if most pods are cold, or 15 at full load. maxRatio counts all errors. Defaults to 60s.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'warmUp may be at most 4m: let pods that need longer
                            warm up before they are ready'
                          rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'')
                            || duration(self) <= duration(''4m'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    required:
                    - templateRefs
                    type: object
                  capacity:
                    description: capacity is the default of a Rollout's spec.capacity.
                    minProperties: 1
                    properties:
                      scaleDownDelay:
                        description: |-
                          scaleDownDelay is how long a version keeps its pods after a rollback has removed its traffic, so that requests in flight can finish. There is no delay without spec.traffic, or for pods that keep crashing. Defaults to 30s.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                      type:
                        description: |-
                          type of capacity. Surge needs room for twice the pods, and rolls back at once. With Replace, the Deployment's own rolling update finishes the release after the last step, and a rollback may have to start pods. With routes, Replace needs extra pods for the last step. Without routes it needs none, and requires maxSurge 0. A change applies from the next release. Defaults to Surge.
                        enum:
                        - Surge
                        - Replace
                        type: string
                    type: object
                  deletionPolicy:
                    description: deletionPolicy is the default of a Rollout's spec.deletionPolicy.
                    enum:
                    - KeepStable
                    - KeepPaused
                    - Release
                    type: string
                  expedite:
                    description: expedite is the default of a Rollout's spec.expedite.
                    minProperties: 1
                    properties:
                      revertsWithin:
                        description: |-
                          revertsWithin exempts a version from approvals, smoke tests, Freezes and the last soak time if it was stable less than this long ago. Any revert skips the other steps. A version that was rolled back, or that a revert replaced, is not exempt. At most 168h.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'revertsWithin may be at most 168h: an older version
                            may no longer fit its data, so let it go through the steps'
                          rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'')
                            || duration(self) <= duration(''168h'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    type: object
                  notifications:
                    description: notifications is the default of a Rollout's spec.notifications.
                    items:
                      description: Notification names a Channel to which a Rollout
                        is reported.
                      properties:
                        channelRef:
                          description: channelRef names the Channel.
                          properties:
                            name:
                              description: name of the Channel.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        events:
                          description: events lists the events to report. Defaults
                            to the events of the Channel.
                          items:
                            description: ReleaseEvent is an event in a release that
                              Weir can report.
                            enum:
                            - Started
                            - Advanced
                            - Waiting
                            - Held
                            - RolledBack
                            - Promoted
                            type: string
                          maxItems: 6
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                      required:
                      - channelRef
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  onFailure:
                    description: onFailure is the default of a Rollout's spec.onFailure.
                    enum:
                    - Rollback
                    - Hold
                    type: string
                  onNewVersion:
                    description: onNewVersion is the default of a Rollout's spec.onNewVersion.
                    enum:
                    - Supersede
                    - Queue
                    type: string
                  onScaledToZero:
                    description: onScaledToZero is the default of a Rollout's spec.onScaledToZero.
                    enum:
                    - Hold
                    - Promote
                    type: string
                  onStableDown:
                    description: onStableDown is the default of a Rollout's spec.onStableDown.
                    enum:
                    - Advance
                    - Hold
                    type: string
                  progressDeadline:
                    description: progressDeadline is the default of a Rollout's spec.progressDeadline.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'progressDeadline must be longer than zero: omit it
                        to use the default'
                      rule: '!self.matches(''^[0hms]*$'')'
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                  steps:
                    description: steps is the default of a Rollout's spec.steps.
                    items:
                      description: |-
                        Step sets the exposure of the new version and then waits until all its gates pass. It inherits nothing from earlier steps. Approvals are requested last. Weights cannot decrease from one step to the next.
                      minProperties: 1
                      properties:
                        fault:
                          description: |-
                            fault delays or fails the requests that matches selects. Use it to test how callers of the new version cope.
                          properties:
                            abort:
                              description: abort configures a fault of type Abort.
                              properties:
                                httpStatus:
                                  description: httpStatus is the status code to respond
                                    with.
                                  format: int32
                                  maximum: 599
                                  minimum: 200
                                  type: integer
                              required:
                              - httpStatus
                              type: object
                            delay:
                              description: delay configures a fault of type Delay.
                              properties:
                                duration:
                                  description: duration is how long to delay each
                                    request.
                                  maxLength: 24
                                  type: string
                                  x-kubernetes-validations:
                                  - message: duration must be longer than zero
                                    rule: '!self.matches(''^[0hms]*$'')'
                                  - message: 'a duration is written as 90s, 10m or
                                      1h30m: up to four numbers, each followed by
                                      h, m, s or ms'
                                    rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                              required:
                              - duration
                              type: object
                            type:
                              description: type of the fault.
                              enum:
                              - Delay
                              - Abort
                              type: string
                            weight:
                              description: weight is the percentage of matching requests
                                that get the fault, as a whole number.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          required:
                          - type
                          - weight
                          type: object
                          x-kubernetes-validations:
                          - message: a fault of type Delay has delay, and one of type
                              Abort has abort
                            rule: has(self.delay) == (self.type == 'Delay') && has(self.abort)
                              == (self.type == 'Abort')
                        gates:
                          description: |-
                            gates are what the step waits for once its exposure is in effect. Defaults to the analysis, or to a soak time of 5m if there is none.
                          minProperties: 1
                          properties:
                            analysis:
                              description: |-
                                analysis sets the verdict that the step needs. If the Rollout has an analysis, every step has this gate by default.
                              minProperties: 1
                              properties:
                                onLowTraffic:
                                  description: onLowTraffic overrides spec.analysis.onLowTraffic
                                    for this step.
                                  enum:
                                  - Hold
                                  - Advance
                                  - Rollback
                                  type: string
                                onTimeout:
                                  description: onTimeout overrides spec.analysis.onTimeout
                                    for this step.
                                  enum:
                                  - Hold
                                  - Advance
                                  - Rollback
                                  type: string
                                require:
                                  description: |-
                                    require is the verdict that the step needs. NoFailure is met even when there are too few requests for a verdict, but not without samples. Pass needs enough requests; if there are too few, onLowTraffic applies. Defaults to Pass when the new version has some but not all of the traffic, and to NoFailure otherwise. With all traffic and without this field, the step first waits up to 5m for a Pass.
                                  enum:
                                  - Pass
                                  - NoFailure
                                  type: string
                                timeout:
                                  description: timeout overrides spec.analysis.timeout
                                    for this step.
                                  maxLength: 24
                                  type: string
                                  x-kubernetes-validations:
                                  - message: 'a duration is written as 90s, 10m or
                                      1h30m: up to four numbers, each followed by
                                      h, m, s or ms'
                                    rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                              type: object
                            approvals:
                              description: |-
                                approvals lists the decisions needed from users or other systems. By default, Weir asks for them after the other gates have passed. Names must be unique across all steps.
                              items:
                                description: |-
                                  ApprovalGate waits for a decision from users or from another system. To answer it, a user needs the RBAC verb approve on rollouts/GATE_NAME.
                                properties:
                                  ask:
                                    default: AfterOtherGates
                                    description: ask controls when Weir asks for approval.
                                      An approval given earlier still counts.
                                    enum:
                                    - AfterOtherGates
                                    - Immediately
                                    type: string
                                  changeAuthor:
                                    default: Allowed
                                    description: |-
                                      changeAuthor controls whether the author of a change may approve it. Two users count as authors: the one who wrote the pod template (weir.dev/changed-by), and the one in the workload's weir.dev/change-author annotation. Set that annotation in CI if a tool such as Argo CD or Flux applies your changes.
                                    enum:
                                    - Allowed
                                    - Excluded
                                    type: string
                                  channelRef:
                                    description: |-
                                      channelRef names a Channel of type Webhook. Weir asks that system for the decision. Authorized users can still answer the gate themselves.
                                    properties:
                                      name:
                                        description: name of the Channel.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  minApprovals:
                                    default: 1
                                    description: minApprovals is the number of different
                                      users who must approve.
                                    format: int32
                                    maximum: 10
                                    minimum: 1
                                    type: integer
                                  name:
                                    description: name identifies the gate. It must
                                      be a DNS label, and unique across all steps.
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: use lowercase letters, digits and hyphens,
                                        and begin and end with a letter or digit,
                                        as in release-manager
                                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                    - message: 'status, scale and finalizers are reserved
                                        for subresources: give the gate another name'
                                      rule: '!(self in [''status'', ''scale'', ''finalizers''])'
                                  onTimeout:
                                    default: Hold
                                    description: |-
                                      onTimeout is the action to take when nobody answers within timeout. A timeout never approves a release.
                                    enum:
                                    - Hold
                                    - Rollback
                                    type: string
                                  timeout:
                                    description: timeout is how long to wait after
                                      asking. By default there is no limit.
                                    maxLength: 24
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'a duration is written as 90s, 10m
                                        or 1h30m: up to four numbers, each followed
                                        by h, m, s or ms'
                                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                                required:
                                - name
                                type: object
                                x-kubernetes-validations:
                                - fieldPath: .minApprovals
                                  message: 'a gate with channelRef needs one approval,
                                    since a system approves once: omit minApprovals,
                                    and use a separate gate for people'
                                  rule: '!has(self.channelRef) || !has(self.minApprovals)
                                    || self.minApprovals == 1'
                              maxItems: 4
                              minItems: 1
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            hold:
                              description: |-
                                hold is the soak time: the minimum time to stay at this step. It starts when Weir has verified the step's traffic, and it must pass without interruption.
                              maxLength: 24
                              type: string
                              x-kubernetes-validations:
                              - message: 'a duration is written as 90s, 10m or 1h30m:
                                  up to four numbers, each followed by h, m, s or
                                  ms'
                                rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                            jobs:
                              description: |-
                                jobs lists smoke tests. Each one runs a Job from the template of a CronJob and passes when the Job completes. Jobs run in parallel with hold and analysis. Names must be unique across all steps.
                              items:
                                description: JobGate runs a Job once per release,
                                  after Weir has verified the step's traffic.
                                properties:
                                  cronJobRef:
                                    description: |-
                                      cronJobRef names a CronJob in the Rollout's namespace. The CronJob must opt in with spec.suspend: true and the label weir.dev/gate: "true".
                                    properties:
                                      name:
                                        description: name of the CronJob.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  name:
                                    description: name identifies the gate. It must
                                      be a DNS label, and unique across all steps.
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: use lowercase letters, digits and hyphens,
                                        and begin and end with a letter or digit,
                                        as in smoke-test
                                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                  timeout:
                                    description: timeout is how long the Job may run
                                      before the gate fails. Defaults to 30m.
                                    maxLength: 24
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'timeout must be longer than zero:
                                        omit it for the default of 30m'
                                      rule: '!self.matches(''^[0hms]*$'')'
                                    - message: 'a duration is written as 90s, 10m
                                        or 1h30m: up to four numbers, each followed
                                        by h, m, s or ms'
                                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                                required:
                                - cronJobRef
                                - name
                                type: object
                              maxItems: 4
                              minItems: 1
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                          type: object
                        matches:
                          description: |-
                            matches sends selected requests to the new version, regardless of the weight. Use it for testers or for a group of users. A request must satisfy one of the matches, in addition to the route's own rule.
                          items:
                            description: Match selects requests that satisfy all of
                              its conditions.
                            minProperties: 1
                            properties:
                              cookies:
                                description: |-
                                  cookies matches a request cookie. Only one is allowed, because all cookies share one header and a route can match only one pattern per header.
                                items:
                                  description: ValueMatch matches the value of a header,
                                    cookie or query parameter.
                                  properties:
                                    name:
                                      description: name of the header, cookie or parameter.
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: use letters, digits and punctuation
                                          that HTTP allows in a header name, without
                                          spaces or colons, as in X-Canary
                                        rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                    type:
                                      default: Exact
                                      description: type says how the value is compared.
                                      enum:
                                      - Exact
                                      - RegularExpression
                                      type: string
                                    value:
                                      description: value is the value to match, or
                                        a regular expression in RE2 syntax.
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  - value
                                  type: object
                                maxItems: 1
                                minItems: 1
                                type: array
                                x-kubernetes-list-map-keys:
                                - name
                                x-kubernetes-list-type: map
                              headers:
                                description: headers matches request headers. Names
                                  are case-insensitive.
                                items:
                                  description: ValueMatch matches the value of a header,
                                    cookie or query parameter.
                                  properties:
                                    name:
                                      description: name of the header, cookie or parameter.
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: use letters, digits and punctuation
                                          that HTTP allows in a header name, without
                                          spaces or colons, as in X-Canary
                                        rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                    type:
                                      default: Exact
                                      description: type says how the value is compared.
                                      enum:
                                      - Exact
                                      - RegularExpression
                                      type: string
                                    value:
                                      description: value is the value to match, or
                                        a regular expression in RE2 syntax.
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  - value
                                  type: object
                                maxItems: 8
                                minItems: 1
                                type: array
                                x-kubernetes-list-map-keys:
                                - name
                                x-kubernetes-list-type: map
                              queryParams:
                                description: queryParams matches query parameters
                                  in the URL.
                                items:
                                  description: ValueMatch matches the value of a header,
                                    cookie or query parameter.
                                  properties:
                                    name:
                                      description: name of the header, cookie or parameter.
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: use letters, digits and punctuation
                                          that HTTP allows in a header name, without
                                          spaces or colons, as in X-Canary
                                        rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                    type:
                                      default: Exact
                                      description: type says how the value is compared.
                                      enum:
                                      - Exact
                                      - RegularExpression
                                      type: string
                                    value:
                                      description: value is the value to match, or
                                        a regular expression in RE2 syntax.
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  - value
                                  type: object
                                maxItems: 8
                                minItems: 1
                                type: array
                                x-kubernetes-list-map-keys:
                                - name
                                x-kubernetes-list-type: map
                            type: object
                          maxItems: 8
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        mirror:
                          description: |-
                            mirror sends copies of requests to the new version and discards its responses. The analysis still counts them.
                          properties:
                            weight:
                              default: 100
                              description: weight is the percentage of requests to
                                copy, as a whole number.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                          type: object
                        name:
                          description: |-
                            name appears in messages, and identifies the step if you edit the list during a release. It must be a DNS label.
                          maxLength: 63
                          type: string
                          x-kubernetes-validations:
                          - message: use lowercase letters, digits and hyphens, and
                              begin and end with a letter or digit, as in first-users
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        replicas:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            replicas is the minimum size of the new version: a number of pods, or a percentage of the workload's replicas such as "50%". Weir adds pods if the weight needs more.
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: replicas is a number of pods from 0, or a share
                              of the workload's replicas from '0%' to '100%' without
                              decimals, such as 2 or '50%'
                            rule: 'type(self) in [string] ? self in [''0%'',''1%'',''2%'',''3%'',''4%'',''5%'',''6%'',''7%'',''8%'',''9%'',''10%'',''11%'',''12%'',''13%'',''14%'',''15%'',''16%'',''17%'',''18%'',''19%'',''20%'',''21%'',''22%'',''23%'',''24%'',''25%'',''26%'',''27%'',''28%'',''29%'',''30%'',''31%'',''32%'',''33%'',''34%'',''35%'',''36%'',''37%'',''38%'',''39%'',''40%'',''41%'',''42%'',''43%'',''44%'',''45%'',''46%'',''47%'',''48%'',''49%'',''50%'',''51%'',''52%'',''53%'',''54%'',''55%'',''56%'',''57%'',''58%'',''59%'',''60%'',''61%'',''62%'',''63%'',''64%'',''65%'',''66%'',''67%'',''68%'',''69%'',''70%'',''71%'',''72%'',''73%'',''74%'',''75%'',''76%'',''77%'',''78%'',''79%'',''80%'',''81%'',''82%'',''83%'',''84%'',''85%'',''86%'',''87%'',''88%'',''89%'',''90%'',''91%'',''92%'',''93%'',''94%'',''95%'',''96%'',''97%'',''98%'',''99%'',''100%'']
                              : self >= 0'
                        weight:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            weight is the share of traffic for the new version: a whole percentage from 0 to 100, or a string such as "0.1%" for less than one percent. Without routes, Weir approximates it with the number of pods (at least one) and reports the actual share. Defaults to 0.
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: weight is in percent, from 0 to 100, as a number
                              such as 25, without quotes or a percent sign; below
                              one percent, write a string such as '0.1%', from '0.01%'
                              to '0.99%' with at most two decimals
                            rule: 'type(self) in [string] ? self in [''0.1%'',''0.2%'',''0.3%'',''0.4%'',''0.5%'',''0.6%'',''0.7%'',''0.8%'',''0.9%'',''0.01%'',''0.02%'',''0.03%'',''0.04%'',''0.05%'',''0.06%'',''0.07%'',''0.08%'',''0.09%'',''0.10%'',''0.11%'',''0.12%'',''0.13%'',''0.14%'',''0.15%'',''0.16%'',''0.17%'',''0.18%'',''0.19%'',''0.20%'',''0.21%'',''0.22%'',''0.23%'',''0.24%'',''0.25%'',''0.26%'',''0.27%'',''0.28%'',''0.29%'',''0.30%'',''0.31%'',''0.32%'',''0.33%'',''0.34%'',''0.35%'',''0.36%'',''0.37%'',''0.38%'',''0.39%'',''0.40%'',''0.41%'',''0.42%'',''0.43%'',''0.44%'',''0.45%'',''0.46%'',''0.47%'',''0.48%'',''0.49%'',''0.50%'',''0.51%'',''0.52%'',''0.53%'',''0.54%'',''0.55%'',''0.56%'',''0.57%'',''0.58%'',''0.59%'',''0.60%'',''0.61%'',''0.62%'',''0.63%'',''0.64%'',''0.65%'',''0.66%'',''0.67%'',''0.68%'',''0.69%'',''0.70%'',''0.71%'',''0.72%'',''0.73%'',''0.74%'',''0.75%'',''0.76%'',''0.77%'',''0.78%'',''0.79%'',''0.80%'',''0.81%'',''0.82%'',''0.83%'',''0.84%'',''0.85%'',''0.86%'',''0.87%'',''0.88%'',''0.89%'',''0.90%'',''0.91%'',''0.92%'',''0.93%'',''0.94%'',''0.95%'',''0.96%'',''0.97%'',''0.98%'',''0.99%'']
                              : self >= 0 && self <= 100'
                      type: object
                      x-kubernetes-validations:
                      - message: 'mirror needs a separate step without weight or matches:
                          the analysis cannot tell mirrored requests from real ones'
                        rule: '!has(self.mirror) || !has(self.matches) && (!has(self.weight)
                          || type(self.weight) == int && self.weight == 0)'
                      - message: 'fault needs matches: Weir injects faults only into
                          requests that match'
                        rule: '!has(self.fault) || has(self.matches)'
                    maxItems: 30
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: 'weights may not go down: each step states its whole
                        exposure, so repeat the weight that you want to keep (a step
                        without weight has weight 0)'
                      rule: 'self.map(s, !has(s.weight) ? 0.0 : type(s.weight) ==
                        int ? double(s.weight) : 0.5).isSorted()'
                    - message: 'step names must be unique: rename one of the steps,
                        or omit its name'
                      rule: self.all(s, !has(s.name) || self.exists_one(t, has(t.name)
                        && t.name == s.name))
                    - message: 'approval names must be unique across all steps: rename
                        one of them'
                      rule: self.all(s, !has(s.gates) || !has(s.gates.approvals) ||
                        s.gates.approvals.all(a, self.exists_one(t, has(t.gates) &&
                        has(t.gates.approvals) && t.gates.approvals.exists(b, b.name
                        == a.name))))
                    - message: 'job names must be unique across all steps: rename
                        one of them'
                      rule: self.all(s, !has(s.gates) || !has(s.gates.jobs) || s.gates.jobs.all(j,
                        self.exists_one(t, has(t.gates) && has(t.gates.jobs) && t.gates.jobs.exists(k,
                        k.name == j.name))))
                    - message: 'matches, mirror and fault depend on the routes of
                        one service: write such steps in its Rollout'
                      rule: self.all(s, !has(s.matches) && !has(s.mirror) && !has(s.fault))
                  watchAfterPromotion:
                    description: watchAfterPromotion is the default of a Rollout's
                      spec.watchAfterPromotion.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'watchAfterPromotion may be at most 24h: use an alert
                        to watch the service for longer'
                      rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'') || duration(self)
                        <= duration(''24h'')'
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                type: object
              policy:
                description: policy applies to every Rollout of the class, whatever
                  its spec says.
                properties:
                  approvals:
                    description: |-
                      approvals are required of every release except an expedited revert. Neither a Rollout's steps nor the promote command can skip them.
                    items:
                      description: ClassApproval is an approval that a class requires.
                      properties:
                        ask:
                          default: AfterOtherGates
                          description: ask controls when Weir asks for approval. An
                            approval given earlier still counts.
                          enum:
                          - AfterOtherGates
                          - Immediately
                          type: string
                        beforeWeight:
                          description: beforeWeight is the percentage of the traffic
                            that a version reaches only with this approval.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        changeAuthor:
                          default: Allowed
                          description: |-
                            changeAuthor controls whether the author of a change may approve it. Two users count as authors: the one who wrote the pod template (weir.dev/changed-by), and the one in the workload's weir.dev/change-author annotation. Set that annotation in CI if a tool such as Argo CD or Flux applies your changes.
                          enum:
                          - Allowed
                          - Excluded
                          type: string
                        channelRef:
                          description: |-
                            channelRef names a Channel of type Webhook. Weir asks that system for the decision. Authorized users can still answer the gate themselves.
                          properties:
                            name:
                              description: name of the Channel.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        minApprovals:
                          default: 1
                          description: minApprovals is the number of different users
                            who must approve.
                          format: int32
                          maximum: 10
                          minimum: 1
                          type: integer
                        name:
                          description: name identifies the gate. It must be a DNS
                            label, and unique across all steps.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: use lowercase letters, digits and hyphens, and
                              begin and end with a letter or digit, as in release-manager
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                          - message: 'status, scale and finalizers are reserved for
                              subresources: give the gate another name'
                            rule: '!(self in [''status'', ''scale'', ''finalizers''])'
                        onTimeout:
                          default: Hold
                          description: |-
                            onTimeout is the action to take when nobody answers within timeout. A timeout never approves a release.
                          enum:
                          - Hold
                          - Rollback
                          type: string
                        timeout:
                          description: timeout is how long to wait after asking. By
                            default there is no limit.
                          maxLength: 24
                          type: string
                          x-kubernetes-validations:
                          - message: 'a duration is written as 90s, 10m or 1h30m:
                              up to four numbers, each followed by h, m, s or ms'
                            rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                      required:
                      - beforeWeight
                      - name
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .minApprovals
                        message: 'a gate with channelRef needs one approval, since
                          a system approves once: omit minApprovals, and use a separate
                          gate for people'
                        rule: '!has(self.channelRef) || !has(self.minApprovals) ||
                          self.minApprovals == 1'
                    maxItems: 4
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  holdOutsideWindows:
                    description: holdOutsideWindows says what waits while no window
                      is open. Defaults to NewReleases.
                    enum:
                    - NewReleases
                    - AllProgress
                    type: string
                  maxConcurrentReleases:
                    description: |-
                      maxConcurrentReleases is how many Rollouts of the class release at once. Other versions wait without pods. A release does not count while it waits for a person. By default there is no limit.
                    format: int32
                    maximum: 10000
                    minimum: 1
                    type: integer
                  windows:
                    description: windows are the times at which releases may begin.
                      By default they always may.
                    items:
                      description: ReleaseWindow is a span of local time that repeats
                        every week.
                      properties:
                        days:
                          description: days are the days on which the window opens.
                            Defaults to all.
                          items:
                            description: Weekday is a day of the week.
                            enum:
                            - Mon
                            - Tue
                            - Wed
                            - Thu
                            - Fri
                            - Sat
                            - Sun
                            type: string
                          maxItems: 7
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        from:
                          description: from is when the window opens, such as "08:00".
                          maxLength: 16
                          type: string
                          x-kubernetes-validations:
                          - message: write the time as HH:MM, from '00:00' to '23:59',
                              such as '08:00'
                            rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                        timeZone:
                          description: timeZone is a name from the IANA database,
                            such as Europe/Berlin or UTC.
                          maxLength: 64
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: use a name from the IANA time zone database,
                              such as Europe/Berlin or UTC
                            rule: self != 'Local' && !self.contains(':') && timestamp('2026-01-01T00:00:00Z').getHours(self)
                              >= 0
                        to:
                          description: to is when the window closes, such as "17:00"
                            or "24:00". A time before from is on the next day.
                          maxLength: 16
                          type: string
                          x-kubernetes-validations:
                          - message: write the time as HH:MM, from '00:00' to '24:00',
                              such as '17:00'
                            rule: self.matches('^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$')
                      required:
                      - from
                      - timeZone
                      - to
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .to
                        message: 'from and to must differ: for a whole day, write
                          from ''00:00'' and to ''24:00'''
                        rule: self.from != self.to
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
                x-kubernetes-validations:
                - fieldPath: .holdOutsideWindows
                  message: 'holdOutsideWindows has no effect without windows: add
                    a window, or remove it'
                  rule: '!has(self.holdOutsideWindows) || has(self.windows)'
            type: object
          status:
            description: status reports whether the class can be used.
            properties:
              conditions:
                description: conditions holds Ready, which is False if the class has
                  a mistake that admission cannot find.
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
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
            type: object
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name may have at most 63 characters: a Namespace names
            its class in a label'
          rule: size(self.metadata.name) <= 63
    served: true
    storage: true
    subresources:
      status: {}

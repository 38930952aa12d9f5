---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: rollouts.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: Rollout
    listKind: RolloutList
    plural: rollouts
    shortNames:
    - wro
    singular: rollout
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Status
      type: string
    - jsonPath: .status.release.position
      name: Step
      type: string
    - jsonPath: .status.exposure.configured
      name: Weight
      type: string
    - jsonPath: .status.exposure.measured
      name: Measured
      type: string
    - jsonPath: .status.analysis.verdict
      name: Verdict
      type: string
    - jsonPath: .status.waitingFor
      name: Waiting For
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.workloadRef.name
      name: Workload
      priority: 1
      type: string
    - jsonPath: .status.stable.revision
      name: Stable
      priority: 1
      type: string
    - jsonPath: .status.canary.revision
      name: Canary
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Rollout makes every new version of one workload a progressive release:
          traffic and pods move to it in steps, each step is gated, and a version that
          fails is taken back.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec says how releases of the workload are to go.
            properties:
              analysis:
                description: |-
                  analysis names the metrics that a release must keep, from its first
                  exposure to its promotion.
                properties:
                  enforcement:
                    description: |-
                      enforcement says whether the analysis decides. Report: it only says what it would
                      have done, and steps wait as if there were no analysis. Absent: Enforce.
                    enum:
                    - Enforce
                    - Report
                    type: string
                  falseRollbackRate:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      falseRollbackRate is the share of good releases that may be rolled back by
                      chance, over all metrics, steps and looks of a release: a whole percent from 1 to
                      20, or a string such as "0.1%". Less takes more evidence, and so more time and
                      more failed requests when a release is bad. Absent: 1.
                    pattern: ^0[.](0[1-9]|[1-9][0-9]?)%$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: falseRollbackRate is in percent, from 1 to 20, as a
                        number such as 5; below one percent write a string such as
                        '0.1%'
                      rule: 'type(self) == string ? self.startsWith(''0.'') && self.endsWith(''%'')
                        : self >= 1 && self <= 20'
                  onLowTraffic:
                    description: |-
                      onLowTraffic says what happens when the data are sound, but the canary gets too
                      few requests for a Pass within the timeout, however good it is. Advance: the step goes on after 5m,
                      or its hold if that is longer, and is recorded as Unproven. Hold and Rollback act at
                      the timeout. Absent: Advance.
                    enum:
                    - Hold
                    - Advance
                    - Rollback
                    type: string
                  onMissingData:
                    description: |-
                      onMissingData says what happens when metrics have been missing for as long
                      as the timeout. Until then the release holds. Absent: Hold.
                    enum:
                    - Hold
                    - Rollback
                    type: string
                  onTimeout:
                    description: |-
                      onTimeout says what happens then, where there was enough traffic for a verdict.
                      Absent: Hold.
                    enum:
                    - Hold
                    - Advance
                    - Rollback
                    type: string
                  sensitivity:
                    description: |-
                      sensitivity is how much worse than the stable version the new one may be where a
                      metric states no tolerance. High: not at all. Normal: by a quarter. Low: twice as
                      bad. Absent: Normal.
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
                            description: Argument is a value for a template's parameter.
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
                      timeout is how long a step waits for its verdict, from verified exposure.
                      Absent: 30m.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                  warmUp:
                    description: |-
                      warmUp is how long after its first scrape a pod is cold, in either version: at most
                      4m. Where versions are compared, slow requests, counted events and gauges of a cold
                      pod do not count, and its errors count only if it fails over 5 % of its requests more
                      than the stable version. With maxRatio all count. Absent: 60s.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'warmUp may be at most 4m: let pods that need longer
                        warm up before they are ready'
                      rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'') || duration(self)
                        <= duration(''4m'')'
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                required:
                - templateRefs
                type: object
              capacity:
                description: capacity says where the pods of the new version come
                  from.
                minProperties: 1
                properties:
                  scaleDownDelay:
                    description: |-
                      scaleDownDelay is how long the pods of a version that is rolled back stay
                      after a route has taken their traffic, so that requests in flight end. Without
                      routes they go at once, as do pods that do not stay up. Absent: 30s.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                  type:
                    description: 'type of capacity. Absent: Surge.'
                    enum:
                    - Surge
                    type: string
                type: object
              deletionPolicy:
                description: |-
                  deletionPolicy says what becomes of the workload when the Rollout is
                  deleted while its template is not that of the stable version. KeepStable: a
                  version that was rolled back, or that users had begun to meet, is given up,
                  and the stable version runs on under the template that made it. A version
                  that was never tried, since it came with the deletion or was still waiting,
                  is rolled out natively: nobody else would release it. KeepPaused: the stable
                  version runs on, and the workload stays paused at the template that was not
                  promoted, tried or not. Release: the workload rolls to its template natively.
                  If somebody else has paused the workload, it stays paused.
                  Absent: KeepStable.
                enum:
                - KeepStable
                - KeepPaused
                - Release
                type: string
              notifications:
                description: |-
                  notifications name the Channels to which releases are reported. Absent: the
                  default Channels of the cluster.
                items:
                  description: Notification names a Channel to which a Rollout is
                    reported.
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
                      description: events lists the events to report. Defaults to
                        the events of the Channel.
                      items:
                        description: ReleaseEvent is an event in a release that Weir
                          can report.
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
                description: |-
                  onFailure says what becomes of a version that failed. Rollback takes its
                  traffic and then its pods. Hold takes its traffic and leaves its pods for
                  study; it needs a route and narrowed Services, which keep traffic from them,
                  and is about versions that failed, not those that somebody aborted.
                  Absent: Rollback.
                enum:
                - Rollback
                - Hold
                type: string
              onScaledToZero:
                description: |-
                  onScaledToZero says what becomes of a version that is pushed while the workload
                  is scaled to zero. Hold: it waits. When pods are wanted, those of the stable
                  version start, and the release begins at its first step. Promote: it takes the
                  place of the stable version at once, past all steps and gates, and nobody has
                  seen it when it first serves. That is for workloads that are awake too seldom
                  for a release. Absent: Hold.
                enum:
                - Hold
                - Promote
                type: string
              onStableDown:
                description: |-
                  onStableDown says how a release goes on while the stable version has no available
                  pod. Advance: the new version gets the traffic that nobody else can serve, and
                  steps pass for which only time or an analysis without a fault is missing, until
                  it has all pods. Gates that people have to open stay shut. Hold: each step is as
                  it is written, and users are left with the share of the new version. Absent:
                  Advance.
                enum:
                - Advance
                - Hold
                type: string
              paused:
                description: paused holds the release where it is. It never holds
                  a rollback.
                type: boolean
              progressDeadline:
                description: |-
                  progressDeadline is how long the pods and the exposure of a step may take
                  to be there before the release has failed. It does not run while the
                  release waits for a gate, is paused, or lacks room in the cluster.
                  minReadySeconds of the workload come on top. Absent: as long as
                  progressDeadlineSeconds and the startup probes of the workload allow, and
                  10m at least.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'progressDeadline must be longer than zero: leave it away
                    for 10m'
                  rule: '!self.matches(''^[0hms]*$'')'
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              steps:
                description: |-
                  steps are walked in order. Each states its whole exposure and then waits
                  for its gates. A step of weight 100 (without routes: of 100 % of the
                  replicas) is appended when the last one is not that. Absent: 1, 5, 25,
                  50 and 100 percent.
                items:
                  description: |-
                    Step states the whole exposure of the new version (what is absent is off)
                    and then waits for its gates, all of which must pass. Approvals are asked
                    last. Weights never go down from step to step.
                  minProperties: 1
                  properties:
                    fault:
                      description: |-
                        fault delays or fails the requests that matches selects. Use it to test how callers of
                        the new version cope.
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
                              description: duration is how long to delay each request.
                              maxLength: 24
                              type: string
                              x-kubernetes-validations:
                              - message: duration must be longer than zero
                                rule: '!self.matches(''^[0hms]*$'')'
                              - message: 'a duration is written as 90s, 10m or 1h30m:
                                  up to four numbers, each followed by h, m, s or
                                  ms'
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
                        gates are what the step waits for after its exposure was verified.
                        Absent: the analysis, and without any analysis a hold of 5m.
                      minProperties: 1
                      properties:
                        analysis:
                          description: |-
                            analysis sets the verdict that the step needs. If the Rollout has an analysis, every
                            step has this gate by default.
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
                                require is the verdict that the step needs. NoFailure is met even when there is too
                                little data for a verdict. Pass needs enough requests; if there are too few,
                                onLowTraffic applies. Defaults to Pass when the new version has some but not all of the
                                traffic, and to NoFailure otherwise.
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
                              - message: 'a duration is written as 90s, 10m or 1h30m:
                                  up to four numbers, each followed by h, m, s or
                                  ms'
                                rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                          type: object
                        approvals:
                          description: |-
                            approvals lists the decisions needed from people or other systems. By default, Weir asks
                            for them after the other gates have passed. Names must be unique across all steps.
                          items:
                            description: |-
                              ApprovalGate waits for a decision from people or from another system. To answer it, a
                              user needs the RBAC verb approve on rollouts/<gate name>.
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
                                  changeAuthor controls whether the author of a change may approve it. Two users count as
                                  authors: the one who wrote the pod template (weir.dev/changed-by), and the one in the
                                  workload's weir.dev/change-author annotation. Set that annotation in CI if a tool such
                                  as Argo CD or Flux applies your changes.
                                enum:
                                - Allowed
                                - Excluded
                                type: string
                              channelRef:
                                description: |-
                                  channelRef names a Channel of type Webhook. Weir asks that system for the decision.
                                  Authorized users can still answer the gate themselves.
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
                                  people that must approve.
                                format: int32
                                maximum: 10
                                minimum: 1
                                type: integer
                              name:
                                description: name identifies the gate. It must be
                                  unique across all steps.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: 'status, scale and finalizers are reserved
                                    for subresources: give the gate another name'
                                  rule: '!(self in [''status'', ''scale'', ''finalizers''])'
                              onTimeout:
                                default: Hold
                                description: |-
                                  onTimeout is the action to take when nobody answers within timeout. A timeout never
                                  approves a release.
                                enum:
                                - Hold
                                - Rollback
                                type: string
                              timeout:
                                description: timeout is how long to wait after asking.
                                  By default there is no limit.
                                maxLength: 24
                                type: string
                                x-kubernetes-validations:
                                - message: 'a duration is written as 90s, 10m or 1h30m:
                                    up to four numbers, each followed by h, m, s or
                                    ms'
                                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                            required:
                            - name
                            type: object
                            x-kubernetes-validations:
                            - fieldPath: .minApprovals
                              message: 'a gate with channelRef needs one approval,
                                since a system approves once: omit minApprovals, and
                                use a separate gate for people'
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
                            hold is the minimum time to stay at this step. It starts when Weir has verified the
                            step's traffic, and it must pass without interruption.
                          maxLength: 24
                          type: string
                          x-kubernetes-validations:
                          - message: 'a duration is written as 90s, 10m or 1h30m:
                              up to four numbers, each followed by h, m, s or ms'
                            rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                        jobs:
                          description: |-
                            jobs lists smoke tests. Each one runs a Job from the template of a CronJob and passes
                            when the Job completes. Jobs run in parallel with hold and analysis. Names must be
                            unique across all steps.
                          items:
                            description: JobGate runs a Job once per release, after
                              Weir has verified the step's traffic.
                            properties:
                              cronJobRef:
                                description: |-
                                  cronJobRef names a CronJob in the Rollout's namespace. The CronJob must opt in with
                                  spec.suspend: true and the label weir.dev/gate: "true".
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
                                description: name identifies the gate. It must be
                                  unique across all steps.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              timeout:
                                description: timeout is how long the Job may run before
                                  the gate fails. Defaults to 30m.
                                maxLength: 24
                                type: string
                                x-kubernetes-validations:
                                - message: 'timeout must be longer than zero: omit
                                    it for the default of 30m'
                                  rule: '!self.matches(''^[0hms]*$'')'
                                - message: 'a duration is written as 90s, 10m or 1h30m:
                                    up to four numbers, each followed by h, m, s or
                                    ms'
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
                        matches sends selected requests to the new version, regardless of the weight. Use it for
                        testers or for a group of users. A request must satisfy one of the matches, in addition
                        to the route's own rule.
                      items:
                        description: Match selects requests that satisfy all of its
                          conditions.
                        minProperties: 1
                        properties:
                          cookies:
                            description: |-
                              cookies matches a request cookie. Only one is allowed, because all cookies share one
                              header and a route can match only one pattern per header.
                            items:
                              description: ValueMatch matches the value of a header,
                                cookie or query parameter.
                              properties:
                                name:
                                  description: name of the header, cookie or parameter.
                                  maxLength: 128
                                  minLength: 1
                                  pattern: ^[-A-Za-z0-9!#$%&'*+.^_\x60|~]+$
                                  type: string
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value or regular expression
                                    to match.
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
                            description: headers matches request headers. Names are
                              case-insensitive.
                            items:
                              description: ValueMatch matches the value of a header,
                                cookie or query parameter.
                              properties:
                                name:
                                  description: name of the header, cookie or parameter.
                                  maxLength: 128
                                  minLength: 1
                                  pattern: ^[-A-Za-z0-9!#$%&'*+.^_\x60|~]+$
                                  type: string
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value or regular expression
                                    to match.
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
                            description: queryParams matches query parameters in the
                              URL.
                            items:
                              description: ValueMatch matches the value of a header,
                                cookie or query parameter.
                              properties:
                                name:
                                  description: name of the header, cookie or parameter.
                                  maxLength: 128
                                  minLength: 1
                                  pattern: ^[-A-Za-z0-9!#$%&'*+.^_\x60|~]+$
                                  type: string
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value or regular expression
                                    to match.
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
                        mirror sends copies of requests to the new version and discards its responses. The
                        analysis still counts them.
                      properties:
                        weight:
                          default: 100
                          description: weight is the percentage of requests to copy,
                            as a whole number.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                      type: object
                    name:
                      description: name is shown to people and stays with the step
                        when steps are edited.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    replicas:
                      anyOf:
                      - type: integer
                      - type: string
                      description: |-
                        replicas is the least size of the new version: a number of pods, or a
                        share of the workload's replicas such as "50%". It is a floor: the new
                        version always has the pods that its weight needs.
                      pattern: ^([0-9]|[1-9][0-9]|100)%$
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: replicas is a number of pods from 0, or a share of
                          the workload's replicas from '0%' to '100%'
                        rule: 'type(self) == string ? self.endsWith(''%'') : self
                          >= 0'
                    weight:
                      anyOf:
                      - type: integer
                      - type: string
                      description: |-
                        weight is the share of the traffic that the new version serves: a whole
                        percent from 0 to 100, or below one percent a string such as "0.1%".
                        Without routes the share is reached by the number of pods, at least one,
                        and the share that was reached is shown. Absent: 0.
                      pattern: ^0[.](0[1-9]|[1-9][0-9]?)%$
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: weight is in percent, from 0 to 100, as a number
                          such as 25; below one percent write a string such as '0.1%'
                        rule: 'type(self) == string ? self.startsWith(''0.'') && self.endsWith(''%'')
                          : self >= 0 && self <= 100'
                  type: object
                  x-kubernetes-validations:
                  - message: 'mirror is for a step of its own, before the canary''s
                      answers reach anybody: with weight or matches in the same step
                      nobody could tell its evidence from theirs'
                    rule: '!has(self.mirror) || !has(self.matches) && (!has(self.weight)
                      || type(self.weight) == int && self.weight == 0)'
                  - message: 'fault needs matches: it is for the canary''s requests
                      alone, which only then have a rule of their own'
                    rule: '!has(self.fault) || has(self.matches)'
                maxItems: 30
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: 'weights may not go down: each step states its whole exposure,
                    so repeat the weight that you want to keep (a step without weight
                    has weight 0)'
                  rule: 'self.map(s, !has(s.weight) ? 0.0 : type(s.weight) == int
                    ? double(s.weight) : 0.5).isSorted()'
                - message: 'the name of a step may be there only once: rename one
                    of the steps, or leave its name away'
                  rule: self.all(s, !has(s.name) || self.exists_one(t, has(t.name)
                    && t.name == s.name))
                - message: 'the name of an approval may be there only once in all
                    steps, since an Approval names its gate: rename one of them'
                  rule: self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a,
                    self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b,
                    b.name == a.name))))
                - message: 'the name of a job may be there only once in all steps,
                    since a release remembers by it what has passed: rename one of
                    them'
                  rule: self.all(s, !has(s.gates) || !has(s.gates.jobs) || s.gates.jobs.all(j,
                    self.exists_one(t, has(t.gates) && has(t.gates.jobs) && t.gates.jobs.exists(k,
                    k.name == j.name))))
              traffic:
                description: |-
                  traffic says which routes carry the workload's traffic. Absent: the share
                  of the new version is its share of the pods. It may not change while a
                  release is under way.
                properties:
                  otherCallers:
                    description: |-
                      otherCallers says who serves callers of the Service that do not pass the
                      routes. Absent: Stable.
                    enum:
                    - Stable
                    - Shared
                    type: string
                  previewServiceName:
                    description: |-
                      previewServiceName is the name of a Service that Weir makes, by which the new
                      version can be looked at before any user meets it. During a release it selects
                      the canary's pods, from before there is one; from a rollback on those of the
                      stable version; and between releases all pods of the workload. It has the ports
                      of the Services behind the routes, is never a backend of Weir's in a route, and
                      goes with the Rollout. A Service of that name must not exist. (Without routes
                      there is no preview: users meet a canary as soon as it has a pod.) Absent: none.
                    maxLength: 63
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  routeRefs:
                    description: |-
                      routeRefs name the routes. Every rule with a backend that is a Service
                      which selects the workload's pods is split. Their kind says who carries the
                      split: Gateway API (HTTPRoute, GRPCRoute), Istio (VirtualService) or Linkerd
                      (ServiceProfile).
                    items:
                      description: RouteReference names a route in the Rollout's namespace.
                      properties:
                        kind:
                          description: kind of the route.
                          enum:
                          - HTTPRoute
                          - GRPCRoute
                          - VirtualService
                          - ServiceProfile
                          type: string
                        name:
                          description: name of the route.
                          maxLength: 253
                          minLength: 1
                          type: string
                        ruleNames:
                          description: |-
                            ruleNames narrow the split to the rules of these names. Absent: every
                            rule with a backend of the workload.
                          items:
                            maxLength: 253
                            minLength: 1
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                      required:
                      - kind
                      - name
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  serviceRefs:
                    description: |-
                      serviceRefs narrow the split to backends of these names. Absent: every
                      Service behind the routes that selects the workload's pods.
                    items:
                      description: ServiceReference names a Service in the Rollout's
                        namespace.
                      properties:
                        name:
                          description: name of the Service.
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  sessionAffinity:
                    description: 'sessionAffinity keeps each user with one version,
                      by a cookie. Absent: off.'
                    properties:
                      cookieName:
                        description: |-
                          cookieName is the name of the cookie. Rollouts that share a host need different names.
                          Defaults to weir-<Rollout name>.
                        maxLength: 128
                        minLength: 1
                        pattern: ^[A-Za-z0-9][-A-Za-z0-9._]*$
                        type: string
                      maxAge:
                        description: |-
                          maxAge is how long a session lasts, in whole seconds. After that, the user is assigned a
                          version again. Defaults to 24h.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'maxAge must be at least one second, and in whole
                            seconds: omit it for the default of 24h'
                          rule: '!self.matches(''^[0hms]*$'') && !self.contains(''ms'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    type: object
                required:
                - routeRefs
                type: object
                x-kubernetes-validations:
                - fieldPath: .routeRefs
                  message: 'routeRefs are of one API: of VirtualServices, of ServiceProfiles,
                    or of HTTPRoutes and GRPCRoutes, since a mesh follows only one
                    of the two for a Service'
                  rule: self.routeRefs.all(r, r.kind == 'VirtualService') || self.routeRefs.all(r,
                    r.kind == 'ServiceProfile') || self.routeRefs.all(r, r.kind in
                    ['HTTPRoute', 'GRPCRoute'])
                - fieldPath: .previewServiceName
                  message: 'previewServiceName may not be the name of one of serviceRefs
                    or of its canary''s Service: the preview is a Service of its own'
                  rule: '!has(self.previewServiceName) || !has(self.serviceRefs) ||
                    self.serviceRefs.all(s, s.name != self.previewServiceName && s.name
                    + ''-canary'' != self.previewServiceName)'
                - fieldPath: .sessionAffinity
                  message: 'sessionAffinity needs a route of kind HTTPRoute or VirtualService:
                    gRPC clients keep no cookies, and a ServiceProfile has weights
                    and nothing else; leave it away, or use one of these kinds'
                  rule: '!has(self.sessionAffinity) || self.routeRefs.exists(r, r.kind
                    in [''HTTPRoute'', ''VirtualService''])'
                - fieldPath: .sessionAffinity
                  message: 'sessionAffinity needs otherCallers to be Stable: with
                    Shared the user''s Service serves both versions, to users of the
                    stable one, too'
                  rule: '!has(self.sessionAffinity) || !has(self.otherCallers) ||
                    self.otherCallers != ''Shared'''
              workloadRef:
                description: |-
                  workloadRef names the workload in the Rollout's namespace. It is
                  immutable. One workload has one Rollout; of two, the older one counts.
                properties:
                  apiVersion:
                    default: apps/v1
                    description: apiVersion of the workload.
                    enum:
                    - apps/v1
                    type: string
                  kind:
                    description: kind of the workload.
                    enum:
                    - Deployment
                    type: string
                  name:
                    description: name of the workload, in the namespace of the Rollout.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - kind
                - name
                type: object
                x-kubernetes-validations:
                - message: 'workloadRef is immutable: delete this Rollout and create
                    another'
                  rule: self == oldSelf
            required:
            - workloadRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .steps
              message: 'matches and mirror need spec.traffic.routeRefs: without routes
                there is nothing to tell requests apart by'
              rule: has(self.traffic) || !has(self.steps) || self.steps.all(s, !has(s.matches)
                && !has(s.mirror))
            - fieldPath: .steps
              message: 'a ServiceProfile has weights and nothing else: take matches
                and mirror out of the steps, or use an HTTPRoute with the Service
                as its parent'
              rule: '!has(self.steps) || !has(self.traffic) || !self.traffic.routeRefs.exists(r,
                r.kind == ''ServiceProfile'') || self.steps.all(s, !has(s.matches)
                && !has(s.mirror))'
            - fieldPath: .steps
              message: 'fault needs routes of kind VirtualService: no other kind has
                faults'
              rule: '!has(self.steps) || !self.steps.exists(s, has(s.fault)) || has(self.traffic)
                && self.traffic.routeRefs.all(r, r.kind == ''VirtualService'')'
          status:
            description: status is written by the controller alone. Nothing in it
              is a command.
            properties:
              analysis:
                description: analysis is the evidence behind the latest decision.
                properties:
                  estimatedTime:
                    description: |-
                      estimatedTime is when the analysis is expected to let the step continue, at the current
                      request rate. If a verdict would take too long, it is when the step continues without
                      one. It is unset if Weir cannot make an estimate.
                    format: date-time
                    type: string
                  message:
                    description: message is a human-readable explanation of the verdict.
                    maxLength: 1024
                    type: string
                  metrics:
                    description: metrics lists the verdict of each metric.
                    items:
                      description: MetricStatus is the verdict of one metric.
                      properties:
                        canary:
                          description: canary is the value observed for the canary,
                            such as "8/742".
                          maxLength: 64
                          type: string
                        message:
                          description: message explains the verdict.
                          maxLength: 256
                          type: string
                        name:
                          description: name of the metric.
                          maxLength: 320
                          type: string
                        stable:
                          description: stable is the value observed for the stable
                            version at the same time.
                          maxLength: 64
                          type: string
                        verdict:
                          description: verdict of the metric.
                          enum:
                          - Pass
                          - NoFailure
                          - Fail
                          - Inconclusive
                          - Unproven
                          - NoData
                          type: string
                      required:
                      - name
                      - verdict
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  reason:
                    description: reason is a machine-readable cause of the verdict.
                    maxLength: 64
                    type: string
                  verdict:
                    description: verdict is the worst verdict among the required metrics.
                    enum:
                    - Pass
                    - NoFailure
                    - Fail
                    - Inconclusive
                    - Unproven
                    - NoData
                    type: string
                  windowEnd:
                    description: windowEnd is the time of the newest data behind the
                      verdict.
                    format: date-time
                    type: string
                type: object
              canary:
                description: canary is the version being released, if any.
                properties:
                  availableReplicas:
                    description: availableReplicas is the number of available pods.
                    format: int32
                    type: integer
                  failedBefore:
                    description: |-
                      failedBefore is true if this version is running although it was once rolled back. This
                      happens when the workload is recreated with it, or rolls it out without Weir.
                    type: boolean
                  replicas:
                    description: replicas is the desired number of pods.
                    format: int32
                    type: integer
                  revision:
                    description: revision is the hash of the template.
                    maxLength: 63
                    type: string
                  trouble:
                    description: |-
                      trouble explains why the stable version cannot start pods while a new version is held.
                      An example is a deleted Secret.
                    maxLength: 256
                    type: string
                type: object
              conditions:
                description: |-
                  conditions holds Ready, Reconciling and Stalled, following the kstatus conventions.
                  Ready is False when someone needs to act. Its reason is the state of the release, and is
                  Stable when the workload runs the desired version.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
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
              exposure:
                description: exposure is the share of the traffic that goes to the
                  canary.
                properties:
                  accepted:
                    description: accepted is the share that the data plane has confirmed.
                    maxLength: 16
                    type: string
                  configured:
                    description: configured is the share written in the routes. Without
                      routes, it is the share of pods.
                    maxLength: 16
                    type: string
                  desired:
                    description: desired is the share that the release currently allows.
                    maxLength: 16
                    type: string
                  measured:
                    description: measured is the canary's share of the counted requests.
                    maxLength: 16
                    type: string
                  measuredRequests:
                    description: measuredRequests is the number of requests behind
                      the measured share.
                    format: int64
                    type: integer
                type: object
              history:
                description: history lists the results of recent releases, newest
                  first.
                items:
                  description: HistoryEntry is how one release ended.
                  properties:
                    approvers:
                      description: approvers are the people whose approvals counted.
                      items:
                        maxLength: 512
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: set
                    endTime:
                      description: endTime of the release.
                      format: date-time
                      type: string
                    message:
                      description: message explains the result.
                      maxLength: 2048
                      type: string
                    number:
                      description: number of the release.
                      format: int64
                      type: integer
                    result:
                      description: result of the release.
                      enum:
                      - Promoted
                      - RolledBack
                      - Superseded
                      - Aborted
                      type: string
                    revision:
                      description: revision that was released.
                      maxLength: 63
                      type: string
                    startTime:
                      description: startTime of the release.
                      format: date-time
                      type: string
                  required:
                  - number
                  - result
                  - revision
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              record:
                description: |-
                  record is internal state. It lets the controller resume after a restart and keeps a
                  former leader from writing.
                properties:
                  asleep:
                    description: |-
                      asleep is true if traffic was lowered because the workload was scaled to zero. When the
                      workload scales up again, stable pods start first.
                    type: boolean
                  core:
                    description: core is the hash of the canary's template, ignoring
                      changes that only restart pods.
                    maxLength: 63
                    type: string
                  desiredExtras:
                    description: |-
                      desiredExtras is a hash of the matches, mirror and fault that the canary is allowed to
                      have. Editing them in the step changes their hash.
                    maxLength: 32
                    type: string
                  desiredWeight:
                    description: desiredWeight is the allowed weight of the canary,
                      in parts per 10,000.
                    format: int32
                    type: integer
                  exposureSeq:
                    description: exposureSeq is the seq at which the allowed exposure
                      last changed.
                    format: int64
                    type: integer
                  jobs:
                    description: jobs is true if Jobs created by gates may still exist.
                    type: boolean
                  lowered:
                    description: |-
                      lowered is true if the canary's traffic was set to 0 during the step, because it lost
                      all its pods or the workload was scaled to zero.
                    type: boolean
                  lowerings:
                    description: |-
                      lowerings counts how often traffic was lowered in this release. The third time fails the
                      release.
                    format: int32
                    type: integer
                  releaseSeq:
                    description: releaseSeq is the seq at which the release started.
                    format: int64
                    type: integer
                  seq:
                    description: |-
                      seq counts the status writes that record a decision. Weir stamps every object it writes
                      with the current seq, and never overwrites an object that has a higher stamp.
                    format: int64
                    type: integer
                  standIn:
                    description: |-
                      standIn is the version that serves traffic while the stable version has no pods. It is
                      the canary, or a former canary that was rolled back or superseded.
                    maxLength: 63
                    type: string
                  stepsGeneration:
                    description: stepsGeneration is the generation of the Rollout
                      that the current steps come from.
                    format: int64
                    type: integer
                  term:
                    description: term identifies the current controller process.
                    maxLength: 128
                    type: string
                  termSeq:
                    description: termSeq is the seq at which the current controller
                      process took over.
                    format: int64
                    type: integer
                  unmet:
                    description: unmet is true if the release was rolled back before
                      any user could reach it.
                    type: boolean
                type: object
              release:
                description: release describes the current or most recent release.
                properties:
                  cause:
                    description: cause says why the release was rolled back.
                    enum:
                    - Failed
                    - UserAbort
                    - DeadlineExceeded
                    - Superseded
                    - Reverted
                    - TargetGone
                    - Deleted
                    type: string
                  change:
                    description: |-
                      change lists the images that differ from the stable version, such as "web 1.4.2 to
                      1.5.0". It is empty if the images are the same.
                    maxLength: 512
                    type: string
                  changeAuthor:
                    description: changeAuthor is the author of the change being released,
                      if known.
                    maxLength: 512
                    type: string
                  changeRef:
                    description: |-
                      changeRef is the value of the workload's weir.dev/change-ref annotation, such as a
                      commit hash.
                    maxLength: 256
                    type: string
                  changedBy:
                    description: |-
                      changedBy is the user who wrote the pod template, as recorded at admission. It can
                      differ from changeAuthor.
                    maxLength: 512
                    type: string
                  command:
                    description: command is the latest user decision that started,
                      promoted or ended the release.
                    properties:
                      action:
                        description: action is the requested action.
                        enum:
                        - Approve
                        - Reject
                        - Promote
                        - Abort
                        - Retry
                        type: string
                      approval:
                        description: approval is the name of the Approval. Weir acts
                          on each Approval only once.
                        maxLength: 253
                        type: string
                      username:
                        description: username is the user who requested the action.
                        maxLength: 512
                        type: string
                    type: object
                  deadline:
                    description: |-
                      deadline is when the step's pods and traffic must be in place. It is unset while the
                      progress deadline is not running.
                    format: date-time
                    type: string
                  drainUntil:
                    description: drainUntil is when the canary's pods may be removed
                      after losing their traffic.
                    format: date-time
                    type: string
                  exposedSeconds:
                    description: |-
                      exposedSeconds is how long the step had traffic before the workload was scaled to zero.
                      This time counts toward the step's hold when the workload scales up again.
                    format: int64
                    type: integer
                  failedRevision:
                    description: |-
                      failedRevision is the version that was rolled back. Weir does not retry it
                      automatically.
                    maxLength: 63
                    type: string
                  gates:
                    description: gates of the current step.
                    items:
                      description: GateStatus is one gate of the current step.
                      properties:
                        approvers:
                          description: approvers are the people whose approval counts.
                          items:
                            maxLength: 512
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                        askedAt:
                          description: |-
                            askedAt is when Weir asked for approval. For an analysis gate, it is the start of the
                            timeout, postponed by the time during which metrics were missing.
                          format: date-time
                          type: string
                        deadline:
                          description: deadline is when the gate times out.
                          format: date-time
                          type: string
                        job:
                          description: job is the name of the Job that the gate runs;
                            'kubectl logs job/NAME' shows its log.
                          maxLength: 63
                          type: string
                        message:
                          description: message says what the gate is waiting for or
                            why it failed.
                          maxLength: 256
                          type: string
                        name:
                          description: name of the gate, if it has one.
                          maxLength: 63
                          type: string
                        reason:
                          description: |-
                            reason explains why the gate is stuck: metrics are missing, the analysis ran out of
                            time, or the Job cannot be created.
                          enum:
                          - NoData
                          - NoVerdict
                          - FewRequests
                          - CannotRun
                          type: string
                        state:
                          description: state of the gate.
                          enum:
                          - Pending
                          - Waiting
                          - Passed
                          - Failed
                          type: string
                        type:
                          description: type of the gate.
                          enum:
                          - Hold
                          - Analysis
                          - Approval
                          - Job
                          type: string
                      required:
                      - state
                      - type
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  message:
                    description: message explains the cause.
                    maxLength: 2048
                    type: string
                  number:
                    description: number counts the releases of this Rollout, including
                      retries. Approvals refer to it.
                    format: int64
                    type: integer
                  position:
                    description: position is the current step and the number of steps,
                      as in "3/5".
                    maxLength: 16
                    type: string
                  reportedFailure:
                    description: |-
                      reportedFailure is why the analysis would have rolled the release back. It is set when
                      enforcement is Report.
                    maxLength: 1024
                    type: string
                  restartAt:
                    description: |-
                      restartAt is when Weir began to restart the stable pods. It is set if someone requests a
                      restart while another version is held.
                    format: date-time
                    type: string
                  secondPodAt:
                    description: |-
                      secondPodAt is when Weir requested a second canary pod because the first one looked
                      slightly worse than stable.
                    format: date-time
                    type: string
                  stableDownSince:
                    description: stableDownSince is when the stable version lost its
                      last available pod.
                    format: date-time
                    type: string
                  stage:
                    description: stage is the current phase of the release.
                    enum:
                    - Idle
                    - Progressing
                    - Promoting
                    - Adopting
                    - RollingBack
                    - Aborted
                    type: string
                  startTime:
                    description: startTime of the release.
                    format: date-time
                    type: string
                  stepIndex:
                    description: stepIndex is the zero-based index of the current
                      step.
                    format: int32
                    type: integer
                  stepName:
                    description: stepName is the name of the current step, if it has
                      one.
                    maxLength: 63
                    type: string
                  unprovenSteps:
                    description: |-
                      unprovenSteps counts the steps that continued without a verdict because the canary
                      received too few requests.
                    format: int32
                    type: integer
                  verifiedAt:
                    description: |-
                      verifiedAt is when Weir verified the step's traffic and started its gates. It is unset
                      while the traffic is not verified.
                    format: date-time
                    type: string
                type: object
              stable:
                description: stable is the current production version. It is empty
                  until the first version is up.
                properties:
                  availableReplicas:
                    description: availableReplicas is the number of available pods.
                    format: int32
                    type: integer
                  failedBefore:
                    description: |-
                      failedBefore is true if this version is running although it was once rolled back. This
                      happens when the workload is recreated with it, or rolls it out without Weir.
                    type: boolean
                  replicas:
                    description: replicas is the desired number of pods.
                    format: int32
                    type: integer
                  revision:
                    description: revision is the hash of the template.
                    maxLength: 63
                    type: string
                  trouble:
                    description: |-
                      trouble explains why the stable version cannot start pods while a new version is held.
                      An example is a deleted Secret.
                    maxLength: 256
                    type: string
                type: object
              traffic:
                description: traffic names the provider and the objects that split
                  the traffic.
                properties:
                  ports:
                    description: |-
                      ports says where the ports of the Services in front of the workload lead, as
                      they were when the stable version became that, such as web:80/TCP=8080.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  previewService:
                    description: previewService is the preview Service that was made,
                      or is about to be.
                    maxLength: 63
                    type: string
                  provider:
                    description: provider of the release under way, or of the last
                      one.
                    enum:
                    - GatewayAPI
                    - Istio
                    - Linkerd
                    - Kubernetes
                    type: string
                  routes:
                    description: routes that are split, as Kind/name.
                    items:
                      maxLength: 320
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: set
                  services:
                    description: services are the user's Services whose callers are
                      split.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                type: object
              waitingFor:
                description: waitingFor summarizes what the release is waiting for,
                  if anything.
                maxLength: 128
                type: string
              workload:
                description: workload is the observed state of the workload.
                properties:
                  hold:
                    description: hold is the method that keeps the workload from rolling
                      out new templates by itself.
                    enum:
                    - AdmissionPolicy
                    - Paused
                    type: string
                  observedGeneration:
                    description: observedGeneration is the generation of the workload
                      that this status describes.
                    format: int64
                    type: integer
                  uid:
                    description: uid of the workload.
                    maxLength: 64
                    type: string
                type: object
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name may not be off: the label weir.dev/rollout=off takes
            a workload out of Weir''s hands'
          rule: self.metadata.name != 'off'
        - message: 'metadata.name may have at most 52 characters: the names of other
            objects are made from it'
          rule: size(self.metadata.name) <= 52
        - fieldPath: .spec.traffic
          message: 'spec.traffic may not change while a release is under way: wait
            until it has ended, or abort it first'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.release) || !has(oldSelf.status.release.stage)
            || oldSelf.status.release.stage in [''Idle'', ''Aborted''] || (has(self.spec.traffic)
            ? has(oldSelf.spec.traffic) && self.spec.traffic == oldSelf.spec.traffic
            : !has(oldSelf.spec.traffic))'
    served: true
    storage: true
    subresources:
      status: {}

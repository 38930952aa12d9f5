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
          Rollout releases each new version of a workload in steps. Every step gives the version more traffic or pods and waits for its gates. A version that fails is rolled back.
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
            description: spec describes how the workload is released.
            properties:
              analysis:
                description: analysis names the metrics that Weir checks from the
                  first exposure until the promotion.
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
                    - message: falseRollbackRate is in percent, from 1 to 20, as a
                        number such as 5; below one percent write a string such as
                        '0.1%', from '0.01%' to '0.99%' with at most two decimals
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
                      timeout is how long a step waits for a verdict once its exposure is in effect. Defaults to 30m.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                  warmUp:
                    description: |-
                      warmUp is how long a pod of either version counts as cold after its first scrape, at most 4m. Comparisons ignore the latency, event counts and gauges of a cold pod. They count its errors only if its error rate is over 5 percentage points above the stable version's, 8 if most pods are cold, or 15 at full load. maxRatio counts all errors. Defaults to 60s.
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
                      scaleDownDelay is how long a version keeps its pods after a rollback has removed its traffic, so that requests in flight can finish. There is no delay without spec.traffic, or for pods that keep crashing. Defaults to 30s.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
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
                description: |-
                  deletionPolicy controls what happens if the Rollout is deleted while the workload's template is not the stable one, and no other Rollout takes the workload over. KeepStable leaves the workload paused, for later pushes too, if the version waits for a person, its turn or its first pod. Otherwise it restores the stable template if the new version was rolled back or has already run in a pod, and a version that arrives with the deletion gets an ordinary rolling update. KeepPaused always leaves the workload paused with the new template. Release starts an ordinary rolling update. A workload that someone else paused stays paused. Defaults to KeepStable.
                enum:
                - KeepStable
                - KeepPaused
                - Release
                type: string
              expedite:
                description: expedite names the releases that skip their steps. By
                  default, none does.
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
                      rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'') || duration(self)
                        <= duration(''168h'')'
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                type: object
              notifications:
                description: |-
                  notifications name the Channels that releases are reported to. Defaults to the cluster's default Channels.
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
                  onFailure controls what happens to a version that fails. Rollback removes its traffic and then its pods. Hold removes its traffic and keeps its pods for debugging. Hold only works with routeRefs and with otherCallers set to Stable, and does not apply to aborted releases. With a StatefulSet, Hold leaves the updated pods serving until you abort the release or revert the template. Defaults to Rollback.
                enum:
                - Rollback
                - Hold
                type: string
              onNewVersion:
                description: |-
                  onNewVersion controls what happens when a version is pushed during a release. With Supersede, Weir rolls the release back and releases the new version. With Queue, the release goes on until its promotion or rollback, and Weir then releases the newest version. A revert to the stable version ends the release either way. Defaults to Supersede.
                enum:
                - Supersede
                - Queue
                type: string
              onScaledToZero:
                description: |-
                  onScaledToZero controls what happens to a version that is pushed while the workload has zero replicas. With Hold, the version waits: on scale-up the stable version starts, and the release begins at its first step. With Promote, it becomes stable immediately, untested, skipping all steps and gates. Use Promote for workloads that run too rarely to finish a release. Defaults to Hold.
                enum:
                - Hold
                - Promote
                type: string
              onStableDown:
                description: |-
                  onStableDown controls a release while the stable version has no available pod. With Advance, the new version takes over the traffic, and steps do not wait for an analysis that has found no fault. Soak times, smoke tests and approvals still apply. With Hold, the steps run as written, so only the new version's share of requests is served. Defaults to Advance.
                enum:
                - Advance
                - Hold
                type: string
              paused:
                description: paused stops the release at its current step. It never
                  stops a rollback.
                type: boolean
              progressDeadline:
                description: |-
                  progressDeadline is how long a step may take to get its pods before the release fails. The clock stops while the release waits for a gate, is paused, or the cluster has no room. The workload's minReadySeconds is added. Defaults to the longest of 10m, the workload's progressDeadlineSeconds, and the time its startup probes allow.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'progressDeadline must be longer than zero: omit it to
                    use the default'
                  rule: '!self.matches(''^[0hms]*$'')'
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              propagationDelay:
                description: |-
                  propagationDelay is how long a load balancer may take to follow a change of a route, of a Service's selector or of its pods. Weir waits that long before it relies on such a change. A rollback still sets the weight to 0 at once. Defaults to 1m if status.traffic.loadBalancer is set, and otherwise to 0s, which turns the waits off.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'propagationDelay may be at most 1h, because a release
                    waits that long several times: use gates.hold for a longer step'
                  rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'') || duration(self)
                    <= duration(''1h'')'
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              readyWhen:
                description: |-
                  readyWhen controls whether tools such as Helm, Argo CD and Flux wait for a release. With Started, Ready is True during a release, so they do not. With Promoted, Ready is Unknown and Reconciling is True until the promotion, and Stalled is True after a rollback. Defaults to the chart's value readyWhen, which defaults to Started.
                enum:
                - Started
                - Promoted
                type: string
              releaseAfter:
                description: |-
                  releaseAfter names the Rollouts and CassandraRollouts that release a change first. A new version waits while one of them is degraded, or has a version that is waiting, in progress or rolled back. A predecessor in another cluster must also have promoted the same change. Rollbacks, reverts and restarts do not wait.
                items:
                  description: Predecessor is a Rollout or CassandraRollout that releases
                    a change first.
                  properties:
                    clusterRef:
                      description: clusterRef names the RemoteCluster in which the
                        predecessor runs. Defaults to this cluster.
                      properties:
                        name:
                          description: name of the RemoteCluster.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    hold:
                      description: hold is a soak time, which counts from the predecessor's
                        promotion.
                      maxLength: 24
                      type: string
                      x-kubernetes-validations:
                      - message: 'a duration is written as 90s, 10m or 1h30m: up to
                          four numbers, each followed by h, m, s or ms'
                        rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    kind:
                      description: kind is Rollout or CassandraRollout. Defaults to
                        Rollout.
                      enum:
                      - Rollout
                      - CassandraRollout
                      type: string
                    name:
                      description: name of the predecessor.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .name
                    message: 'write only the name, in lowercase, such as api: the
                      predecessor must be in the same namespace'
                    rule: self.name.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              rolloutClassName:
                description: |-
                  rolloutClassName names the RolloutClass that sets the policy and the defaults. Defaults to the class in the Namespace's label weir.dev/rollout-class, or else to the cluster's default class.
                maxLength: 63
                type: string
              sharedConfig:
                description: |-
                  sharedConfig names ConfigMaps and Secrets that all versions share, although the pod template has a checksum or their names have a hash. Weir does not keep their content with a version. A trailing * matches any suffix, so "*" alone turns that off for the workload.
                items:
                  maxLength: 253
                  type: string
                  x-kubernetes-validations:
                  - message: must be the name of a ConfigMap or Secret, its beginning
                      followed by *, or only *
                    rule: self.matches('^([a-z0-9*]|[a-z0-9][-.a-z0-9]*[a-z0-9*])$')
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              steps:
                description: |-
                  steps run in order. Each sets the exposure of the new version and then waits for its gates. If the last step has less than weight 100 (without traffic: 100% of the replicas), Weir appends one that does, unless capacity.type is Replace. Defaults to 1, 5, 25, 50 and 100 percent, and with Replace to 1, 5 and 25 percent.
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
                              - message: 'a duration is written as 90s, 10m or 1h30m:
                                  up to four numbers, each followed by h, m, s or
                                  ms'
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
                                description: name identifies the gate. It must be
                                  a DNS label, and unique across all steps.
                                maxLength: 63
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: use lowercase letters, digits and hyphens,
                                    and begin and end with a letter or digit, as in
                                    release-manager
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
                            hold is the soak time: the minimum time to stay at this step. It starts when Weir has verified the step's traffic, and it must pass without interruption.
                          maxLength: 24
                          type: string
                          x-kubernetes-validations:
                          - message: 'a duration is written as 90s, 10m or 1h30m:
                              up to four numbers, each followed by h, m, s or ms'
                            rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                        jobs:
                          description: |-
                            jobs lists smoke tests. Each one runs a Job from the template of a CronJob and passes when the Job completes. Jobs run in parallel with hold and analysis. Names must be unique across all steps.
                          items:
                            description: JobGate runs a Job once per release, after
                              Weir has verified the step's traffic.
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
                                description: name identifies the gate. It must be
                                  a DNS label, and unique across all steps.
                                maxLength: 63
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: use lowercase letters, digits and hyphens,
                                    and begin and end with a letter or digit, as in
                                    smoke-test
                                  rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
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
                        matches sends selected requests to the new version, regardless of the weight. Use it for testers or for a group of users. A request must satisfy one of the matches, in addition to the route's own rule.
                      items:
                        description: Match selects requests that satisfy all of its
                          conditions.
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
                                  - message: use letters, digits and punctuation that
                                      HTTP allows in a header name, without spaces
                                      or colons, as in X-Canary
                                    rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value to match, or a regular
                                    expression in RE2 syntax.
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
                                  type: string
                                  x-kubernetes-validations:
                                  - message: use letters, digits and punctuation that
                                      HTTP allows in a header name, without spaces
                                      or colons, as in X-Canary
                                    rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value to match, or a regular
                                    expression in RE2 syntax.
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
                                  type: string
                                  x-kubernetes-validations:
                                  - message: use letters, digits and punctuation that
                                      HTTP allows in a header name, without spaces
                                      or colons, as in X-Canary
                                    rule: self.matches('^[-A-Za-z0-9!#$%&\x27*+.^_\x60|~]+$')
                                type:
                                  default: Exact
                                  description: type says how the value is compared.
                                  enum:
                                  - Exact
                                  - RegularExpression
                                  type: string
                                value:
                                  description: value is the value to match, or a regular
                                    expression in RE2 syntax.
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
                          description: weight is the percentage of requests to copy,
                            as a whole number.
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
                      - message: use lowercase letters, digits and hyphens, and begin
                          and end with a letter or digit, as in first-users
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    replicas:
                      anyOf:
                      - type: integer
                      - type: string
                      description: |-
                        replicas is the minimum size of the new version: a number of pods, or a percentage of the workload's replicas such as "50%". Weir adds pods if the weight needs more.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: replicas is a number of pods from 0, or a share of
                          the workload's replicas from '0%' to '100%' without decimals,
                          such as 2 or '50%'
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
                          such as 25, without quotes or a percent sign; below one
                          percent, write a string such as '0.1%', from '0.01%' to
                          '0.99%' with at most two decimals
                        rule: 'type(self) in [string] ? self in [''0.1%'',''0.2%'',''0.3%'',''0.4%'',''0.5%'',''0.6%'',''0.7%'',''0.8%'',''0.9%'',''0.01%'',''0.02%'',''0.03%'',''0.04%'',''0.05%'',''0.06%'',''0.07%'',''0.08%'',''0.09%'',''0.10%'',''0.11%'',''0.12%'',''0.13%'',''0.14%'',''0.15%'',''0.16%'',''0.17%'',''0.18%'',''0.19%'',''0.20%'',''0.21%'',''0.22%'',''0.23%'',''0.24%'',''0.25%'',''0.26%'',''0.27%'',''0.28%'',''0.29%'',''0.30%'',''0.31%'',''0.32%'',''0.33%'',''0.34%'',''0.35%'',''0.36%'',''0.37%'',''0.38%'',''0.39%'',''0.40%'',''0.41%'',''0.42%'',''0.43%'',''0.44%'',''0.45%'',''0.46%'',''0.47%'',''0.48%'',''0.49%'',''0.50%'',''0.51%'',''0.52%'',''0.53%'',''0.54%'',''0.55%'',''0.56%'',''0.57%'',''0.58%'',''0.59%'',''0.60%'',''0.61%'',''0.62%'',''0.63%'',''0.64%'',''0.65%'',''0.66%'',''0.67%'',''0.68%'',''0.69%'',''0.70%'',''0.71%'',''0.72%'',''0.73%'',''0.74%'',''0.75%'',''0.76%'',''0.77%'',''0.78%'',''0.79%'',''0.80%'',''0.81%'',''0.82%'',''0.83%'',''0.84%'',''0.85%'',''0.86%'',''0.87%'',''0.88%'',''0.89%'',''0.90%'',''0.91%'',''0.92%'',''0.93%'',''0.94%'',''0.95%'',''0.96%'',''0.97%'',''0.98%'',''0.99%'']
                          : self >= 0 && self <= 100'
                  type: object
                  x-kubernetes-validations:
                  - message: 'mirror needs a separate step without weight or matches:
                      the analysis cannot tell mirrored requests from real ones'
                    rule: '!has(self.mirror) || !has(self.matches) && (!has(self.weight)
                      || type(self.weight) == int && self.weight == 0)'
                  - message: 'fault needs matches: Weir injects faults only into requests
                      that match'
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
                - message: 'step names must be unique: rename one of the steps, or
                    omit its name'
                  rule: self.all(s, !has(s.name) || self.exists_one(t, has(t.name)
                    && t.name == s.name))
                - message: 'approval names must be unique across all steps: rename
                    one of them'
                  rule: self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a,
                    self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b,
                    b.name == a.name))))
                - message: 'job names must be unique across all steps: rename one
                    of them'
                  rule: self.all(s, !has(s.gates) || !has(s.gates.jobs) || s.gates.jobs.all(j,
                    self.exists_one(t, has(t.gates) && has(t.gates.jobs) && t.gates.jobs.exists(k,
                    k.name == j.name))))
              syncID:
                description: |-
                  syncID is any text that changes with every push, such as Helm's release revision or a commit hash. It starts nothing. A change gives this object a new generation, so tools do not take the status from before the push for the result of the push.
                maxLength: 512
                type: string
              traffic:
                description: |-
                  traffic names the routes or Services that carry the workload's traffic. If omitted, the new version gets traffic in proportion to its pods. A change during a release starts it over.
                properties:
                  ignoreUnreadablePolicies:
                    description: |-
                      ignoreUnreadablePolicies names kinds of policy that apply to none of the workload's rules and Services, by their CRDs, such as logins.example.com. If Weir cannot list such a kind, it releases as if there were no objects of it. By default, it then refuses to copy a named rule for matches or sessions. A policy that Weir can read always counts.
                    items:
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - message: use the name of the CRD, as in logins.example.com
                        rule: self.matches('^[a-z0-9-]+([.][a-z0-9-]+)+$')
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  otherCallers:
                    description: |-
                      otherCallers selects the version for clients that call the Service directly and bypass the routes: Stable, or Shared for both versions. With Shared, the weights do not limit the canary's traffic: it also gets its share by pods of what the routes send to the Service. It requires routeRefs. Defaults to Stable.
                    enum:
                    - Stable
                    - Shared
                    type: string
                  previewServiceName:
                    description: |-
                      previewServiceName names a Service that Weir creates so that you can test the new version before it gets traffic. It selects the new version during a release, the stable version during a rollback, and all pods of the workload otherwise. It has the ports of the workload's Services and is deleted with the Rollout. Weir never adds it to a route. The name must not be in use. By default there is no preview.
                    maxLength: 63
                    type: string
                    x-kubernetes-validations:
                    - message: use lowercase letters, digits and hyphens, begin with
                        a letter, and end with a letter or digit, as in web-preview
                      rule: self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
                  routeRefs:
                    description: |-
                      routeRefs name the routes to split. Weir splits every rule that leads to a Service of the workload. The kind selects the provider: Gateway API (HTTPRoute, GRPCRoute), Istio (VirtualService), Linkerd (ServiceProfile) or an Ingress controller (Ingress). If omitted, serviceRefs is required.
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
                          - Ingress
                          type: string
                        name:
                          description: name of the route.
                          maxLength: 253
                          minLength: 1
                          type: string
                        ruleNames:
                          description: |-
                            ruleNames limit the split to the named rules. Defaults to every rule that leads to the workload.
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
                      x-kubernetes-validations:
                      - fieldPath: .ruleNames
                        message: 'the rules of an Ingress have no names: remove ruleNames;
                          Weir splits every path that leads to a Service of the workload'
                        rule: self.kind != 'Ingress' || !has(self.ruleNames)
                    maxItems: 8
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  serviceRefs:
                    description: |-
                      serviceRefs name Services of the workload. With routeRefs, they limit the split to these backends; the default is every backend that selects the workload's pods. Without routeRefs, Weir switches the selectors of these Services: to the stable version at weight 0, to both versions at 1 to 99, and to the new version at 100.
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
                    description: sessionAffinity uses a cookie to keep each user on
                      one version. It is off by default.
                    properties:
                      cookieName:
                        description: |-
                          cookieName is the name of the cookie. Rollouts that share a host need different names. Defaults to weir-ROLLOUT_NAME.
                        maxLength: 128
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: use letters, digits, hyphens, dots and underscores,
                            and begin with a letter or digit, as in weir-checkout
                          rule: self.matches('^[A-Za-z0-9][-A-Za-z0-9._]*$')
                      maxAge:
                        description: |-
                          maxAge is how long a session lasts, in whole seconds. After that, the user is assigned a version again. Defaults to 24h.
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
                type: object
                x-kubernetes-validations:
                - message: 'traffic needs routeRefs or serviceRefs: use serviceRefs
                    alone for a Service that has no route'
                  rule: has(self.routeRefs) || has(self.serviceRefs) && size(self.serviceRefs)
                    > 0
                - fieldPath: .otherCallers
                  message: 'otherCallers applies to clients that bypass the routes:
                    remove it, or add routeRefs'
                  rule: '!has(self.otherCallers) || has(self.routeRefs)'
                - fieldPath: .routeRefs
                  message: 'routeRefs must all have the same kind: only HTTPRoute
                    and GRPCRoute can be combined'
                  rule: '!has(self.routeRefs) || self.routeRefs.all(r, r.kind == self.routeRefs[0].kind)
                    || self.routeRefs.all(r, r.kind in [''HTTPRoute'', ''GRPCRoute''])'
                - fieldPath: .previewServiceName
                  message: 'previewServiceName may not be the name of one of serviceRefs
                    or of its canary''s Service: the preview is a Service of its own'
                  rule: '!has(self.previewServiceName) || !has(self.serviceRefs) ||
                    self.serviceRefs.all(s, s.name != self.previewServiceName && s.name
                    + ''-canary'' != self.previewServiceName)'
                - fieldPath: .sessionAffinity
                  message: 'sessionAffinity needs a route of kind HTTPRoute or VirtualService:
                    remove it, or use one of these kinds; with an Ingress, use the
                    controller''s own cookie affinity'
                  rule: '!has(self.sessionAffinity) || has(self.routeRefs) && self.routeRefs.exists(r,
                    r.kind in [''HTTPRoute'', ''VirtualService''])'
                - fieldPath: .sessionAffinity
                  message: 'sessionAffinity needs otherCallers to be Stable: with
                    Shared, users of the stable version would also reach the new one'
                  rule: '!has(self.sessionAffinity) || !has(self.otherCallers) ||
                    self.otherCallers != ''Shared'''
              versionedConfigMaps:
                description: |-
                  versionedConfigMaps names ConfigMaps of the pod template whose edits start a release, even without a checksum in the template. A trailing * matches any suffix. It needs MutatingAdmissionPolicy.
                items:
                  maxLength: 253
                  type: string
                  x-kubernetes-validations:
                  - message: must be the name of a ConfigMap, or its beginning followed
                      by *
                    rule: self.matches('^([a-z0-9]|[a-z0-9][-.a-z0-9]*[a-z0-9*])$')
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              watchAfterPromotion:
                description: |-
                  watchAfterPromotion is how long Weir watches pods and metrics after a promotion. If the service does clearly worse than before the release, Weir sets the condition Degraded and notifies, but does not roll back. Defaults to 30m, and to 90m for the metrics if a gauge has a limit. 0s turns it off.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'watchAfterPromotion may be at most 24h: use an alert to
                    watch the service for longer'
                  rule: '!self.matches(''^([0-9]{1,5}(h|m|s|ms)){1,4}$'') || duration(self)
                    <= duration(''24h'')'
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              workloadRef:
                description: |-
                  workloadRef names a workload in the Rollout's namespace. It is immutable. If two Rollouts name the same workload, the older one manages it.
                properties:
                  apiVersion:
                    default: apps/v1
                    description: apiVersion of the workload.
                    enum:
                    - apps/v1
                    type: string
                  kind:
                    description: kind of the workload. The pods of a StatefulSet are
                      replaced in place, from the highest ordinal down.
                    enum:
                    - Deployment
                    - StatefulSet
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
                    another. To follow a renamed workload, run ''kubectl delete rollouts.weir.dev
                    NAME'' and apply again, or rename the Rollout too'
                  rule: self == oldSelf
            required:
            - workloadRef
            type: object
            x-kubernetes-validations:
            - fieldPath: .steps
              message: 'matches and mirror need spec.traffic.routeRefs: only a route
                can tell requests apart'
              rule: has(self.traffic) && has(self.traffic.routeRefs) || !has(self.steps)
                || self.steps.all(s, !has(s.matches) && !has(s.mirror))
            - fieldPath: .steps
              message: 'a ServiceProfile supports only weights: remove matches and
                mirror from the steps, or use an HTTPRoute with the Service as its
                parent'
              rule: '!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs)
                || !self.traffic.routeRefs.exists(r, r.kind == ''ServiceProfile'')
                || self.steps.all(s, !has(s.matches) && !has(s.mirror))'
            - fieldPath: .steps
              message: 'fault needs routes of kind VirtualService: no other kind can
                inject faults'
              rule: '!has(self.steps) || !self.steps.exists(s, has(s.fault)) || has(self.traffic)
                && has(self.traffic.routeRefs) && self.traffic.routeRefs.all(r, r.kind
                == ''VirtualService'')'
            - fieldPath: .steps
              message: 'an Ingress supports only whole percentages: use a weight of
                1 or more, or an HTTPRoute'
              rule: '!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs)
                || !self.traffic.routeRefs.exists(r, r.kind == ''Ingress'') || self.steps.all(s,
                !has(s.weight) || type(s.weight) == int)'
            - fieldPath: .steps
              message: 'with an Ingress, a step can match only one header (none on
                an AWS ALB) and cannot mirror: use a gateway that supports more'
              rule: '!has(self.steps) || !has(self.traffic) || !has(self.traffic.routeRefs)
                || !self.traffic.routeRefs.exists(r, r.kind == ''Ingress'') || self.steps.all(s,
                !has(s.mirror) && (!has(s.matches) || size(s.matches) == 1 && s.matches.all(m,
                has(m.headers) && size(m.headers) == 1 && !has(m.cookies) && !has(m.queryParams))))'
            - fieldPath: .traffic
              message: 'a StatefulSet''s traffic is not split: remove traffic, and
                let the steps count pods'
              rule: self.workloadRef.kind != 'StatefulSet' || !has(self.traffic)
            - fieldPath: .capacity
              message: 'a StatefulSet''s pods are always replaced in place: remove
                capacity'
              rule: self.workloadRef.kind != 'StatefulSet' || !has(self.capacity)
            - fieldPath: .onScaledToZero
              message: 'a StatefulSet without pods always takes its newest template:
                remove onScaledToZero'
              rule: self.workloadRef.kind != 'StatefulSet' || !has(self.onScaledToZero)
            - fieldPath: .onNewVersion
              message: 'a StatefulSet can update pods only to its newest template,
                so it cannot queue one: remove onNewVersion'
              rule: self.workloadRef.kind != 'StatefulSet' || !has(self.onNewVersion)
                || self.onNewVersion != 'Queue'
            - fieldPath: .onNewVersion
              message: 'capacity.type Replace ends with a rolling update to the newest
                template, so it cannot queue one: remove onNewVersion, or use Surge'
              rule: '!has(self.capacity) || !has(self.capacity.type) || self.capacity.type
                != ''Replace'' || !has(self.onNewVersion) || self.onNewVersion !=
                ''Queue'''
            - fieldPath: .capacity
              message: 'capacity.type Replace cannot switch Services between full
                sets of pods: use traffic.routeRefs, remove traffic, or use Surge'
              rule: '!has(self.capacity) || !has(self.capacity.type) || self.capacity.type
                != ''Replace'' || !has(self.traffic) || has(self.traffic.routeRefs)'
          status:
            description: status is the observed state. Only the controller writes
              it.
            properties:
              analysis:
                description: analysis is the evidence behind the latest decision.
                properties:
                  estimatedTime:
                    description: |-
                      estimatedTime is when the analysis is expected to let the step continue, at the current request rate. If a verdict would take too long, it is when the step continues without one. It is unset if Weir cannot make an estimate.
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
                        canaryP95:
                          description: canaryP95 estimates the 95th percentile of
                            a Latency for the canary, such as "42ms" or ">250ms".
                          maxLength: 64
                          type: string
                        canaryValue:
                          description: canaryValue is the canary's result in the form
                            that is easiest to compare, such as "1.1%".
                          maxLength: 64
                          type: string
                        decisive:
                          description: decisive is true for the one metric that a
                            failed analysis is attributed to.
                          type: boolean
                        message:
                          description: message explains the verdict.
                          maxLength: 256
                          type: string
                        name:
                          description: name of the metric.
                          maxLength: 320
                          type: string
                        note:
                          description: note qualifies canaryValue and stableValue,
                            as in "limit 1%".
                          maxLength: 256
                          type: string
                        slice:
                          description: slice is set if the values describe only one
                            slice, such as "POST /checkout".
                          maxLength: 96
                          type: string
                        stable:
                          description: stable is the value observed for the stable
                            version at the same time.
                          maxLength: 64
                          type: string
                        stableP95:
                          description: stableP95 is the same for the stable version.
                          maxLength: 64
                          type: string
                        stableValue:
                          description: stableValue is the same for the stable version.
                          maxLength: 64
                          type: string
                        threshold:
                          description: threshold is the duration above which a Latency
                            counts an event of the canary as slow, such as "250ms".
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
                  slices:
                    description: slices lists the slices in which the canary does
                      worst, worst first.
                    items:
                      description: SliceStatus compares the versions in the events
                        that have the same values of a metric's "by" labels.
                      properties:
                        canaryValue:
                          description: canaryValue is the canary's share of bad events,
                            such as "12%", "12% refused" or "12% over 250ms".
                          maxLength: 64
                          type: string
                        events:
                          description: events is the number of the canary's events
                            behind canaryValue.
                          format: int64
                          type: integer
                        metric:
                          description: metric is the name of the metric.
                          maxLength: 320
                          type: string
                        name:
                          description: name consists of the label values, as in "POST
                            /checkout".
                          maxLength: 96
                          type: string
                        stableValue:
                          description: stableValue is the stable version's share at
                            the same time.
                          maxLength: 64
                          type: string
                        verdict:
                          description: verdict is Fail, Inconclusive while the slice
                            looks worse without proof, or NoFailure.
                          enum:
                          - Pass
                          - NoFailure
                          - Fail
                          - Inconclusive
                          - Unproven
                          - NoData
                          type: string
                      required:
                      - metric
                      - name
                      - verdict
                      type: object
                    maxItems: 5
                    type: array
                    x-kubernetes-list-type: atomic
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
                      failedBefore is true if this version is running although it was once rolled back. This happens when the workload is recreated with it, or rolls it out without Weir.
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
                      trouble explains why the stable version cannot start pods while a new version is held. An example is a deleted Secret.
                    maxLength: 256
                    type: string
                type: object
              class:
                description: class is the Rollout's class, if it has one.
                properties:
                  generation:
                    description: generation of the class at the last status update.
                      An edit of the class alone causes no update.
                    format: int64
                    type: integer
                  name:
                    description: name of the RolloutClass.
                    maxLength: 63
                    type: string
                type: object
              conditions:
                description: |-
                  conditions holds Ready, Reconciling and Stalled, following the kstatus conventions and spec.readyWhen. The reason of Ready is the state of the release. Released is True if the workload runs the desired version. Degraded is True while the service is unhealthy.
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
              exposure:
                description: exposure is the share of the traffic that goes to the
                  canary.
                properties:
                  accepted:
                    description: |-
                      accepted is the share that the data plane has confirmed. It is "unknown" if Weir cannot tell which share the data plane has now.
                    maxLength: 16
                    type: string
                  configured:
                    description: |-
                      configured is the share written in the routes. Without routes, it is the share of pods. With otherCallers set to Shared, it includes the canary's share of the pods behind the Service. It is empty if Weir cannot read the routes.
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
                  message:
                    description: message says why the data plane has not confirmed
                      the configured share.
                    maxLength: 2048
                    type: string
                  notMeasured:
                    description: notMeasured says why Weir cannot measure the share
                      of a route, and what to set.
                    maxLength: 2048
                    type: string
                  rejectedGeneration:
                    description: rejectedGeneration is the Rollout's generation at
                      the time of the rejection.
                    format: int64
                    type: integer
                  rejection:
                    description: |-
                      rejection is why Weir has undone a change of the routes, usually in the data plane's words. The release is blocked until the Rollout's spec changes.
                    maxLength: 2048
                    type: string
                type: object
              history:
                description: history lists the results of recent releases, newest
                  first.
                items:
                  description: HistoryEntry is how one release ended.
                  properties:
                    approvers:
                      description: approvers are the users whose approvals counted.
                      items:
                        maxLength: 512
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: set
                    brief:
                      description: |-
                        brief is true if the failure was too short to tell an outage from a fault of the version. The version's next release stays longer at 100 percent.
                      type: boolean
                    bypassed:
                      description: bypassed is true if the workload rolled the version
                        out without Weir.
                      type: boolean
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
                    core:
                      description: core is the hash of the template without its restart
                        annotations.
                      maxLength: 63
                      type: string
                    endTime:
                      description: endTime of the release.
                      format: date-time
                      type: string
                    expeditedBy:
                      description: expeditedBy is the user who exempted the release
                        from Freezes, windows, predecessors and the queue.
                      maxLength: 512
                      type: string
                    goesBack:
                      description: goesBack is true if the release brought back an
                        earlier stable version, or followed a predecessor that did.
                      type: boolean
                    held:
                      description: held is true if the version looked harmful when
                        its release ended. It then needs a retry, like a failed one.
                      type: boolean
                    message:
                      description: message explains the result.
                      maxLength: 2048
                      type: string
                    number:
                      description: number of the release.
                      format: int64
                      type: integer
                    outage:
                      description: |-
                        outage is true if the stable version failed as much after the rollback, or if brief is true. The version then does not count as failed.
                      type: boolean
                    refused:
                      description: refused is true if the release was not started,
                        because its version had failed before.
                      type: boolean
                    replaced:
                      description: replaced is the revision that was stable until
                        this promotion.
                      maxLength: 63
                      type: string
                    replacedCore:
                      description: replacedCore is the core hash of the replaced revision.
                      maxLength: 63
                      type: string
                    replacedFailing:
                      description: replacedFailing is true if the analysis had shown
                        the replaced version to fail. A return to it takes all steps.
                      type: boolean
                    replacedVersionHash:
                      description: replacedVersionHash is the version hash of the
                        replaced revision.
                      maxLength: 63
                      type: string
                    result:
                      description: result of the release.
                      enum:
                      - Promoted
                      - RolledBack
                      - Superseded
                      - Aborted
                      type: string
                    returnedInFreeze:
                      description: |-
                        returnedInFreeze is true if the release brought the previous stable version back during a Freeze. The version that it replaced waits for Freezes.
                      type: boolean
                    revert:
                      description: revert is true if spec.expedite.revertsWithin exempted
                        the release from all gates and Freezes.
                      type: boolean
                    revision:
                      description: revision that was released.
                      maxLength: 63
                      type: string
                    skippedApprovals:
                      description: skippedApprovals are the approval gates that were
                        removed or skipped during the release.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 124
                      type: array
                      x-kubernetes-list-type: set
                    startTime:
                      description: startTime of the release.
                      format: date-time
                      type: string
                    tag:
                      description: tag is the image tag of the version, if that tells
                        it from the version before it.
                      maxLength: 128
                      type: string
                    versionHash:
                      description: |-
                        versionHash is like core, but also ignores informational labels and annotations, such as helm.sh/chart. It is unset if the template has none.
                      maxLength: 63
                      type: string
                  required:
                  - number
                  - result
                  - revision
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              next:
                description: next is the version whose release waits for a Freeze,
                  a slot or a predecessor, if any.
                properties:
                  reason:
                    description: reason is Frozen, Queued, WaitingForPredecessor or,
                      for a MetricSource, WaitingForEvidence.
                    maxLength: 64
                    type: string
                  revert:
                    description: revert is true if the release will be a revert. Reverts
                      have a queue of their own.
                    type: boolean
                  revision:
                    description: revision of the version.
                    maxLength: 63
                    type: string
                  since:
                    description: since is when this revision began to wait.
                    format: date-time
                    type: string
                type: object
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              promotedCounters:
                description: |-
                  promotedCounters holds release.counters of the latest promoted releases, newest first. It shows what is normal for new pods. While it is empty, only trouble that does not fade holds a release.
                items:
                  description: CanaryCounters records how the counters of one release's
                    canary differed from the stable version's.
                  properties:
                    differences:
                      description: differences lists the counters that looked different
                        at some time, with or without proof.
                      items:
                        description: CounterDifference is a counter in which a canary
                          differed from the stable version.
                        properties:
                          lower:
                            description: lower is true if the canary counted less
                              than the stable version.
                            type: boolean
                          name:
                            description: name of the counter, with the labels that
                              hold an outcome.
                            maxLength: 128
                            type: string
                          peakPerHour:
                            description: |-
                              peakPerHour is the canary's highest rate over two minutes, in events per pod and hour. It is set if the canary counted more than the stable version.
                            format: int64
                            type: integer
                          trouble:
                            description: trouble is true if the counter counts errors
                              or the like. Such entries take precedence in a full
                              list.
                            type: boolean
                        required:
                        - name
                        type: object
                      maxItems: 48
                      type: array
                      x-kubernetes-list-type: atomic
                    release:
                      description: release is the number of the release.
                      format: int64
                      type: integer
                  required:
                  - release
                  type: object
                maxItems: 3
                type: array
                x-kubernetes-list-type: atomic
              pushes:
                description: |-
                  pushes lists the latest pushes, newest first. Rollouts that name this object in spec.releaseAfter look for their change here.
                items:
                  description: Push is a write that gave a workload another version
                    or another weir.dev/change-ref annotation.
                  properties:
                    changeRef:
                      description: changeRef is the value of the workload's weir.dev/change-ref
                        annotation.
                      maxLength: 256
                      type: string
                    degraded:
                      description: degraded is true if the version was still degraded
                        when it was replaced, or when its watch ended.
                      type: boolean
                    imagesHash:
                      description: imagesHash is the hash of the template's images.
                        It is unset for a ring.
                      maxLength: 63
                      type: string
                    promotionTime:
                      description: promotionTime is when the version became stable.
                        It is unset if the version has not.
                      format: date-time
                      type: string
                    revert:
                      description: revert is true if the push went back to a version
                        that is or was stable.
                      type: boolean
                    time:
                      description: time is when Weir first saw the push.
                      format: date-time
                      type: string
                    versionHash:
                      description: versionHash is the hash of the template, without
                        restart annotations and informational labels.
                      maxLength: 63
                      type: string
                    withdrawn:
                      description: withdrawn is true if a later push has reverted
                        this one.
                      type: boolean
                  required:
                  - time
                  - versionHash
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              record:
                description: |-
                  record is internal state. It lets the controller resume after a restart and keeps a former leader from writing.
                properties:
                  acceptedSeq:
                    description: acceptedSeq is the latest exposureSeq whose weight
                      the data plane has accepted.
                    format: int64
                    type: integer
                  asleep:
                    description: |-
                      asleep is true if the canary's traffic was removed because the workload was scaled to zero. When the workload scales up again, stable pods start first. They also do after a restore.
                    type: boolean
                  bypassed:
                    description: bypassed is true if the workload began to roll the
                      version out before its gates had passed.
                    type: boolean
                  capacity:
                    description: capacity is the capacity.type that the release began
                      with. Defaults to Surge.
                    enum:
                    - Surge
                    - Replace
                    type: string
                  classRevision:
                    description: classRevision identifies the class, and its generation,
                      that the current steps come from.
                    maxLength: 128
                    type: string
                  configSharedSince:
                    description: |-
                      configSharedSince is the time from which stable pods may have started with the configuration of a newer template, because both name the same ConfigMap or Secret.
                    format: date-time
                    type: string
                  core:
                    description: core is the hash of the canary's template, ignoring
                      changes that only restart pods.
                    maxLength: 63
                    type: string
                  desiredExtras:
                    description: |-
                      desiredExtras is a hash of the matches, mirror and fault that the canary is allowed to have. Editing them in the step changes their hash.
                    maxLength: 32
                    type: string
                  desiredWeight:
                    description: desiredWeight is the allowed weight of the canary,
                      in parts per 10,000.
                    format: int32
                    type: integer
                  early:
                    description: early is true if the release began before spec.releaseAfter
                      allowed it any pods, and has not served yet.
                    type: boolean
                  exposureSeq:
                    description: exposureSeq is the seq at which the allowed exposure
                      last changed, or was found overwritten.
                    format: int64
                    type: integer
                  injectedContainer:
                    description: |-
                      injectedContainer names a container that admission adds to the canary's pods, and that was found broken. It is set until the step has its pods.
                    maxLength: 63
                    type: string
                  jobs:
                    description: jobs is true if Jobs created by gates may still exist.
                    type: boolean
                  lowered:
                    description: |-
                      lowered is true if the canary's traffic was set to 0 during the step, because it lost all its pods or looks harmful, or the workload was scaled to zero.
                    type: boolean
                  lowerings:
                    description: |-
                      lowerings counts how often the canary's traffic was removed in this release. The third time fails the release.
                    format: int32
                    type: integer
                  propagation:
                    description: propagation times the waits for a load balancer.
                      It is unset without a propagation delay.
                    properties:
                      backends:
                        description: backends says whether the routes name the canary's
                          Services.
                        properties:
                          since:
                            description: since is when Weir first saw the state confirmed,
                              by the routes' status or by EndpointSlices.
                            format: date-time
                            type: string
                          value:
                            description: value identifies the state.
                            maxLength: 128
                            type: string
                        type: object
                      pods:
                        description: pods are the revisions that have available pods.
                        items:
                          description: ObservedPods counts the pods of a revision.
                          properties:
                            available:
                              description: available is the highest number of available
                                pods at the current size.
                              format: int32
                              type: integer
                            kept:
                              description: kept is how many of the pods the data plane
                                already used before that.
                              format: int32
                              type: integer
                            revision:
                              description: revision of the pods.
                              maxLength: 63
                              type: string
                            since:
                              description: since is when that number last changed.
                                It is unset for pods that are older than the release.
                              format: date-time
                              type: string
                          required:
                          - revision
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      services:
                        description: services are the Services whose endpoints the
                          release has changed.
                        items:
                          description: ObservedSelector is the revision that a Service
                            selects.
                          properties:
                            kept:
                              description: kept is a revision that the data plane
                                already used before the selector changed, and still
                                does.
                              maxLength: 63
                              type: string
                            name:
                              description: name of the Service.
                              maxLength: 63
                              type: string
                            since:
                              description: since is when Weir first saw the state
                                confirmed, by the routes' status or by EndpointSlices.
                              format: date-time
                              type: string
                            value:
                              description: value identifies the state.
                              maxLength: 128
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      weights:
                        description: weights are the canary's weights and routing
                          rules.
                        properties:
                          since:
                            description: since is when Weir first saw the state confirmed,
                              by the routes' status or by EndpointSlices.
                            format: date-time
                            type: string
                          value:
                            description: value identifies the state.
                            maxLength: 128
                            type: string
                        type: object
                    type: object
                  releaseSeq:
                    description: releaseSeq is the seq at which the release started.
                    format: int64
                    type: integer
                  replicas:
                    description: |-
                      replicas is the size of the workload when the release began. It is set if steps replace stable pods, and selects the default steps that add a pod.
                    format: int32
                    type: integer
                  restartDeferred:
                    description: |-
                      restartDeferred is true if the requested restart is being released in steps, or has failed in them. Weir then replaces only those stable pods that do not serve.
                    type: boolean
                  restartRequest:
                    description: restartRequest is the last value of the workload's
                      annotation weir.dev/restart-request that Weir has acted on.
                    maxLength: 128
                    type: string
                  restartSince:
                    description: restartSince limits release.restartAt to the pods
                      that have started a container since this time.
                    format: date-time
                    type: string
                  rewrites:
                    description: rewrites counts how often a tool has removed the
                      split from the routes while the step made no progress.
                    properties:
                      count:
                        description: count is their number. Writes within five seconds
                          count once, and the thirteenth blocks the release.
                        format: int32
                        type: integer
                      lastTime:
                        description: lastTime is when the last one was counted.
                        format: date-time
                        type: string
                    type: object
                  rollingUpdate:
                    description: rollingUpdate is true once a release with capacity
                      Replace may have begun its rolling update.
                    type: boolean
                  seq:
                    description: |-
                      seq counts the status updates that record a decision. Weir puts it on every object that it writes, as a fencing token, and never overwrites an object with a higher token.
                    format: int64
                    type: integer
                  serviceDeletions:
                    description: |-
                      serviceDeletions counts how often others have deleted the canary's Service in this release. The third time blocks the release.
                    format: int32
                    type: integer
                  slotReleased:
                    description: slotReleased is true if the release has given up
                      its slot in the class, and needs one to go on.
                    type: boolean
                  slotRequestTime:
                    description: slotRequestTime is when such a release began to wait
                      for a slot.
                    format: date-time
                    type: string
                  stableCore:
                    description: stableCore is the same hash of the stable version.
                    maxLength: 63
                    type: string
                  standIn:
                    description: |-
                      standIn is the fallback revision, which serves traffic while the stable version lacks pods. It is the canary, or a former canary that was rolled back or superseded.
                    maxLength: 63
                    type: string
                  stepsGeneration:
                    description: stepsGeneration is the generation of the Rollout
                      that the current steps come from.
                    format: int64
                    type: integer
                  stepsHash:
                    description: stepsHash is a hash of the steps at stepsGeneration.
                    maxLength: 16
                    type: string
                  template:
                    description: template is the newest template that Weir has checked
                      for a restart, unless that is the stable one.
                    properties:
                      restartMarks:
                        description: restartMarks has a hash of each annotation and
                          variable that only restarts pods, separated by commas.
                        maxLength: 1024
                        type: string
                      revision:
                        description: revision of the template.
                        maxLength: 63
                        type: string
                      versionHash:
                        description: versionHash is its hash without restart marks
                          and informational labels and annotations.
                        maxLength: 63
                        type: string
                    type: object
                  term:
                    description: term identifies the current controller process.
                    maxLength: 128
                    type: string
                  termSeq:
                    description: termSeq is the seq at which the current controller
                      process took over.
                    format: int64
                    type: integer
                  traffic:
                    description: |-
                      traffic is the spec.traffic that the release began with, as JSON. The release uses it until it has ended.
                    maxLength: 65536
                    type: string
                  unmet:
                    description: unmet is true if the rolled-back version may not
                      serve as the fallback.
                    type: boolean
                  updateReplicas:
                    description: |-
                      updateReplicas is the lowest size that a StatefulSet has had since a step last updated its pods. A scale-up has added the pods beyond it.
                    format: int32
                    type: integer
                  versionHash:
                    description: |-
                      versionHash is like core, but also ignores informational labels and annotations, such as helm.sh/chart. It is unset if the template has none.
                    maxLength: 63
                    type: string
                  withheld:
                    description: withheld is the revision that was waiting at a gate
                      when the Rollout was deleted.
                    maxLength: 253
                    type: string
                type: object
              release:
                description: release describes the current or most recent release.
                properties:
                  accepted:
                    description: accepted lists the differences that held the release
                      until a user accepted them, newest first.
                    items:
                      description: Acceptance records that a user has accepted the
                        findings that held a release.
                      properties:
                        findings:
                          description: findings no longer hold this release, unless
                            they come to affect far more requests.
                          items:
                            description: Finding identifies a difference between the
                              versions that only a person can judge.
                            properties:
                              metric:
                                description: metric names the template and the metric
                                  that show the difference.
                                maxLength: 384
                                type: string
                              percent:
                                description: percent is the share of the requests
                                  that are missing or get another status.
                                format: int32
                                type: integer
                              subject:
                                description: subject is the slice or the counter that
                                  differs. It is empty for all requests together.
                                maxLength: 256
                                type: string
                              type:
                                description: |-
                                  type is Uncounted, Renamed, Redirected, NotRedirected, Refused, Counter, VersionSkew, LooksWorse or Unserved. For a ring, it can also be Crashes, Withdrawn or DataLoss.
                                maxLength: 32
                                type: string
                            required:
                            - type
                            type: object
                          maxItems: 3
                          type: array
                          x-kubernetes-list-type: atomic
                        gate:
                          description: gate is the name under which the user approved
                            the findings.
                          maxLength: 63
                          type: string
                        username:
                          description: username is the user who accepted them.
                          maxLength: 512
                          type: string
                      required:
                      - gate
                      - username
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  blind:
                    description: blind is true if no required metric can show that
                      requests or jobs fail. The release is then unproven.
                    type: boolean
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
                      change lists the images that differ from the stable version, such as "web 1.4.2 to 1.5.0". It is empty if the images are the same.
                    maxLength: 512
                    type: string
                  changeAuthor:
                    description: changeAuthor is the author of the change being released,
                      if known.
                    maxLength: 512
                    type: string
                  changeRef:
                    description: |-
                      changeRef is the value of the workload's weir.dev/change-ref annotation, such as a commit hash.
                    maxLength: 256
                    type: string
                  changedBy:
                    description: |-
                      changedBy is the user who wrote the pod template, as recorded at admission. It can differ from changeAuthor.
                    maxLength: 512
                    type: string
                  classApprovals:
                    description: classApprovals are the approvals of the class that
                      the release has received.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: set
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
                        - Expedite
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
                  counters:
                    description: counters is set once a metric of type Counters has
                      compared the versions.
                    properties:
                      differences:
                        description: differences lists the counters that looked different
                          at some time, with or without proof.
                        items:
                          description: CounterDifference is a counter in which a canary
                            differed from the stable version.
                          properties:
                            lower:
                              description: lower is true if the canary counted less
                                than the stable version.
                              type: boolean
                            name:
                              description: name of the counter, with the labels that
                                hold an outcome.
                              maxLength: 128
                              type: string
                            peakPerHour:
                              description: |-
                                peakPerHour is the canary's highest rate over two minutes, in events per pod and hour. It is set if the canary counted more than the stable version.
                              format: int64
                              type: integer
                            trouble:
                              description: trouble is true if the counter counts errors
                                or the like. Such entries take precedence in a full
                                list.
                              type: boolean
                          required:
                          - name
                          type: object
                        maxItems: 48
                        type: array
                        x-kubernetes-list-type: atomic
                      release:
                        description: release is the number of the release.
                        format: int64
                        type: integer
                    required:
                    - release
                    type: object
                  deadline:
                    description: |-
                      deadline is when the step's pods and traffic must be in place. It is unset while the progress deadline is not running.
                    format: date-time
                    type: string
                  drainUntil:
                    description: drainUntil is when the canary's pods may be removed
                      after losing their traffic.
                    format: date-time
                    type: string
                  expeditedBy:
                    description: expeditedBy is the user who exempted the release
                      from Freezes, windows, predecessors and the queue.
                    maxLength: 512
                    type: string
                  exposedSeconds:
                    description: |-
                      exposedSeconds is how long the step had traffic before the workload was scaled to zero, or a tool rewrote the routes. This time counts toward the step's soak time when the traffic is back.
                    format: int64
                    type: integer
                  failedRevision:
                    description: |-
                      failedRevision is the version that was rolled back. Weir does not retry it automatically, unless recheck finds an outage.
                    maxLength: 63
                    type: string
                  gates:
                    description: gates of the current step.
                    items:
                      description: GateStatus is one gate of the current step.
                      properties:
                        approvers:
                          description: approvers are the users whose approval counts.
                          items:
                            maxLength: 512
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                        askedAt:
                          description: |-
                            askedAt is when Weir asked for approval. For an analysis gate, it is the start of the timeout, postponed by the time during which metrics were missing.
                          format: date-time
                          type: string
                        deadline:
                          description: deadline is when the gate times out.
                          format: date-time
                          type: string
                        findings:
                          description: findings identify what the message describes,
                            if the version looks harmful.
                          items:
                            description: Finding identifies a difference between the
                              versions that only a person can judge.
                            properties:
                              metric:
                                description: metric names the template and the metric
                                  that show the difference.
                                maxLength: 384
                                type: string
                              percent:
                                description: percent is the share of the requests
                                  that are missing or get another status.
                                format: int32
                                type: integer
                              subject:
                                description: subject is the slice or the counter that
                                  differs. It is empty for all requests together.
                                maxLength: 256
                                type: string
                              type:
                                description: |-
                                  type is Uncounted, Renamed, Redirected, NotRedirected, Refused, Counter, VersionSkew, LooksWorse or Unserved. For a ring, it can also be Crashes, Withdrawn or DataLoss.
                                maxLength: 32
                                type: string
                            required:
                            - type
                            type: object
                          maxItems: 3
                          type: array
                          x-kubernetes-list-type: atomic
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
                            reason explains why the gate is stuck: metrics or users are missing, the analysis ran out of time, or the Job cannot be created.
                          enum:
                          - NoData
                          - NoVerdict
                          - FewRequests
                          - NoUsers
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
                  goesBack:
                    description: |-
                      goesBack is true if this release brings back an earlier stable version, or follows a predecessor that does. Below 100 percent, it waits only for approvals and smoke tests.
                    type: boolean
                  images:
                    description: images are those of the first container whose image
                      changes, if any.
                    properties:
                      canary:
                        description: canary is the image of the new version.
                        maxLength: 512
                        type: string
                      stable:
                        description: stable is the image of the stable version.
                        maxLength: 512
                        type: string
                    type: object
                  message:
                    description: message explains the cause.
                    maxLength: 2048
                    type: string
                  notices:
                    description: notices are the differences from the stable version
                      that did not fail the release.
                    items:
                      description: Notice is a difference between the versions that
                        neither fails nor delays a release.
                      properties:
                        message:
                          description: message names the metric and describes the
                            difference.
                          maxLength: 256
                          type: string
                        subject:
                          description: |-
                            subject is what the notice is about, such as a neighbor. A release has one notice for each subject.
                          maxLength: 256
                          type: string
                      required:
                      - message
                      - subject
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  number:
                    description: number counts the releases of this Rollout, including
                      retries. Approvals refer to it.
                    format: int64
                    type: integer
                  otherChanges:
                    description: |-
                      otherChanges names what else differs, without values, such as "variable MODE of web" or "a restart".
                    maxLength: 512
                    type: string
                  passedSteps:
                    description: |-
                      passedSteps are the steps that the release has passed so far. After an edit of the steps, they decide where it continues.
                    items:
                      description: PassedStep is a step that a release has passed,
                        as the step was at that time.
                      properties:
                        gates:
                          description: |-
                            gates are the approvals and smoke tests by type and name, such as "Job/smoke". An approval ends with the number of approvers that it needed, as in "Approval/sre/2".
                          items:
                            maxLength: 80
                            type: string
                          maxItems: 8
                          type: array
                          x-kubernetes-list-type: atomic
                        holdSeconds:
                          description: holdSeconds is the soak time.
                          format: int64
                          type: integer
                        replicas:
                          anyOf:
                          - type: integer
                          - type: string
                          description: replicas of the step.
                          x-kubernetes-int-or-string: true
                        require:
                          description: require is the verdict that the step needed.
                          enum:
                          - Pass
                          - NoFailure
                          type: string
                        weight:
                          description: weight of the step, in parts per 10,000.
                          format: int32
                          type: integer
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  pendingApprovals:
                    description: pendingApprovals are the approval gates that the
                      release has yet to pass.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 124
                    type: array
                    x-kubernetes-list-type: set
                  podFailures:
                    description: podFailures records the pods that did not stay up
                      during this release, or since its promotion.
                    properties:
                      count:
                        description: count is the number of failures that the version
                          caused. The third one fails the release.
                        format: int32
                        type: integer
                      lastTime:
                        description: lastTime is when the latest failure happened.
                        format: date-time
                        type: string
                      message:
                        description: message describes the latest failure, with the
                          kubelet's reason.
                        maxLength: 512
                        type: string
                    type: object
                  position:
                    description: position is the current step and the number of steps,
                      as in "3/5".
                    maxLength: 16
                    type: string
                  queuedConfigSince:
                    description: |-
                      queuedConfigSince is the time from which the canary's pods may have started with the configuration of a queued version.
                    format: date-time
                    type: string
                  queuedRevision:
                    description: queuedRevision is the newest version, while it waits
                      for the end of this release.
                    maxLength: 63
                    type: string
                  recheck:
                    description: recheck is the test of the stable version after the
                      release has failed with all traffic.
                    properties:
                      brief:
                        description: |-
                          brief is true if the new version did well until shortly before its rollback. That counts as an outage even if it is over before the stable version can show it.
                        type: boolean
                      excess:
                        description: excess is by how much the new version failed,
                          in millionths of the metric's unit.
                        format: int64
                        type: integer
                      metric:
                        description: metric is the metric that the new version failed.
                        maxLength: 320
                        type: string
                      outage:
                        description: |-
                          outage describes the outage, if there is one. Weir releases the new version again when that is over.
                        maxLength: 512
                        type: string
                      startTime:
                        description: startTime is when the traffic returned to the
                          stable version.
                        format: date-time
                        type: string
                    type: object
                  reportedFailure:
                    description: |-
                      reportedFailure is why the analysis would have rolled the release back. It is set when enforcement is Report.
                    maxLength: 1024
                    type: string
                  requestsPerHour:
                    description: |-
                      requestsPerHour is the traffic of both versions, measured once near the start of the release. The time left is estimated from it.
                    format: int64
                    type: integer
                  restartAt:
                    description: restartAt is when someone requested a restart that
                      has not reached all stable pods yet.
                    format: date-time
                    type: string
                  resumedAt:
                    description: resumedAt is when the canary had its traffic back
                      after the latest acceptance.
                    format: date-time
                    type: string
                  reversible:
                    description: |-
                      reversible is true while the stage Adopting waits for pods or a load balancer. The release can still be aborted then.
                    type: boolean
                  revert:
                    description: revert is true if spec.expedite.revertsWithin exempts
                      this release from all gates and Freezes.
                    type: boolean
                  secondPodAt:
                    description: |-
                      secondPodAt is when Weir requested a second canary pod because the first one looked slightly worse than stable.
                    format: date-time
                    type: string
                  sharedConfig:
                    description: |-
                      sharedConfig names the ConfigMaps and Secrets that both versions use, if a checksum annotation suggests that their content has changed. A rollback does not restore them.
                    maxLength: 512
                    type: string
                  skippedApprovals:
                    description: skippedApprovals are the approval gates that were
                      removed or skipped during the release.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 124
                    type: array
                    x-kubernetes-list-type: set
                  stableDownSince:
                    description: stableDownSince is when the stable version lost its
                      last available pod.
                    format: date-time
                    type: string
                  stableFailing:
                    description: stableFailing is what the analysis has found while
                      the stable version fails and the new one does not.
                    maxLength: 512
                    type: string
                  stableFailure:
                    description: stableFailure is what the analysis found when the
                      stable pods failed and the restarted ones did not.
                    maxLength: 512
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
                      unprovenSteps counts the steps that continued without a verdict because the canary received too few requests.
                    format: int32
                    type: integer
                  unseenCount:
                    description: unseenCount is how often that has happened in this
                      release.
                    format: int32
                    type: integer
                  unseenSince:
                    description: |-
                      unseenSince is when Weir found that the metric source works, but shows nothing of the canary, for example because only the stable pods are scraped. Until that ends, a Deployment's canary gets no traffic.
                    format: date-time
                    type: string
                  verifiedAt:
                    description: |-
                      verifiedAt is when Weir verified the step's traffic and started its gates. It is unset while the traffic is not verified.
                    format: date-time
                    type: string
                  watch:
                    description: watch is the analysis after the promotion, while
                      it lasts.
                    properties:
                      degraded:
                        description: degraded describes how the service does worse
                          than before the release, while it does.
                        maxLength: 512
                        type: string
                      startTime:
                        description: |-
                          startTime is when the version was promoted. For a version that was degraded when a later release began, it is unset during that release, and then is when the release ended.
                        format: date-time
                        type: string
                    type: object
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
                      failedBefore is true if this version is running although it was once rolled back. This happens when the workload is recreated with it, or rolls it out without Weir.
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
                      trouble explains why the stable version cannot start pods while a new version is held. An example is a deleted Secret.
                    maxLength: 256
                    type: string
                type: object
              traffic:
                description: traffic names the provider and the objects that split
                  the traffic.
                properties:
                  loadBalancer:
                    description: |-
                      loadBalancer names the cloud load balancer that Weir has seen in front of the workload, if any. It decides the default of spec.propagationDelay.
                    maxLength: 128
                    type: string
                  ports:
                    description: |-
                      ports records the target ports of the workload's Services as the stable version needs them, such as web:80/TCP=8080.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  previewService:
                    description: previewService is the preview Service that Weir has
                      created or is about to create.
                    maxLength: 63
                    type: string
                  provider:
                    description: provider of the current or most recent release.
                    enum:
                    - GatewayAPI
                    - Istio
                    - Linkerd
                    - Ingress
                    - Service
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
                    description: services are the Services whose traffic is split.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                type: object
              wait:
                description: wait is what Weir waits for, as values. Together with
                  the health of the pods, it decides the state.
                properties:
                  detail:
                    description: detail adds the cause, such as the error of another
                      program, and what else is unusual.
                    maxLength: 2048
                    type: string
                  gate:
                    description: gate is the name of the approval or Job concerned.
                    maxLength: 253
                    type: string
                  images:
                    description: images are those of a version whose release has not
                      begun, and of the stable version.
                    properties:
                      canary:
                        description: canary is the image of the new version.
                        maxLength: 512
                        type: string
                      stable:
                        description: stable is the image of the stable version.
                        maxLength: 512
                        type: string
                    type: object
                  obstacle:
                    description: obstacle is what keeps the nodes of a ring from restarting.
                    properties:
                      broken:
                        description: broken is true if the messages are proven not
                          to arrive.
                        type: boolean
                      from:
                        description: from is a node whose messages are not known to
                          arrive.
                        properties:
                          datacenter:
                            description: datacenter of a Cassandra node.
                            maxLength: 253
                            type: string
                          name:
                            description: name of the pod.
                            maxLength: 253
                            type: string
                        required:
                        - name
                        type: object
                      to:
                        description: to is the node that lacks those messages.
                        properties:
                          datacenter:
                            description: datacenter of a Cassandra node.
                            maxLength: 253
                            type: string
                          name:
                            description: name of the pod.
                            maxLength: 253
                            type: string
                        required:
                        - name
                        type: object
                      type:
                        description: type classifies the obstacle, such as NodeDown
                          or NotConnected.
                        maxLength: 64
                        type: string
                      unreachableDatacenter:
                        description: unreachableDatacenter is a datacenter whose Kubernetes
                          cluster Weir cannot reach.
                        maxLength: 253
                        type: string
                    type: object
                  pods:
                    description: pods are some of the pods or Cassandra nodes concerned.
                    items:
                      description: PodReference names a pod of a workload or a ring.
                      properties:
                        datacenter:
                          description: datacenter of a Cassandra node.
                          maxLength: 253
                          type: string
                        name:
                          description: name of the pod.
                          maxLength: 253
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  predecessor:
                    description: predecessor is the entry of spec.releaseAfter that
                      the version waits for.
                    properties:
                      chain:
                        description: |-
                          chain has the UID of the predecessor, then the UID of the one that it waits for, and so on. It reveals a cycle that spans clusters.
                        items:
                          description: |-
                            UID is a type that holds unique ID values, including UUIDs.  Because we don't ONLY use UUIDs, this is an alias to string.  Being a type captures intent and helps make sure that UIDs and names do not get conflated.
                          type: string
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      clusterRef:
                        description: clusterRef names the RemoteCluster in which the
                          predecessor runs. Defaults to this cluster.
                        properties:
                          name:
                            description: name of the RemoteCluster.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      kind:
                        description: kind is Rollout or CassandraRollout. Defaults
                          to Rollout.
                        enum:
                        - Rollout
                        - CassandraRollout
                        type: string
                      name:
                        description: name of the predecessor.
                        maxLength: 253
                        minLength: 1
                        type: string
                      state:
                        description: state says how the predecessor is doing. Later
                          versions may add states.
                        maxLength: 64
                        type: string
                    required:
                    - name
                    - state
                    type: object
                  reason:
                    description: reason identifies the wait. Later versions may add
                      reasons.
                    maxLength: 64
                    type: string
                  remedy:
                    description: remedy is what a person should do, unless that is
                      a decision about the release.
                    maxLength: 1024
                    type: string
                  since:
                    description: since is when the wait began.
                    format: date-time
                    type: string
                  summary:
                    description: summary says in one short sentence what has happened
                      or is awaited. It has no times and no advice.
                    maxLength: 256
                    type: string
                  until:
                    description: until is when the wait ends by itself or times out,
                      if that is known.
                    format: date-time
                    type: string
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
                  managedBy:
                    description: managedBy is the tool that applied the latest version
                      of the workload, if known.
                    maxLength: 32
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
        - message: 'metadata.name may not be off: the label weir.dev/rollout=off tells
            Weir to ignore a workload'
          rule: self.metadata.name != 'off'
        - message: 'metadata.name may have at most 52 characters: Weir derives the
            names of other objects from it'
          rule: size(self.metadata.name) <= 52
    served: true
    storage: true
    subresources:
      status: {}

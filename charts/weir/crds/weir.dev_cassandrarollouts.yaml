---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: cassandrarollouts.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: CassandraRollout
    listKind: CassandraRolloutList
    plural: cassandrarollouts
    shortNames:
    - wcr
    singular: cassandrarollout
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Status
      type: string
    - jsonPath: .status.datacenter
      name: Datacenter
      type: string
    - jsonPath: .status.updated
      name: Updated
      type: string
    - jsonPath: .status.waitingFor
      name: Waiting For
      type: string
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
          CassandraRollout rolls out changes to the StatefulSets of a Cassandra ring, one datacenter at a time and, by default, one node at a time. A node restarts only while all other nodes are up and connected. You keep managing the StatefulSets yourself.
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
            description: spec lists the datacenters of the ring and configures releases.
            properties:
              allowUnavailable:
                description: |-
                  allowUnavailable lists keyspaces that may lose their quorum while a node restarts. This happens with replication factor 1 or 2. "*" allows all keyspaces, which a single-node ring needs.
                items:
                  maxLength: 48
                  minLength: 1
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              analysis:
                description: |-
                  analysis compares the metrics of the updated nodes of a datacenter with those of its other nodes, while a step waits for its gates.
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
              between:
                description: |-
                  between lists the gates that must pass before the next datacenter starts. Defaults to a soak time of 1h. For no gates, set hold to 0s.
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
                        description: onTimeout overrides spec.analysis.onTimeout for
                          this step.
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
                        description: timeout overrides spec.analysis.timeout for this
                          step.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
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
                          description: ask controls when Weir asks for approval. An
                            approval given earlier still counts.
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
                  hold:
                    description: |-
                      hold is the soak time: the minimum time to stay at this step. It starts when Weir has verified the step's traffic, and it must pass without interruption.
                    maxLength: 24
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration is written as 90s, 10m or 1h30m: up to
                        four numbers, each followed by h, m, s or ms'
                      rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                  jobs:
                    description: |-
                      jobs lists smoke tests. Each one runs a Job from the template of a CronJob and passes when the Job completes. Jobs run in parallel with hold and analysis. Names must be unique across all steps.
                    items:
                      description: JobGate runs a Job once per release, after Weir
                        has verified the step's traffic.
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
                          description: name identifies the gate. It must be a DNS
                            label, and unique across all steps.
                          maxLength: 63
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: use lowercase letters, digits and hyphens, and
                              begin and end with a letter or digit, as in smoke-test
                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        timeout:
                          description: timeout is how long the Job may run before
                            the gate fails. Defaults to 30m.
                          maxLength: 24
                          type: string
                          x-kubernetes-validations:
                          - message: 'timeout must be longer than zero: omit it for
                              the default of 30m'
                            rule: '!self.matches(''^[0hms]*$'')'
                          - message: 'a duration is written as 90s, 10m or 1h30m:
                              up to four numbers, each followed by h, m, s or ms'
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
                x-kubernetes-validations:
                - fieldPath: .analysis
                  message: 'there is no analysis between datacenters: put it in a
                    step, or use hold and approvals'
                  rule: '!has(self.analysis)'
                - fieldPath: .jobs
                  message: 'a CassandraRollout runs no jobs as gates: use spec.jobs'
                  rule: '!has(self.jobs)'
                - fieldPath: .approvals
                  message: 'unhealthy, irreversible, repaired and schema-frozen are
                    approvals that Weir itself asks for: give yours another name'
                  rule: '!has(self.approvals) || self.approvals.all(a, !(a.name in
                    [''unhealthy'', ''irreversible'', ''repaired'', ''schema-frozen'']))'
              cql:
                description: |-
                  cql configures how Weir connects to the nodes. Defaults to port 9042 with no password and no TLS.
                properties:
                  credentialsSecretRef:
                    description: |-
                      credentialsSecretRef names a Secret with the keys username and password. The role needs LOGIN, and SELECT on some tables of system_views, which kubectl weir check lists.
                    properties:
                      name:
                        description: name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  port:
                    default: 9042
                    description: port is the CQL port of the nodes.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  tls:
                    description: tls enables TLS for connections to the nodes.
                    properties:
                      secretRef:
                        description: |-
                          secretRef names a Secret with the key ca.crt. For mutual TLS, add tls.crt and tls.key. Weir accepts any certificate from this CA, because node certificates rarely include pod addresses.
                        properties:
                          name:
                            description: name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                type: object
              datacenters:
                description: |-
                  datacenters lists every datacenter of the ring, in the order in which releases update them. During a release, you cannot edit or remove one that has a new template.
                items:
                  description: CassandraDatacenter is one datacenter of the ring.
                  properties:
                    clusterRef:
                      description: |-
                        clusterRef names the RemoteCluster that runs this datacenter, in a namespace with the same name as that of the CassandraRollout. Defaults to the cluster that Weir runs in.
                      properties:
                        name:
                          description: name of the RemoteCluster.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    cqlPort:
                      description: cqlPort overrides spec.cql.port for this datacenter.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      type: integer
                    metricSourceName:
                      description: |-
                        metricSourceName names the MetricSource that has the metrics of this datacenter. It overrides the source of every analysis template for Prometheus.
                      maxLength: 253
                      type: string
                    name:
                      description: name is the name of the datacenter in Cassandra,
                        as nodetool status shows it.
                      maxLength: 48
                      minLength: 1
                      type: string
                    selector:
                      description: |-
                        selector selects the StatefulSets of the datacenter, in the namespace of the CassandraRollout. There can be one StatefulSet for all racks or one per rack.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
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
                      x-kubernetes-validations:
                      - message: 'selector may not be empty, since it would find every
                          StatefulSet of the namespace: name a label in matchLabels'
                        rule: has(self.matchLabels) && size(self.matchLabels) > 0
                          || has(self.matchExpressions) && size(self.matchExpressions)
                          > 0
                    steps:
                      description: steps overrides spec.steps for this datacenter.
                      items:
                        description: |-
                          CassandraStep restarts nodes of a datacenter until enough of them are new, and then waits for its gates.
                        properties:
                          gates:
                            description: gates must pass after the nodes have rejoined.
                              Defaults to a soak time of 5m.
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
                                    - message: 'a duration is written as 90s, 10m
                                        or 1h30m: up to four numbers, each followed
                                        by h, m, s or ms'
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
                                      description: ask controls when Weir asks for
                                        approval. An approval given earlier still
                                        counts.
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
                                      - message: use lowercase letters, digits and
                                          hyphens, and begin and end with a letter
                                          or digit, as in release-manager
                                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                      - message: 'status, scale and finalizers are
                                          reserved for subresources: give the gate
                                          another name'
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
                                      - message: use lowercase letters, digits and
                                          hyphens, and begin and end with a letter
                                          or digit, as in smoke-test
                                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                                    timeout:
                                      description: timeout is how long the Job may
                                        run before the gate fails. Defaults to 30m.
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
                          name:
                            description: name identifies the step in the status and
                              in messages. It must be a DNS label.
                            maxLength: 63
                            type: string
                            x-kubernetes-validations:
                            - message: use lowercase letters, digits and hyphens,
                                and begin and end with a letter or digit, as in first-node
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                          nodes:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              nodes is how many nodes of the datacenter are updated by the end of this step, including those of earlier steps. Use a number, or a percentage such as "50%", which is rounded up. StatefulSets that do not get the change do not count.
                            maxLength: 4
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: nodes is a number from 1, or a share of the
                                datacenter's nodes from '1%' to '100%' without decimals,
                                such as 2 or '50%'
                              rule: 'type(self) in [string] ? self in [''1%'',''2%'',''3%'',''4%'',''5%'',''6%'',''7%'',''8%'',''9%'',''10%'',''11%'',''12%'',''13%'',''14%'',''15%'',''16%'',''17%'',''18%'',''19%'',''20%'',''21%'',''22%'',''23%'',''24%'',''25%'',''26%'',''27%'',''28%'',''29%'',''30%'',''31%'',''32%'',''33%'',''34%'',''35%'',''36%'',''37%'',''38%'',''39%'',''40%'',''41%'',''42%'',''43%'',''44%'',''45%'',''46%'',''47%'',''48%'',''49%'',''50%'',''51%'',''52%'',''53%'',''54%'',''55%'',''56%'',''57%'',''58%'',''59%'',''60%'',''61%'',''62%'',''63%'',''64%'',''65%'',''66%'',''67%'',''68%'',''69%'',''70%'',''71%'',''72%'',''73%'',''74%'',''75%'',''76%'',''77%'',''78%'',''79%'',''80%'',''81%'',''82%'',''83%'',''84%'',''85%'',''86%'',''87%'',''88%'',''89%'',''90%'',''91%'',''92%'',''93%'',''94%'',''95%'',''96%'',''97%'',''98%'',''99%'',''100%'']
                                : self >= 1'
                        required:
                        - nodes
                        type: object
                        x-kubernetes-validations:
                        - fieldPath: .gates
                          message: 'a CassandraRollout runs no jobs as gates: use
                            spec.jobs'
                          rule: '!has(self.gates) || !has(self.gates.jobs)'
                        - fieldPath: .gates
                          message: 'unhealthy, irreversible, repaired and schema-frozen
                            are approvals that Weir itself asks for: give yours another
                            name'
                          rule: '!has(self.gates) || !has(self.gates.approvals) ||
                            self.gates.approvals.all(a, !(a.name in [''unhealthy'',
                            ''irreversible'', ''repaired'', ''schema-frozen'']))'
                      maxItems: 10
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - name
                  - selector
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              jobs:
                description: |-
                  jobs run a command for each node, such as a snapshot before its restart. They need the chart value jobGates.enabled.
                properties:
                  afterRelease:
                    description: afterRelease runs for every node of the ring, once
                      the release has passed its last gate.
                    properties:
                      cronJobRef:
                        description: |-
                          cronJobRef names a CronJob in the ring's namespace, in the cluster of the node. The CronJob must opt in with spec.suspend: true and the label weir.dev/gate: "true".
                        properties:
                          name:
                            description: name of the CronJob.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      timeout:
                        description: timeout is how long the Job may take for one
                          node before it fails. Defaults to 30m.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'timeout must be longer than zero: omit it for
                            the default of 30m'
                          rule: '!self.matches(''^[0hms]*$'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    required:
                    - cronJobRef
                    type: object
                  afterRestart:
                    description: afterRestart runs once that node has rejoined the
                      ring.
                    properties:
                      cronJobRef:
                        description: |-
                          cronJobRef names a CronJob in the ring's namespace, in the cluster of the node. The CronJob must opt in with spec.suspend: true and the label weir.dev/gate: "true".
                        properties:
                          name:
                            description: name of the CronJob.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      timeout:
                        description: timeout is how long the Job may take for one
                          node before it fails. Defaults to 30m.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'timeout must be longer than zero: omit it for
                            the default of 30m'
                          rule: '!self.matches(''^[0hms]*$'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    required:
                    - cronJobRef
                    type: object
                  beforeRestart:
                    description: beforeRestart runs before a node restarts to get
                      the new template, unless the node is down.
                    properties:
                      cronJobRef:
                        description: |-
                          cronJobRef names a CronJob in the ring's namespace, in the cluster of the node. The CronJob must opt in with spec.suspend: true and the label weir.dev/gate: "true".
                        properties:
                          name:
                            description: name of the CronJob.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      timeout:
                        description: timeout is how long the Job may take for one
                          node before it fails. Defaults to 30m.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: 'timeout must be longer than zero: omit it for
                            the default of 30m'
                          rule: '!self.matches(''^[0hms]*$'')'
                        - message: 'a duration is written as 90s, 10m or 1h30m: up
                            to four numbers, each followed by h, m, s or ms'
                          rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                    required:
                    - cronJobRef
                    type: object
                type: object
              notifications:
                description: |-
                  notifications lists the Channels that report releases. Defaults to the cluster's default Channels.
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
                  onFailure is what happens when the analysis fails. Hold stops the release and leaves the updated nodes running. Rollback also restarts the updated nodes of the current datacenter with their old template. Defaults to Hold.
                enum:
                - Rollback
                - Hold
                type: string
              pauseAfterNode:
                description: |-
                  pauseAfterNode is how long a node must be ready before the next one restarts, so that clients reconnect and caches warm up. If minReadySeconds of its StatefulSet is longer, that applies. Defaults to no pause.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              paused:
                description: |-
                  paused prevents further restarts of healthy nodes, also in a rollback, unless a user aborts the release during the pause. A restart that has begun is completed.
                type: boolean
              progressDeadline:
                description: |-
                  progressDeadline is how long a node may take to restart before the release reports Held. Weir does not stop the node, because it may be replaying its commit log. The time during which a region is unreachable does not count. Defaults to 30m.
                maxLength: 24
                type: string
                x-kubernetes-validations:
                - message: 'progressDeadline must be longer than zero: omit it for
                    30m'
                  rule: '!self.matches(''^[0hms]*$'')'
                - message: 'a duration is written as 90s, 10m or 1h30m: up to four
                    numbers, each followed by h, m, s or ms'
                  rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
              readyWhen:
                description: |-
                  readyWhen controls whether tools such as Helm and Flux wait for a release. With Started, Ready is True during a release, so they do not. With Promoted, Ready is Unknown and Reconciling is True until all nodes are updated, and Stalled is True after a rollback. Defaults to Started, whatever the chart's value readyWhen is.
                enum:
                - Started
                - Promoted
                type: string
              restartBy:
                description: |-
                  restartBy is Node or Rack. With Rack, the nodes of a rack restart together if every token range of every keyspace keeps its quorum without that rack. The first node of a datacenter still restarts alone. Defaults to Node.
                enum:
                - Node
                - Rack
                type: string
              steps:
                description: |-
                  steps run in each datacenter. A step restarts nodes until enough are updated, and then waits for its gates. If the last step is not 100%, Weir adds one that is. Defaults to one node and then all nodes, with a soak time of 5m after each step.
                items:
                  description: |-
                    CassandraStep restarts nodes of a datacenter until enough of them are new, and then waits for its gates.
                  properties:
                    gates:
                      description: gates must pass after the nodes have rejoined.
                        Defaults to a soak time of 5m.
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
                    name:
                      description: name identifies the step in the status and in messages.
                        It must be a DNS label.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: use lowercase letters, digits and hyphens, and begin
                          and end with a letter or digit, as in first-node
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    nodes:
                      anyOf:
                      - type: integer
                      - type: string
                      description: |-
                        nodes is how many nodes of the datacenter are updated by the end of this step, including those of earlier steps. Use a number, or a percentage such as "50%", which is rounded up. StatefulSets that do not get the change do not count.
                      maxLength: 4
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: nodes is a number from 1, or a share of the datacenter's
                          nodes from '1%' to '100%' without decimals, such as 2 or
                          '50%'
                        rule: 'type(self) in [string] ? self in [''1%'',''2%'',''3%'',''4%'',''5%'',''6%'',''7%'',''8%'',''9%'',''10%'',''11%'',''12%'',''13%'',''14%'',''15%'',''16%'',''17%'',''18%'',''19%'',''20%'',''21%'',''22%'',''23%'',''24%'',''25%'',''26%'',''27%'',''28%'',''29%'',''30%'',''31%'',''32%'',''33%'',''34%'',''35%'',''36%'',''37%'',''38%'',''39%'',''40%'',''41%'',''42%'',''43%'',''44%'',''45%'',''46%'',''47%'',''48%'',''49%'',''50%'',''51%'',''52%'',''53%'',''54%'',''55%'',''56%'',''57%'',''58%'',''59%'',''60%'',''61%'',''62%'',''63%'',''64%'',''65%'',''66%'',''67%'',''68%'',''69%'',''70%'',''71%'',''72%'',''73%'',''74%'',''75%'',''76%'',''77%'',''78%'',''79%'',''80%'',''81%'',''82%'',''83%'',''84%'',''85%'',''86%'',''87%'',''88%'',''89%'',''90%'',''91%'',''92%'',''93%'',''94%'',''95%'',''96%'',''97%'',''98%'',''99%'',''100%'']
                          : self >= 1'
                  required:
                  - nodes
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .gates
                    message: 'a CassandraRollout runs no jobs as gates: use spec.jobs'
                    rule: '!has(self.gates) || !has(self.gates.jobs)'
                  - fieldPath: .gates
                    message: 'unhealthy, irreversible, repaired and schema-frozen
                      are approvals that Weir itself asks for: give yours another
                      name'
                    rule: '!has(self.gates) || !has(self.gates.approvals) || self.gates.approvals.all(a,
                      !(a.name in [''unhealthy'', ''irreversible'', ''repaired'',
                      ''schema-frozen'']))'
                maxItems: 10
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: 'nodes may not go down: each step says how many nodes are
                    new by then, those of the steps before among them'
                  rule: 'self.map(s, type(s.nodes) == int ? int(s.nodes) : 0).filter(n,
                    n > 0).isSorted()'
                - message: 'the name of a step may be there only once: rename one
                    of the steps, or omit its name'
                  rule: self.all(s, !has(s.name) || self.exists_one(t, has(t.name)
                    && t.name == s.name))
                - message: 'the name of an approval may be there only once in all
                    steps, since an Approval names its gate: rename one of them'
                  rule: self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a,
                    self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b,
                    b.name == a.name))))
              syncID:
                description: |-
                  syncID is any text that changes with every push, such as Helm's release revision or a commit hash. It starts nothing. A change gives this object a new generation, so tools do not take the status from before the push for the result of the push.
                maxLength: 512
                type: string
            required:
            - datacenters
            type: object
            x-kubernetes-validations:
            - fieldPath: .between
              message: 'the name of an approval may be there only once in steps and
                between, since an Approval names its gate: rename one of them'
              rule: '!has(self.steps) || !has(self.between) || !has(self.between.approvals)
                || self.between.approvals.all(b, self.steps.all(s, !has(s.gates) ||
                !has(s.gates.approvals) || s.gates.approvals.all(a, a.name != b.name)))'
            - fieldPath: .steps
              message: 'gates.analysis needs spec.analysis: add it, or use hold and
                approvals'
              rule: has(self.analysis) || !has(self.steps) || self.steps.all(s, !has(s.gates)
                || !has(s.gates.analysis))
          status:
            description: status is the observed state. Only the controller writes
              it.
            properties:
              analysis:
                description: analysis is the latest result of the analysis in the
                  current datacenter.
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
              checkRequest:
                description: |-
                  checkRequest is the value that the annotation weir.dev/check-requested-at had at that check. Any other value makes Weir check again.
                type: string
              checkedAt:
                description: checkedAt is when Weir last checked whether a release
                  could start.
                format: date-time
                type: string
              checks:
                description: checks lists the results of that check.
                items:
                  description: CassandraCheck is the result of one check.
                  properties:
                    message:
                      description: message describes the problem and how to fix it.
                      maxLength: 1024
                      type: string
                    name:
                      description: name of the check.
                      maxLength: 63
                      type: string
                    obstacle:
                      description: obstacle is what the check has found, if it keeps
                        nodes from restarting.
                      properties:
                        broken:
                          description: broken is true if the messages are proven not
                            to arrive.
                          type: boolean
                        from:
                          description: from is a node whose messages are not known
                            to arrive.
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
                          description: unreachableDatacenter is a datacenter whose
                            Kubernetes cluster Weir cannot reach.
                          maxLength: 253
                          type: string
                      type: object
                    result:
                      description: result of the check. Fail keeps releases from starting.
                      enum:
                      - Pass
                      - Warn
                      - Fail
                      type: string
                  required:
                  - name
                  - result
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              conditions:
                description: |-
                  conditions are Ready, Reconciling and Stalled, following the kstatus conventions and spec.readyWhen. The reason of Ready is the state of the release. Released is True if all nodes run the desired version.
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
              datacenter:
                description: datacenter is the datacenter that is being updated.
                maxLength: 48
                type: string
              datacenters:
                description: datacenters records the revisions of each datacenter's
                  StatefulSets.
                items:
                  description: CassandraDatacenterStatus is the recorded state of
                    a datacenter.
                  properties:
                    baselineLoads:
                      description: baselineLoads lists the load of every datacenter
                        just before this one began to test its changes.
                      items:
                        description: DatacenterLoad is the size of the data of a datacenter's
                          nodes.
                        properties:
                          load:
                            description: load is the size in bytes.
                            format: int64
                            type: integer
                          name:
                            description: name of the datacenter.
                            maxLength: 48
                            type: string
                        required:
                        - load
                        - name
                        type: object
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    changedContainers:
                      description: changedContainers names the containers that the
                        latest change adds or modifies.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 120
                      type: array
                      x-kubernetes-list-type: atomic
                    failedChange:
                      description: |-
                        failedChange is the change whose release was last stopped after it had entered the datacenter. It is unset once another change has finished there.
                      properties:
                        fields:
                          description: |-
                            fields is a hash of the fields that differ, and of the new images. Datacenters that get the same change have the same hash, even if their values differ.
                          maxLength: 16
                          type: string
                        values:
                          description: values is like fields, but also covers all
                            new values.
                          maxLength: 16
                          type: string
                      type: object
                    firstFields:
                      description: firstFields lists the values that reached this
                        datacenter before the others, for which it is therefore the
                        test.
                      items:
                        description: FirstField is a value that one datacenter had
                          before the others.
                        properties:
                          path:
                            description: path of the field, such as spec.containers[cassandra].env[HEAP].value.
                            maxLength: 128
                            type: string
                          pending:
                            description: pending names the datacenters that have yet
                              to finish it.
                            items:
                              maxLength: 48
                              type: string
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                          time:
                            description: time is when it began to reach the nodes.
                            format: date-time
                            type: string
                          value:
                            description: value is a hash of the new value. It is unset
                              if the change removes the field.
                            maxLength: 16
                            type: string
                        required:
                        - path
                        - pending
                        - time
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    gatesPending:
                      description: |-
                        gatesPending is true from the datacenter's first step until it has passed its last, even if that takes several releases.
                      type: boolean
                    name:
                      description: name of the datacenter.
                      maxLength: 48
                      type: string
                    recentCrashes:
                      description: recentCrashes lists the latest crashes of updated
                        nodes that nobody has accepted, oldest first.
                      items:
                        description: NodeCrash is an exit of a node after it had been
                          ready.
                        properties:
                          container:
                            description: container is the container that has exited.
                              It is unset if only the loss of the pod is known.
                            maxLength: 63
                            type: string
                          pod:
                            description: pod of the node.
                            maxLength: 253
                            type: string
                          revision:
                            description: revision of the pod.
                            maxLength: 253
                            type: string
                          time:
                            description: time of the exit.
                            format: date-time
                            type: string
                          unrelated:
                            description: |-
                              unrelated is true if the exit came before a release that brought another datacenter another change. It counts only against the change of its own datacenter.
                            type: boolean
                        required:
                        - pod
                        - revision
                        - time
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    stableCrashTime:
                      description: stableCrashTime is the latest known exit of a node
                        that was not updated.
                      format: date-time
                      type: string
                    statefulSets:
                      description: statefulSets of the datacenter.
                      items:
                        description: |-
                          StatefulSetStatus is the recorded state of a StatefulSet. Revisions are names of ControllerRevisions.
                        properties:
                          change:
                            description: change identifies what revision changes in
                              the template.
                            properties:
                              fields:
                                description: |-
                                  fields is a hash of the fields that differ, and of the new images. Datacenters that get the same change have the same hash, even if their values differ.
                                maxLength: 16
                                type: string
                              values:
                                description: values is like fields, but also covers
                                  all new values.
                                maxLength: 16
                                type: string
                            type: object
                          changedAt:
                            description: changedAt is when Weir first saw that revision.
                            format: date-time
                            type: string
                          changedFields:
                            description: changedFields lists the fields of that change.
                            items:
                              description: ChangedField is a field of a pod template
                                that a change sets or removes.
                              properties:
                                path:
                                  description: path of the field, such as spec.containers[cassandra].env[HEAP].value.
                                  maxLength: 128
                                  type: string
                                value:
                                  description: value is a hash of the new value. It
                                    is unset if the change removes the field.
                                  maxLength: 16
                                  type: string
                              required:
                              - path
                              type: object
                            maxItems: 32
                            type: array
                            x-kubernetes-list-type: atomic
                          editedConfig:
                            description: |-
                              editedConfig lists the ConfigMaps and Secrets that the stable template shares with revision, if a checksum shows that one of them was edited in place. A node then reads the edit with either template.
                            items:
                              maxLength: 263
                              type: string
                            maxItems: 8
                            type: array
                            x-kubernetes-list-type: atomic
                          failedEarlier:
                            description: failedEarlier is true if that revision had
                              already failed when the latest release was stopped.
                            type: boolean
                          failedRevision:
                            description: |-
                              failedRevision is a revision that failed or was aborted. Weir does not retry it automatically.
                            maxLength: 253
                            type: string
                          from:
                            description: from is the revision that the nodes had before
                              the release.
                            maxLength: 253
                            type: string
                          majorVersion:
                            description: majorVersion is the major version of Cassandra
                              in the image tag of revision, if it shows one.
                            format: int32
                            type: integer
                          name:
                            description: name of the StatefulSet.
                            maxLength: 253
                            type: string
                          otherFailedRevision:
                            description: |-
                              otherFailedRevision is a second revision that Weir does not retry automatically. It is set if a release fails while a template that has failed before waits behind it.
                            maxLength: 253
                            type: string
                          partition:
                            description: |-
                              partition is the lowest partition that Weir allows. If unset, it is 1000000, which holds every pod.
                            format: int32
                            type: integer
                          previousRevision:
                            description: |-
                              previousRevision is the stable revision that the last finished release replaced. No Freeze stops a return to it.
                            maxLength: 253
                            type: string
                          pushedAt:
                            description: |-
                              pushedAt is when the stable template was replaced by one that refers to a ConfigMap or Secret by a constant name.
                            format: date-time
                            type: string
                          queuedAt:
                            description: |-
                              queuedAt is like pushedAt, for a template that waits behind the release. If only that template is withdrawn, it takes the place of pushedAt.
                            format: date-time
                            type: string
                          revertedAt:
                            description: |-
                              revertedAt is when an earlier template was restored. It is set until Weir has restarted the nodes that started between pushedAt and this time.
                            format: date-time
                            type: string
                          revision:
                            description: revision identifies the latest template that
                              Weir has seen.
                            maxLength: 253
                            type: string
                          updated:
                            description: updated is true if the StatefulSet has finished
                              the datacenter's latest update.
                            type: boolean
                        required:
                        - name
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    update:
                      description: update describes the latest change that has entered
                        the datacenter.
                      properties:
                        acceptances:
                          description: acceptances is how often a user has declared
                            that the change did not cause those crashes.
                          format: int32
                          type: integer
                        between:
                          description: between is a hash of spec.between, if the change
                            has passed those gates.
                          maxLength: 16
                          type: string
                        betweenTime:
                          description: betweenTime is when it last did.
                          format: date-time
                          type: string
                        change:
                          description: change identifies the change. It is unset if
                            the release was stopped.
                          properties:
                            fields:
                              description: |-
                                fields is a hash of the fields that differ, and of the new images. Datacenters that get the same change have the same hash, even if their values differ.
                              maxLength: 16
                              type: string
                            values:
                              description: values is like fields, but also covers
                                all new values.
                              maxLength: 16
                              type: string
                          type: object
                        crashes:
                          description: crashes is how often an updated node has exited
                            after it had been ready.
                          format: int32
                          type: integer
                        endTime:
                          description: endTime is when the datacenter last passed
                            its last step. It is before startTime while the update
                            is unfinished.
                          format: date-time
                          type: string
                        lastCrashTime:
                          description: lastCrashTime is when that last happened, in
                            this update or an earlier one.
                          format: date-time
                          type: string
                        loadAfter:
                          description: loadAfter is like loadBefore, at endTime.
                          format: int64
                          type: integer
                        loadBefore:
                          description: loadBefore is the size of the data of all nodes
                            at startTime, in bytes. It is unset if unknown.
                          format: int64
                          type: integer
                        rejoinTime:
                          description: rejoinTime is when an updated node last rejoined
                            the ring.
                          format: date-time
                          type: string
                        revert:
                          description: revert is true if the change restores the previous
                            templates.
                          type: boolean
                        revision:
                          description: revision is a hash of the datacenter's name
                            and templates. It is unset if the release was stopped.
                          maxLength: 63
                          type: string
                        startTime:
                          description: startTime is when the first step began.
                          format: date-time
                          type: string
                        verdict:
                          description: verdict is the result of the analysis in the
                            last step, if there was one.
                          enum:
                          - Pass
                          - NoFailure
                          - Fail
                          - Inconclusive
                          - Unproven
                          - NoData
                          type: string
                      type: object
                    updatedNodes:
                      description: updatedNodes describes the latest update of each
                        node.
                      items:
                        description: UpdatedNode describes the latest update of a
                          node.
                        properties:
                          lastCrashTime:
                            description: lastCrashTime is the latest exit of the node
                              that Weir has counted.
                            format: date-time
                            type: string
                          load:
                            description: load is the size of the node's data in bytes,
                              when it last rejoined or else before the update.
                            format: int64
                            type: integer
                          pod:
                            description: pod of the node.
                            maxLength: 253
                            type: string
                          previousMajorVersion:
                            description: previousMajorVersion is the major version
                              of Cassandra that the node ran then.
                            format: int32
                            type: integer
                          previousRevision:
                            description: |-
                              previousRevision is the last revision with which the node rejoined before the update. If it is unset, the node goes back to the stable revision.
                            maxLength: 253
                            type: string
                        required:
                        - pod
                        type: object
                      maxItems: 1000
                      type: array
                      x-kubernetes-list-type: atomic
                    withdrawnChanges:
                      description: withdrawnChanges lists the latest changes that
                        were reverted or replaced in the datacenter.
                      items:
                        description: WithdrawnChange is a change that a datacenter
                          no longer has.
                        properties:
                          fields:
                            description: |-
                              fields is a hash of the fields that differ, and of the new images. Datacenters that get the same change have the same hash, even if their values differ.
                            maxLength: 16
                            type: string
                          time:
                            description: |-
                              time is when Weir saw that. It is unset if the change had finished and was only followed by the next. Only equal values then identify it.
                            format: date-time
                            type: string
                          values:
                            description: values is like fields, but also covers all
                              new values.
                            maxLength: 16
                            type: string
                        type: object
                      maxItems: 4
                      type: array
                      x-kubernetes-list-type: atomic
                    withdrawnFields:
                      description: withdrawnFields lists the values that the datacenter
                        was given and has lost again.
                      items:
                        description: WithdrawnField is a value that a datacenter no
                          longer has.
                        properties:
                          elsewhere:
                            description: elsewhere is true if the value is what another
                              datacenter was to get when this one took the field back.
                            type: boolean
                          path:
                            description: path of the field, such as spec.containers[cassandra].env[HEAP].value.
                            maxLength: 128
                            type: string
                          value:
                            description: value is a hash of the new value. It is unset
                              if the change removes the field.
                            maxLength: 16
                            type: string
                        required:
                        - path
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              expectedLoads:
                description: expectedLoads lists the nodes whose restart has ended
                  before they have shown their data.
                items:
                  description: ExpectedLoad is the size of the data that a node had
                    before a restart.
                  properties:
                    load:
                      description: load is the size in bytes.
                      format: int64
                      type: integer
                    pod:
                      description: pod of the node.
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
                  required:
                  - load
                  - pod
                  type: object
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              failedRollback:
                description: |-
                  failedRollback is set if a node could not start with the template that it was taken back to. No other node gets that template until one has started with it.
                properties:
                  pod:
                    description: pod of the node.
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
                  revision:
                    description: revision is the revision that did not start.
                    maxLength: 253
                    type: string
                  time:
                    description: time is when Weir gave up.
                    format: date-time
                    type: string
                required:
                - pod
                - revision
                - time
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
              ill:
                description: |-
                  ill lists nodes that have been down for at least 5 minutes, and nodes that have returned but missed writes.
                items:
                  description: DownNode is a node that has been down for 5 minutes
                    or longer.
                  properties:
                    datacenter:
                      description: datacenter of the node.
                      maxLength: 48
                      type: string
                    missedWrites:
                      description: missedWrites is true if the node has returned after
                        more than max_hint_window.
                      type: boolean
                    pod:
                      description: pod of the node.
                      maxLength: 253
                      type: string
                    since:
                      description: since is when the node went down.
                      format: date-time
                      type: string
                    triedRevision:
                      description: triedRevision is the latest revision that also
                        failed to start on this node.
                      maxLength: 253
                      type: string
                  required:
                  - datacenter
                  - pod
                  - since
                  type: object
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              jobs:
                description: jobs lists the Jobs of spec.jobs that are due, in the
                  order in which they run.
                items:
                  description: NodeJobStatus is a Job that a release owes a node.
                  properties:
                    failureTime:
                      description: failureTime is when Weir saw the Job fail.
                      format: date-time
                      type: string
                    message:
                      description: message says why.
                      maxLength: 256
                      type: string
                    moment:
                      description: moment names the field of spec.jobs.
                      enum:
                      - beforeRestart
                      - afterRestart
                      - afterRelease
                      type: string
                    name:
                      description: name of the Job.
                      maxLength: 63
                      type: string
                    pod:
                      description: pod of the node.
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
                    revision:
                      description: revision is the template that the release brings
                        to the node.
                      maxLength: 253
                      type: string
                    state:
                      description: state is unset until it is the Job's turn.
                      enum:
                      - Running
                      - Succeeded
                      - Failed
                      type: string
                  required:
                  - moment
                  - pod
                  type: object
                maxItems: 2000
                type: array
                x-kubernetes-list-type: atomic
              nodes:
                description: |-
                  nodes lists the nodes in the terms of nodetool status, as of the last status update. It is informational.
                items:
                  description: CassandraNodeStatus describes one node.
                  properties:
                    address:
                      description: address of the node.
                      maxLength: 64
                      type: string
                    datacenter:
                      description: datacenter of the node.
                      maxLength: 48
                      type: string
                    hostID:
                      description: hostID of the node.
                      maxLength: 64
                      type: string
                    load:
                      description: load is the size of the node's data in bytes, as
                        in nodetool status. It is unset if unknown.
                      format: int64
                      type: integer
                    name:
                      description: name of the node's pod.
                      maxLength: 253
                      type: string
                    rack:
                      description: rack of the node.
                      maxLength: 48
                      type: string
                    state:
                      description: |-
                        state uses the letters of nodetool status, such as UN for up and normal. "?N" means that Weir cannot tell whether the node is up.
                      maxLength: 8
                      type: string
                    updated:
                      description: updated is true if the node runs the latest template.
                      type: boolean
                    version:
                      description: version of Cassandra.
                      maxLength: 32
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status reflects.
                format: int64
                type: integer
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
                  record is internal. It lets the controller resume after a restart, and blocks writes from a former leader.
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
                description: release is the latest attempt to roll out a change.
                properties:
                  abortedInPause:
                    description: |-
                      abortedInPause is true if a user has aborted the release during the current pause, which then does not stop the rollback.
                    type: boolean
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
                  finishing:
                    description: finishing is true once the release has passed its
                      last gate, and only spec.jobs.afterRelease is left.
                    type: boolean
                  formats:
                    description: |-
                      formats lists the SSTable formats in the ring when the release began. A node that writes another format cannot be rolled back.
                    items:
                      maxLength: 32
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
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
                  majorVersion:
                    description: |-
                      majorVersion is the lowest major version of Cassandra in the ring when the release began.
                    format: int32
                    type: integer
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
                  passed:
                    description: passed records the gates that the release has passed,
                      so that an edit of the spec skips no others.
                    properties:
                      approvals:
                        description: approvals lists the approval gates that the release
                          has passed in any datacenter.
                        items:
                          maxLength: 63
                          type: string
                        maxItems: 2048
                        type: array
                        x-kubernetes-list-type: atomic
                      between:
                        description: between is a hash of spec.between, if the release
                          has passed it to enter the current datacenter.
                        maxLength: 16
                        type: string
                      datacenters:
                        description: datacenters lists the datacenters whose last
                          step the release has passed.
                        items:
                          maxLength: 48
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: atomic
                      steps:
                        description: steps has a hash of each step that the release
                          has passed in the current datacenter.
                        items:
                          maxLength: 16
                          type: string
                        maxItems: 11
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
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
                  revision:
                    description: |-
                      revision is a hash of the current datacenter's name and its latest templates. An Approval names the revision, so each datacenter needs its own approvals.
                    maxLength: 63
                    type: string
                  safetyGates:
                    description: |-
                      safetyGates lists the approvals that Weir itself has requested in this datacenter: unhealthy, irreversible, repaired and schema-frozen.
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
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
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
                  updateStarted:
                    description: |-
                      updateStarted is true if Weir has begun to update a node since a template last changed. Until then, a Freeze of new releases applies.
                    type: boolean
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
              restarting:
                description: restarting is the node that is down, or about to go down,
                  because of Weir.
                properties:
                  attempt:
                    description: attempt counts the replacement pods.
                    format: int32
                    type: integer
                  cancelled:
                    description: cancelled is true if Weir has withdrawn the restart.
                    type: boolean
                  datacenter:
                    description: datacenter of the node.
                    maxLength: 48
                    type: string
                  downSince:
                    description: downSince is when the node went down or was allowed
                      to.
                    format: date-time
                    type: string
                  hostID:
                    description: hostID is the host ID that the node must have when
                      it returns.
                    maxLength: 64
                    type: string
                  load:
                    description: load is the size of the node's data before the restart,
                      in bytes. It must return with most of it.
                    format: int64
                    type: integer
                  lostPods:
                    description: lostPods describes the replacement pods that someone
                      other than Weir has deleted.
                    properties:
                      failedStarts:
                        description: failedStarts counts the consecutive pods of that
                          revision that were not ready when they were deleted.
                        format: int32
                        type: integer
                      podUID:
                        description: podUID identifies the latest of them.
                        maxLength: 64
                        type: string
                      revision:
                        description: revision of that pod.
                        maxLength: 253
                        type: string
                      since:
                        description: since is when the first of them began to start.
                          progressDeadline counts from then.
                        format: date-time
                        type: string
                    required:
                    - podUID
                    - since
                    type: object
                  pinned:
                    description: |-
                      pinned is true if an update keeps the partition held, because the StatefulSet has a newer template that waits behind the release.
                    type: boolean
                  pod:
                    description: pod of the node.
                    maxLength: 253
                    type: string
                  podUID:
                    description: podUID identifies the pod that is being replaced.
                      It is empty if Weir only waits for the node.
                    maxLength: 64
                    type: string
                  purpose:
                    description: purpose is the reason for the restart.
                    enum:
                    - Update
                    - TakeBack
                    - Cure
                    - Request
                    type: string
                  revision:
                    description: revision is the revision of the replacement pod.
                    maxLength: 253
                    type: string
                  unreachableSeconds:
                    description: |-
                      unreachableSeconds is how long regions were unreachable before that, during this restart. It extends progressDeadline.
                    format: int64
                    type: integer
                  unreachableSince:
                    description: unreachableSince is set while a region is unreachable.
                    format: date-time
                    type: string
                  wasUpdated:
                    description: wasUpdated is true if the node had the new template
                      before it failed to start.
                    type: boolean
                  withRack:
                    description: withRack is true if the restart began together with
                      others of the same rack.
                    type: boolean
                required:
                - datacenter
                - downSince
                - pod
                - podUID
                - purpose
                - revision
                type: object
              restartingWith:
                description: restartingWith lists the other nodes of its rack that
                  restart at the same time.
                items:
                  description: RestartingNode is a node that is down, or about to
                    go down, because of Weir.
                  properties:
                    attempt:
                      description: attempt counts the replacement pods.
                      format: int32
                      type: integer
                    cancelled:
                      description: cancelled is true if Weir has withdrawn the restart.
                      type: boolean
                    datacenter:
                      description: datacenter of the node.
                      maxLength: 48
                      type: string
                    downSince:
                      description: downSince is when the node went down or was allowed
                        to.
                      format: date-time
                      type: string
                    hostID:
                      description: hostID is the host ID that the node must have when
                        it returns.
                      maxLength: 64
                      type: string
                    load:
                      description: load is the size of the node's data before the
                        restart, in bytes. It must return with most of it.
                      format: int64
                      type: integer
                    lostPods:
                      description: lostPods describes the replacement pods that someone
                        other than Weir has deleted.
                      properties:
                        failedStarts:
                          description: failedStarts counts the consecutive pods of
                            that revision that were not ready when they were deleted.
                          format: int32
                          type: integer
                        podUID:
                          description: podUID identifies the latest of them.
                          maxLength: 64
                          type: string
                        revision:
                          description: revision of that pod.
                          maxLength: 253
                          type: string
                        since:
                          description: since is when the first of them began to start.
                            progressDeadline counts from then.
                          format: date-time
                          type: string
                      required:
                      - podUID
                      - since
                      type: object
                    pinned:
                      description: |-
                        pinned is true if an update keeps the partition held, because the StatefulSet has a newer template that waits behind the release.
                      type: boolean
                    pod:
                      description: pod of the node.
                      maxLength: 253
                      type: string
                    podUID:
                      description: podUID identifies the pod that is being replaced.
                        It is empty if Weir only waits for the node.
                      maxLength: 64
                      type: string
                    purpose:
                      description: purpose is the reason for the restart.
                      enum:
                      - Update
                      - TakeBack
                      - Cure
                      - Request
                      type: string
                    revision:
                      description: revision is the revision of the replacement pod.
                      maxLength: 253
                      type: string
                    unreachableSeconds:
                      description: |-
                        unreachableSeconds is how long regions were unreachable before that, during this restart. It extends progressDeadline.
                      format: int64
                      type: integer
                    unreachableSince:
                      description: unreachableSince is set while a region is unreachable.
                      format: date-time
                      type: string
                    wasUpdated:
                      description: wasUpdated is true if the node had the new template
                        before it failed to start.
                      type: boolean
                    withRack:
                      description: withRack is true if the restart began together
                        with others of the same rack.
                      type: boolean
                  required:
                  - datacenter
                  - downSince
                  - pod
                  - podUID
                  - purpose
                  - revision
                  type: object
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              updated:
                description: updated counts the updated nodes and all nodes of that
                  datacenter, as in "2/6".
                maxLength: 16
                type: string
              upgrade:
                description: |-
                  upgrade is set while the schema is frozen for an upgrade to another major version. An upgrade can span several releases.
                properties:
                  frozenAt:
                    description: frozenAt is when the gate schema-frozen last passed.
                    format: date-time
                    type: string
                  schemas:
                    description: schemas lists hashes of the tables and columns that
                      the nodes had at that time.
                    items:
                      maxLength: 32
                      type: string
                    maxItems: 1000
                    type: array
                    x-kubernetes-list-type: set
                required:
                - frozenAt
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
                description: waitingFor briefly describes what the release is waiting
                  for, if anything.
                maxLength: 128
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name may not be off: the label weir.dev/rollout=off takes
            a StatefulSet out of Weir''s hands'
          rule: self.metadata.name != 'off'
        - message: 'metadata.name may have at most 52 characters: choose a shorter
            one'
          rule: size(self.metadata.name) <= 52
        - fieldPath: .spec.datacenters
          message: 'a datacenter with a new template may not change while a release
            is under way: wait until it has ended, or abort it first. To abort it,
            run ''kubectl weir abort wcr/NAME'', and apply again when the rollback
            has ended'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.release) || !has(oldSelf.status.release.stage)
            || !(oldSelf.status.release.stage in [''Progressing'', ''RollingBack''])
            || oldSelf.spec.datacenters.all(d, d in self.spec.datacenters || has(oldSelf.status.datacenters)
            && !oldSelf.status.datacenters.exists(s, s.name == d.name && has(s.statefulSets)
            && s.statefulSets.exists(k, has(k.from))))'
    served: true
    storage: true
    subresources:
      status: {}

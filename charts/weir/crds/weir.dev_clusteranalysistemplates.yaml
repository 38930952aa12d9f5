---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: clusteranalysistemplates.weir.dev
spec:
  group: weir.dev
  names:
    categories:
    - weir
    kind: ClusterAnalysisTemplate
    listKind: ClusterAnalysisTemplateList
    plural: clusteranalysistemplates
    shortNames:
    - wcat
    singular: clusteranalysistemplate
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: ClusterAnalysisTemplate is an AnalysisTemplate that Rollouts
          in any namespace can use.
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
            description: spec names the metrics.
            properties:
              metricSourceName:
                description: |-
                  metricSourceName is the name of the MetricSource to query. If it is not set, Weir uses the default MetricSource.
                maxLength: 253
                type: string
              metrics:
                description: metrics are the checks that the new version must pass.
                items:
                  description: Metric is one check that the new version must pass.
                  properties:
                    condition:
                      description: condition compares the result of a query with a
                        limit.
                      properties:
                        datadog:
                          description: datadog is a query for a MetricSource of type
                            Datadog.
                          properties:
                            query:
                              description: query returns exactly one series. It may
                                combine metrics with arithmetic.
                              maxLength: 4096
                              minLength: 1
                              type: string
                          required:
                          - query
                          type: object
                        failAfter:
                          default: 3
                          description: |-
                            failAfter is the number of bad measurements that fails the metric. Only the last outOf measurements count.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        failWhen:
                          description: failWhen says which values are bad.
                          properties:
                            operator:
                              description: operator compares the result of the query
                                (left) with value (right).
                              enum:
                              - LessThan
                              - LessThanOrEqual
                              - GreaterThan
                              - GreaterThanOrEqual
                              type: string
                            value:
                              description: value is a decimal number, as a string.
                              maxLength: 32
                              type: string
                              x-kubernetes-validations:
                              - message: write a decimal number in quotes, without
                                  a unit or an exponent, such as '0.05' or '-3'
                                rule: self.matches('^-?[0-9]+([.][0-9]+)?$')
                          required:
                          - operator
                          - value
                          type: object
                        http:
                          description: http is a request to a MetricSource of type
                            HTTP.
                          properties:
                            body:
                              description: |-
                                body is the JSON text of a POST request. Its strings may contain placeholders. {{startUnix}} and {{endUnix}} may also stand outside a string.
                              maxLength: 4096
                              type: string
                            queryParams:
                              description: queryParams are added to the URL. They
                                cannot replace those of the MetricSource.
                              items:
                                description: HTTPQueryParam is a query parameter of
                                  a URL.
                                properties:
                                  name:
                                    description: name of the parameter.
                                    maxLength: 128
                                    minLength: 1
                                    type: string
                                  value:
                                    description: value of the parameter. It may contain
                                      placeholders.
                                    maxLength: 2048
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
                            time:
                              description: |-
                                time is a CEL expression that returns when the value was measured, such as timestamp(response.checkedAt). An old value counts as missing. Defaults to the time of the response.
                              maxLength: 1024
                              type: string
                            value:
                              description: |-
                                value is a CEL expression that computes a number from the variable response, such as response.failed / response.total.
                              maxLength: 1024
                              minLength: 1
                              type: string
                          required:
                          - value
                          type: object
                        interval:
                          description: interval is the time between two measurements.
                            Defaults to 30s.
                          maxLength: 24
                          type: string
                          x-kubernetes-validations:
                          - message: 'a duration is written as 90s, 10m or 1h30m:
                              up to four numbers, each followed by h, m, s or ms'
                            rule: self.matches('^([0-9]{1,5}(h|m|s|ms)){1,4}$')
                        outOf:
                          default: 5
                          description: |-
                            outOf is the number of recent measurements that count. The metric passes when the current step has that many, and fewer than failAfter of them are bad.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        query:
                          description: query is a PromQL query that returns exactly
                            one value.
                          maxLength: 4096
                          minLength: 1
                          type: string
                      required:
                      - failWhen
                      type: object
                      x-kubernetes-validations:
                      - message: 'failAfter may not be greater than outOf (3 and 5
                          when absent): such a metric could never fail'
                        rule: self.failAfter <= self.outOf
                      - message: set exactly one of query (for Prometheus), datadog
                          and http
                        rule: '[has(self.query), has(self.datadog), has(self.http)].exists_one(set,
                          set)'
                    count:
                      description: count measures how often something happens per
                        pod, such as failed jobs or restarts.
                      properties:
                        events:
                          description: events selects the counter, such as jobs_total{result="failed"}.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        tolerance:
                          description: tolerance says how many more events the new
                            version may have than the stable version.
                          minProperties: 1
                          properties:
                            absolute:
                              description: |-
                                absolute is tolerated in addition to relative. For a Ratio it is a share of all events and defaults to "0.02%". For a Latency it is the extra time that each event may take, such as "5ms", and defaults to "1ms".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage up to 100% with at most
                                  four decimals, such as '0.02%', or for a Latency
                                  a time in us, ms or s with at most four digits and
                                  three decimals, such as '5ms'
                                rule: self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')
                            relative:
                              description: |-
                                relative is the tolerated increase over the stable version, such as "25%". The default depends on spec.analysis.sensitivity of the Rollout.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage below 10000% with at most
                                  four decimals, such as '25%'
                                rule: self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')
                          type: object
                      required:
                      - events
                      type: object
                      x-kubernetes-validations:
                      - message: a count has a relative tolerance only
                        rule: '!has(self.tolerance) || !has(self.tolerance.absolute)'
                    counters:
                      description: counters adjusts the comparison of every counter
                        that the pods export.
                      properties:
                        ignore:
                          description: |-
                            ignore selects counters that are not compared, such as cache_retries_total or logback_events_total{level="warn"}.
                          items:
                            description: |-
                              Selector is a PromQL vector selector without functions, such as http_requests_total{code=~"5.."}. Names with dots go in quotes, as in {"http.server.request.duration_seconds", "error.type"!=""}. Weir adds the labels that select the pods of each version.
                            maxLength: 512
                            type: string
                            x-kubernetes-validations:
                            - message: 'write one metric with optional labels, such
                                as http_requests_total{code="500"}: functions, operators,
                                ranges and placeholders need a metric of type Condition'
                              rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                                || self.matches('^[^{(]*[.]')
                            - message: a metric name with dots goes in quotes inside
                                the braces, as in {"http.server.request.duration_seconds"}
                              rule: '!self.matches(''^[^{(]*[.]'')'
                          maxItems: 32
                          type: array
                          x-kubernetes-list-type: set
                        work:
                          description: |-
                            work selects counters that must not stop, such as jobs_completed_total. The release is held if one of them falls below a third of its rate on the stable pods.
                          items:
                            description: |-
                              Selector is a PromQL vector selector without functions, such as http_requests_total{code=~"5.."}. Names with dots go in quotes, as in {"http.server.request.duration_seconds", "error.type"!=""}. Weir adds the labels that select the pods of each version.
                            maxLength: 512
                            type: string
                            x-kubernetes-validations:
                            - message: 'write one metric with optional labels, such
                                as http_requests_total{code="500"}: functions, operators,
                                ranges and placeholders need a metric of type Condition'
                              rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                                || self.matches('^[^{(]*[.]')
                            - message: a metric name with dots goes in quotes inside
                                the braces, as in {"http.server.request.duration_seconds"}
                              rule: '!self.matches(''^[^{(]*[.]'')'
                          maxItems: 8
                          type: array
                          x-kubernetes-list-type: set
                      type: object
                    gauge:
                      description: gauge compares a value that goes up and down, such
                        as memory in use.
                      properties:
                        limit:
                          description: |-
                            limit selects the value that each pod must not reach, such as kube_pod_container_resource_limits{container="web",resource="memory"}. After a promotion, Weir warns if the gauge keeps growing toward it. That replaces the comparison, works with any number of pods, and neither fails nor delays a release.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        tolerance:
                          description: tolerance says how much worse the new version's
                            values may be than the stable version's.
                          minProperties: 1
                          properties:
                            absolute:
                              description: |-
                                absolute is tolerated in addition to relative. For a Ratio it is a share of all events and defaults to "0.02%". For a Latency it is the extra time that each event may take, such as "5ms", and defaults to "1ms".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage up to 100% with at most
                                  four decimals, such as '0.02%', or for a Latency
                                  a time in us, ms or s with at most four digits and
                                  three decimals, such as '5ms'
                                rule: self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')
                            relative:
                              description: |-
                                relative is the tolerated increase over the stable version, such as "25%". The default depends on spec.analysis.sensitivity of the Rollout.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage below 10000% with at most
                                  four decimals, such as '25%'
                                rule: self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')
                          type: object
                        value:
                          description: |-
                            value selects the gauge, such as container_memory_working_set_bytes{container="web"}. It must match one series per pod.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        worse:
                          description: worse specifies whether higher or lower values
                            are worse.
                          enum:
                          - Higher
                          - Lower
                          type: string
                      required:
                      - value
                      - worse
                      type: object
                      x-kubernetes-validations:
                      - message: a gauge has a relative tolerance only
                        rule: '!has(self.tolerance) || !has(self.tolerance.absolute)'
                    latency:
                      description: latency measures the share of slow events.
                      properties:
                        by:
                          description: |-
                            by lists labels that divide the events into slices, such as method and route. The new version also fails if one slice has far more slow events than on the stable version.
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 3
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        histogram:
                          description: |-
                            histogram selects a native or classic histogram that the pods expose, such as http_request_duration_seconds. Omit the suffix _bucket.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        signal:
                          description: signal uses the durations that a mesh or gateway
                            measures.
                          enum:
                          - RequestErrors
                          - RequestDuration
                          - Calls
                          type: string
                        tolerance:
                          description: |-
                            tolerance says how many more slow events the new version may have (relative), and how much longer each event may take (absolute).
                          minProperties: 1
                          properties:
                            absolute:
                              description: |-
                                absolute is tolerated in addition to relative. For a Ratio it is a share of all events and defaults to "0.02%". For a Latency it is the extra time that each event may take, such as "5ms", and defaults to "1ms".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage up to 100% with at most
                                  four decimals, such as '0.02%', or for a Latency
                                  a time in us, ms or s with at most four digits and
                                  three decimals, such as '5ms'
                                rule: self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')
                            relative:
                              description: |-
                                relative is the tolerated increase over the stable version, such as "25%". The default depends on spec.analysis.sensitivity of the Rollout.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage below 10000% with at most
                                  four decimals, such as '25%'
                                rule: self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: name either the signal RequestDuration or a histogram
                        rule: has(self.signal) != has(self.histogram)
                      - message: 'the signal of a latency is RequestDuration: RequestErrors
                          goes with type Ratio'
                        rule: '!has(self.signal) || self.signal == ''RequestDuration'''
                      - message: a latency has a relative tolerance only, or an absolute
                          one in time, such as 5ms
                        rule: '!has(self.tolerance) || !has(self.tolerance.absolute)
                          || self.tolerance.absolute.endsWith(''s'')'
                    name:
                      description: name of the metric. It must be a DNS label.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: use lowercase letters, digits and hyphens, and begin
                          and end with a letter or digit, as in error-rate
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    neighbors:
                      description: neighbors compares the calls that the pods make
                        to other services.
                      properties:
                        by:
                          description: by lists the labels of calls that name the
                            neighbor. Defaults to server_address.
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 3
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        calls:
                          description: |-
                            calls selects the pods' counter of outgoing calls, such as http_client_request_duration_seconds_count.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        failed:
                          description: failed selects the series of calls that count
                            failures.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        served:
                          description: |-
                            served selects the counter of requests that the pods serve. If it is not set, Weir compares calls per second of pod run time.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        signal:
                          description: |-
                            signal Calls uses the counters of the Istio or Linkerd proxies in the workload's pods. Pods without such a proxy have no neighbors.
                          enum:
                          - RequestErrors
                          - RequestDuration
                          - Calls
                          type: string
                        tolerance:
                          description: |-
                            tolerance limits how many more calls the new version may make. If it is not set, more calls fail the metric only if the stable pods do worse since.
                          minProperties: 1
                          properties:
                            absolute:
                              description: |-
                                absolute is tolerated in addition to relative. For a Ratio it is a share of all events and defaults to "0.02%". For a Latency it is the extra time that each event may take, such as "5ms", and defaults to "1ms".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage up to 100% with at most
                                  four decimals, such as '0.02%', or for a Latency
                                  a time in us, ms or s with at most four digits and
                                  three decimals, such as '5ms'
                                rule: self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')
                            relative:
                              description: |-
                                relative is the tolerated increase over the stable version, such as "25%". The default depends on spec.analysis.sensitivity of the Rollout.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage below 10000% with at most
                                  four decimals, such as '25%'
                                rule: self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: name either the signal Calls or a counter in calls
                        rule: has(self.signal) != has(self.calls)
                      - message: the signal of neighbors is Calls
                        rule: '!has(self.signal) || self.signal == ''Calls'''
                      - message: 'failed, served and by go with calls: remove them,
                          or use calls instead of signal'
                        rule: has(self.calls) || !has(self.failed) && !has(self.served)
                          && !has(self.by)
                      - message: neighbors has a relative tolerance only
                        rule: '!has(self.tolerance) || !has(self.tolerance.absolute)'
                    ratio:
                      description: ratio measures the share of bad events, such as
                        failed requests.
                      properties:
                        active:
                          description: |-
                            active selects a gauge of the requests in progress, which reveals requests that never end. If its name ends in _total, it is a counter of started requests, and Weir subtracts total. The new version fails if its pods have more than three times as many as the busiest stable pod, plus 5, for a minute.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        bad:
                          description: bad selects the counter of bad events.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        by:
                          description: |-
                            by lists labels that divide the events into slices, such as method and route. The new version also fails if one slice has far more bad or refused events than on the stable version.
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 3
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        maxRatio:
                          description: |-
                            maxRatio is the highest acceptable share of bad events, such as "0.5%". While the stable version also exceeds it, the new version fails only if it is worse. If maxRatio is not set, Weir compares the two versions.
                          maxLength: 16
                          type: string
                          x-kubernetes-validations:
                          - message: write a percentage from 0% to 100% with at most
                              four decimals, such as '0.5%'
                            rule: self.matches('^(100|[0-9]{1,2}([.][0-9]{1,4})?)%$')
                        refused:
                          description: |-
                            refused selects the events of total that the pods turned down, such as 4xx responses. Callers cause most of these, so the new version fails only if its share is more than twice that of the stable version, plus 5 percentage points.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                        signal:
                          description: |-
                            signal uses the counters of a mesh or gateway instead of bad and total. RequestErrors counts 5xx responses, gRPC server errors, and requests that got no response. It treats 4xx responses as refused.
                          enum:
                          - RequestErrors
                          - RequestDuration
                          - Calls
                          type: string
                        tolerance:
                          description: |-
                            tolerance says how much worse the new version may be than the stable version. If maxRatio is set, it applies only while the stable version also exceeds that limit. To have both a limit and a comparison, add a second metric.
                          minProperties: 1
                          properties:
                            absolute:
                              description: |-
                                absolute is tolerated in addition to relative. For a Ratio it is a share of all events and defaults to "0.02%". For a Latency it is the extra time that each event may take, such as "5ms", and defaults to "1ms".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage up to 100% with at most
                                  four decimals, such as '0.02%', or for a Latency
                                  a time in us, ms or s with at most four digits and
                                  three decimals, such as '5ms'
                                rule: self.matches('^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$')
                            relative:
                              description: |-
                                relative is the tolerated increase over the stable version, such as "25%". The default depends on spec.analysis.sensitivity of the Rollout.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: write a percentage below 10000% with at most
                                  four decimals, such as '25%'
                                rule: self.matches('^[0-9]{1,4}([.][0-9]{1,4})?%$')
                          type: object
                        total:
                          description: |-
                            total selects the counter of all events, including the bad ones. For the events of a native or classic histogram, add the suffix _count to its name.
                          maxLength: 512
                          type: string
                          x-kubernetes-validations:
                          - message: 'write one metric with optional labels, such
                              as http_requests_total{code="500"}: functions, operators,
                              ranges and placeholders need a metric of type Condition'
                            rule: self.matches('^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?[{]([^{}]|[{][^{}]*[}])*[}])$')
                              || self.matches('^[^{(]*[.]')
                          - message: a metric name with dots goes in quotes inside
                              the braces, as in {"http.server.request.duration_seconds"}
                            rule: '!self.matches(''^[^{(]*[.]'')'
                      type: object
                      x-kubernetes-validations:
                      - message: name a signal such as RequestErrors, or the counters
                          of bad and total
                        rule: has(self.signal) || has(self.bad) || has(self.total)
                      - message: 'signal stands for bad and total: give either signal,
                          or bad and total'
                        rule: '!has(self.signal) || !has(self.bad) && !has(self.total)'
                      - message: 'refused and active go with bad and total: remove
                          them, because a signal counts such requests by itself'
                        rule: has(self.total) || !has(self.refused) && !has(self.active)
                      - message: 'bad and total go together: bad is counted against
                          total'
                        rule: has(self.bad) == has(self.total)
                      - message: 'the signal of a ratio is RequestErrors: RequestDuration
                          goes with type Latency'
                        rule: '!has(self.signal) || self.signal == ''RequestErrors'''
                      - message: the absolute tolerance of a ratio is a share of all
                          events, such as 0.05%
                        rule: '!has(self.tolerance) || !has(self.tolerance.absolute)
                          || self.tolerance.absolute.endsWith(''%'')'
                    role:
                      default: Required
                      description: |-
                        role controls whether the metric can stop a release. An Advisory metric is only reported. A Guardrail can fail a release, but a step waits for it only while it looks bad or lacks data.
                      enum:
                      - Required
                      - Advisory
                      - Guardrail
                      type: string
                    type:
                      description: type is the kind of metric. Set the field of the
                        same name, too. Only counters is optional.
                      enum:
                      - Ratio
                      - Latency
                      - Count
                      - Gauge
                      - Condition
                      - Neighbors
                      - Counters
                      type: string
                  required:
                  - name
                  - type
                  type: object
                  x-kubernetes-validations:
                  - message: ratio is required for type Ratio and not allowed for
                      other types
                    rule: has(self.ratio) == (self.type == 'Ratio')
                  - message: latency is required for type Latency and not allowed
                      for other types
                    rule: has(self.latency) == (self.type == 'Latency')
                  - message: count is required for type Count and not allowed for
                      other types
                    rule: has(self.count) == (self.type == 'Count')
                  - message: gauge is required for type Gauge and not allowed for
                      other types
                    rule: has(self.gauge) == (self.type == 'Gauge')
                  - message: condition is required for type Condition and not allowed
                      for other types
                    rule: has(self.condition) == (self.type == 'Condition')
                  - message: neighbors is required for type Neighbors and not allowed
                      for other types
                    rule: has(self.neighbors) == (self.type == 'Neighbors')
                  - message: counters is allowed only for type Counters
                    rule: '!has(self.counters) || self.type == ''Counters'''
                maxItems: 20
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              parameters:
                description: |-
                  parameters are values that a Rollout passes to the queries. Write {{args.NAME}} inside a PromQL string, and Weir inserts the escaped value. {{namespace}}, {{workload}}, {{canaryPods}} and {{stablePods}} are always available. In PromQL, the last two are regular expressions.
                items:
                  description: Parameter is a value that a Rollout gives to a template.
                  properties:
                    default:
                      description: |-
                        default is used if the Rollout passes no value. Without a default, the parameter is required.
                      maxLength: 256
                      type: string
                    name:
                      description: name of the parameter, in letters, digits and underscores.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: use letters, digits and underscores, and do not begin
                          with a digit, as in max_lag
                        rule: self.matches('^[a-zA-Z_][a-zA-Z0-9_]*$')
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            required:
            - metrics
            type: object
          status:
            description: status reports whether the template can be used.
            properties:
              conditions:
                description: |-
                  conditions has one entry, Ready. It is False if a query is invalid, the MetricSource does not exist, or a metric can never find data.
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
                description: observedGeneration is the generation of the template
                  that this status describes.
                format: int64
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}

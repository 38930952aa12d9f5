# The fields of the first v1alpha1, and the values that they took. Never edit this file.
AnalysisTemplate: {type: object, required: [spec]}
AnalysisTemplate.apiVersion: {type: string}
AnalysisTemplate.kind: {type: string}
AnalysisTemplate.metadata: {type: object}
AnalysisTemplate.spec: {type: object, required: [metrics]}
AnalysisTemplate.spec.metricSourceName: {type: string, maxLength: 253}
AnalysisTemplate.spec.metrics: {type: array, minItems: 1, maxItems: 20}
AnalysisTemplate.spec.metrics[]: {type: object, required: [name, type]}
AnalysisTemplate.spec.metrics[].condition: {type: object, required: [failWhen, query]}
AnalysisTemplate.spec.metrics[].condition.failAfter: {type: integer, format: int32, minimum: 1, maximum: 100, default: 3}
AnalysisTemplate.spec.metrics[].condition.failWhen: {type: object, required: [operator, value]}
AnalysisTemplate.spec.metrics[].condition.failWhen.operator: {type: string, enum: [LessThan, LessThanOrEqual, GreaterThan, GreaterThanOrEqual]}
AnalysisTemplate.spec.metrics[].condition.failWhen.value: {type: string, maxLength: 32}
AnalysisTemplate.spec.metrics[].condition.interval: {type: string, maxLength: 24}
AnalysisTemplate.spec.metrics[].condition.outOf: {type: integer, format: int32, minimum: 1, maximum: 100, default: 5}
AnalysisTemplate.spec.metrics[].condition.query: {type: string, minLength: 1, maxLength: 4096}
AnalysisTemplate.spec.metrics[].count: {type: object, required: [events]}
AnalysisTemplate.spec.metrics[].count.events: {type: string, maxLength: 512}
AnalysisTemplate.spec.metrics[].count.tolerance: {type: object, minProperties: 1}
AnalysisTemplate.spec.metrics[].count.tolerance.absolute: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].count.tolerance.relative: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].gauge: {type: object, required: [value, worse]}
AnalysisTemplate.spec.metrics[].gauge.tolerance: {type: object, minProperties: 1}
AnalysisTemplate.spec.metrics[].gauge.tolerance.absolute: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].gauge.tolerance.relative: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].gauge.value: {type: string, maxLength: 512}
AnalysisTemplate.spec.metrics[].gauge.worse: {type: string, enum: [Higher, Lower]}
AnalysisTemplate.spec.metrics[].latency: {type: object}
AnalysisTemplate.spec.metrics[].latency.histogram: {type: string, maxLength: 512}
AnalysisTemplate.spec.metrics[].latency.signal: {type: string, enum: [RequestErrors, RequestDuration]}
AnalysisTemplate.spec.metrics[].latency.tolerance: {type: object, minProperties: 1}
AnalysisTemplate.spec.metrics[].latency.tolerance.absolute: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].latency.tolerance.relative: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].name: {type: string, minLength: 1, maxLength: 63}
AnalysisTemplate.spec.metrics[].ratio: {type: object}
AnalysisTemplate.spec.metrics[].ratio.bad: {type: string, maxLength: 512}
AnalysisTemplate.spec.metrics[].ratio.maxRatio: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].ratio.signal: {type: string, enum: [RequestErrors, RequestDuration]}
AnalysisTemplate.spec.metrics[].ratio.tolerance: {type: object, minProperties: 1}
AnalysisTemplate.spec.metrics[].ratio.tolerance.absolute: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].ratio.tolerance.relative: {type: string, maxLength: 16}
AnalysisTemplate.spec.metrics[].ratio.total: {type: string, maxLength: 512}
AnalysisTemplate.spec.metrics[].role: {type: string, enum: [Required, Advisory], default: Required}
AnalysisTemplate.spec.metrics[].type: {type: string, enum: [Ratio, Latency, Count, Gauge, Condition]}
AnalysisTemplate.spec.parameters: {type: array, maxItems: 16}
AnalysisTemplate.spec.parameters[]: {type: object, required: [name]}
AnalysisTemplate.spec.parameters[].default: {type: string, maxLength: 256}
AnalysisTemplate.spec.parameters[].name: {type: string, minLength: 1, maxLength: 63}
AnalysisTemplate.status: {type: object}
AnalysisTemplate.status.conditions: {type: array, maxItems: 16}
AnalysisTemplate.status.conditions[]: {type: object, required: [lastTransitionTime, message, reason, status, type]}
AnalysisTemplate.status.conditions[].lastTransitionTime: {type: string, format: date-time}
AnalysisTemplate.status.conditions[].message: {type: string, maxLength: 32768}
AnalysisTemplate.status.conditions[].observedGeneration: {type: integer, format: int64, minimum: 0}
AnalysisTemplate.status.conditions[].reason: {type: string, minLength: 1, maxLength: 1024}
AnalysisTemplate.status.conditions[].status: {type: string, enum: ['True', 'False', Unknown]}
AnalysisTemplate.status.conditions[].type: {type: string, maxLength: 316}
AnalysisTemplate.status.observedGeneration: {type: integer, format: int64}
Approval: {type: object, required: [spec]}
Approval.apiVersion: {type: string}
Approval.kind: {type: string}
Approval.metadata: {type: object}
Approval.spec: {type: object, required: [action, release, revision, targetRef]}
Approval.spec.action: {type: string, enum: [Approve, Reject, Promote, Abort, Retry]}
Approval.spec.approver: {type: object, required: [username]}
Approval.spec.approver.username: {type: string, minLength: 1, maxLength: 512}
Approval.spec.gate: {type: string, minLength: 1, maxLength: 63}
Approval.spec.reason: {type: string, maxLength: 1024}
Approval.spec.release: {type: integer, format: int64, minimum: 1}
Approval.spec.revision: {type: string, minLength: 1, maxLength: 63}
Approval.spec.targetRef: {type: object, required: [kind, name, uid]}
Approval.spec.targetRef.kind: {type: string, enum: [Rollout]}
Approval.spec.targetRef.name: {type: string, minLength: 1, maxLength: 253}
Approval.spec.targetRef.uid: {type: string, minLength: 1, maxLength: 64}
Approval.status: {type: object}
Approval.status.conditions: {type: array, maxItems: 16}
Approval.status.conditions[]: {type: object, required: [lastTransitionTime, message, reason, status, type]}
Approval.status.conditions[].lastTransitionTime: {type: string, format: date-time}
Approval.status.conditions[].message: {type: string, maxLength: 32768}
Approval.status.conditions[].observedGeneration: {type: integer, format: int64, minimum: 0}
Approval.status.conditions[].reason: {type: string, minLength: 1, maxLength: 1024}
Approval.status.conditions[].status: {type: string, enum: ['True', 'False', Unknown]}
Approval.status.conditions[].type: {type: string, maxLength: 316}
ClusterAnalysisTemplate: {type: object, required: [spec]}
ClusterAnalysisTemplate.apiVersion: {type: string}
ClusterAnalysisTemplate.kind: {type: string}
ClusterAnalysisTemplate.metadata: {type: object}
ClusterAnalysisTemplate.spec: {type: object, required: [metrics]}
ClusterAnalysisTemplate.spec.metricSourceName: {type: string, maxLength: 253}
ClusterAnalysisTemplate.spec.metrics: {type: array, minItems: 1, maxItems: 20}
ClusterAnalysisTemplate.spec.metrics[]: {type: object, required: [name, type]}
ClusterAnalysisTemplate.spec.metrics[].condition: {type: object, required: [failWhen, query]}
ClusterAnalysisTemplate.spec.metrics[].condition.failAfter: {type: integer, format: int32, minimum: 1, maximum: 100, default: 3}
ClusterAnalysisTemplate.spec.metrics[].condition.failWhen: {type: object, required: [operator, value]}
ClusterAnalysisTemplate.spec.metrics[].condition.failWhen.operator: {type: string, enum: [LessThan, LessThanOrEqual, GreaterThan, GreaterThanOrEqual]}
ClusterAnalysisTemplate.spec.metrics[].condition.failWhen.value: {type: string, maxLength: 32}
ClusterAnalysisTemplate.spec.metrics[].condition.interval: {type: string, maxLength: 24}
ClusterAnalysisTemplate.spec.metrics[].condition.outOf: {type: integer, format: int32, minimum: 1, maximum: 100, default: 5}
ClusterAnalysisTemplate.spec.metrics[].condition.query: {type: string, minLength: 1, maxLength: 4096}
ClusterAnalysisTemplate.spec.metrics[].count: {type: object, required: [events]}
ClusterAnalysisTemplate.spec.metrics[].count.events: {type: string, maxLength: 512}
ClusterAnalysisTemplate.spec.metrics[].count.tolerance: {type: object, minProperties: 1}
ClusterAnalysisTemplate.spec.metrics[].count.tolerance.absolute: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].count.tolerance.relative: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].gauge: {type: object, required: [value, worse]}
ClusterAnalysisTemplate.spec.metrics[].gauge.tolerance: {type: object, minProperties: 1}
ClusterAnalysisTemplate.spec.metrics[].gauge.tolerance.absolute: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].gauge.tolerance.relative: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].gauge.value: {type: string, maxLength: 512}
ClusterAnalysisTemplate.spec.metrics[].gauge.worse: {type: string, enum: [Higher, Lower]}
ClusterAnalysisTemplate.spec.metrics[].latency: {type: object}
ClusterAnalysisTemplate.spec.metrics[].latency.histogram: {type: string, maxLength: 512}
ClusterAnalysisTemplate.spec.metrics[].latency.signal: {type: string, enum: [RequestErrors, RequestDuration]}
ClusterAnalysisTemplate.spec.metrics[].latency.tolerance: {type: object, minProperties: 1}
ClusterAnalysisTemplate.spec.metrics[].latency.tolerance.absolute: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].latency.tolerance.relative: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].name: {type: string, minLength: 1, maxLength: 63}
ClusterAnalysisTemplate.spec.metrics[].ratio: {type: object}
ClusterAnalysisTemplate.spec.metrics[].ratio.bad: {type: string, maxLength: 512}
ClusterAnalysisTemplate.spec.metrics[].ratio.maxRatio: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].ratio.signal: {type: string, enum: [RequestErrors, RequestDuration]}
ClusterAnalysisTemplate.spec.metrics[].ratio.tolerance: {type: object, minProperties: 1}
ClusterAnalysisTemplate.spec.metrics[].ratio.tolerance.absolute: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].ratio.tolerance.relative: {type: string, maxLength: 16}
ClusterAnalysisTemplate.spec.metrics[].ratio.total: {type: string, maxLength: 512}
ClusterAnalysisTemplate.spec.metrics[].role: {type: string, enum: [Required, Advisory], default: Required}
ClusterAnalysisTemplate.spec.metrics[].type: {type: string, enum: [Ratio, Latency, Count, Gauge, Condition]}
ClusterAnalysisTemplate.spec.parameters: {type: array, maxItems: 16}
ClusterAnalysisTemplate.spec.parameters[]: {type: object, required: [name]}
ClusterAnalysisTemplate.spec.parameters[].default: {type: string, maxLength: 256}
ClusterAnalysisTemplate.spec.parameters[].name: {type: string, minLength: 1, maxLength: 63}
ClusterAnalysisTemplate.status: {type: object}
ClusterAnalysisTemplate.status.conditions: {type: array, maxItems: 16}
ClusterAnalysisTemplate.status.conditions[]: {type: object, required: [lastTransitionTime, message, reason, status, type]}
ClusterAnalysisTemplate.status.conditions[].lastTransitionTime: {type: string, format: date-time}
ClusterAnalysisTemplate.status.conditions[].message: {type: string, maxLength: 32768}
ClusterAnalysisTemplate.status.conditions[].observedGeneration: {type: integer, format: int64, minimum: 0}
ClusterAnalysisTemplate.status.conditions[].reason: {type: string, minLength: 1, maxLength: 1024}
ClusterAnalysisTemplate.status.conditions[].status: {type: string, enum: ['True', 'False', Unknown]}
ClusterAnalysisTemplate.status.conditions[].type: {type: string, maxLength: 316}
ClusterAnalysisTemplate.status.observedGeneration: {type: integer, format: int64}
MetricSource: {type: object, required: [spec]}
MetricSource.apiVersion: {type: string}
MetricSource.kind: {type: string}
MetricSource.metadata: {type: object}
MetricSource.spec: {type: object, required: [type]}
MetricSource.spec.prometheus: {type: object, required: [url]}
MetricSource.spec.prometheus.httpConfigSecretRef: {type: object, required: [name]}
MetricSource.spec.prometheus.httpConfigSecretRef.name: {type: string, minLength: 1, maxLength: 253}
MetricSource.spec.prometheus.namespaceLabel: {type: string, maxLength: 128, default: namespace}
MetricSource.spec.prometheus.podLabel: {type: string, maxLength: 128, default: pod}
MetricSource.spec.prometheus.requestsByService: {type: object, required: [namespaceLabel, serviceLabel, total]}
MetricSource.spec.prometheus.requestsByService.namespaceLabel: {type: string, maxLength: 128}
MetricSource.spec.prometheus.requestsByService.serviceLabel: {type: string, maxLength: 128}
MetricSource.spec.prometheus.requestsByService.total: {type: string, maxLength: 512}
MetricSource.spec.prometheus.url: {type: string, maxLength: 1024}
MetricSource.spec.type: {type: string, enum: [Prometheus]}
MetricSource.status: {type: object}
MetricSource.status.conditions: {type: array, maxItems: 16}
MetricSource.status.conditions[]: {type: object, required: [lastTransitionTime, message, reason, status, type]}
MetricSource.status.conditions[].lastTransitionTime: {type: string, format: date-time}
MetricSource.status.conditions[].message: {type: string, maxLength: 32768}
MetricSource.status.conditions[].observedGeneration: {type: integer, format: int64, minimum: 0}
MetricSource.status.conditions[].reason: {type: string, minLength: 1, maxLength: 1024}
MetricSource.status.conditions[].status: {type: string, enum: ['True', 'False', Unknown]}
MetricSource.status.conditions[].type: {type: string, maxLength: 316}
MetricSource.status.observedGeneration: {type: integer, format: int64}
Rollout: {type: object, required: [spec]}
Rollout.apiVersion: {type: string}
Rollout.kind: {type: string}
Rollout.metadata: {type: object}
Rollout.spec: {type: object, required: [workloadRef]}
Rollout.spec.analysis: {type: object, required: [templateRefs]}
Rollout.spec.analysis.enforcement: {type: string, enum: [Enforce, Report]}
Rollout.spec.analysis.falseRollbackRate: {x-kubernetes-int-or-string: true}
Rollout.spec.analysis.onLowTraffic: {type: string, enum: [Hold, Advance, Rollback]}
Rollout.spec.analysis.onMissingData: {type: string, enum: [Hold, Rollback]}
Rollout.spec.analysis.onTimeout: {type: string, enum: [Hold, Advance, Rollback]}
Rollout.spec.analysis.sensitivity: {type: string, enum: [Low, Normal, High]}
Rollout.spec.analysis.templateRefs: {type: array, minItems: 1, maxItems: 16}
Rollout.spec.analysis.templateRefs[]: {type: object, required: [name]}
Rollout.spec.analysis.templateRefs[].args: {type: array, maxItems: 16}
Rollout.spec.analysis.templateRefs[].args[]: {type: object, required: [name, value]}
Rollout.spec.analysis.templateRefs[].args[].name: {type: string, minLength: 1, maxLength: 63}
Rollout.spec.analysis.templateRefs[].args[].value: {type: string, maxLength: 256}
Rollout.spec.analysis.templateRefs[].kind: {type: string, enum: [AnalysisTemplate, ClusterAnalysisTemplate], default: AnalysisTemplate}
Rollout.spec.analysis.templateRefs[].name: {type: string, minLength: 1, maxLength: 253}
Rollout.spec.analysis.timeout: {type: string, maxLength: 24}
Rollout.spec.analysis.warmUp: {type: string, maxLength: 24}
Rollout.spec.capacity: {type: object, minProperties: 1}
Rollout.spec.capacity.scaleDownDelay: {type: string, maxLength: 24}
Rollout.spec.capacity.type: {type: string, enum: [Surge]}
Rollout.spec.deletionPolicy: {type: string, enum: [KeepStable, KeepPaused, Release]}
Rollout.spec.onFailure: {type: string, enum: [Rollback, Hold]}
Rollout.spec.paused: {type: boolean}
Rollout.spec.progressDeadline: {type: string, maxLength: 24}
Rollout.spec.steps: {type: array, minItems: 1, maxItems: 30}
Rollout.spec.steps[]: {type: object, minProperties: 1}
Rollout.spec.steps[].fault: {type: object, required: [type, weight]}
Rollout.spec.steps[].fault.abort: {type: object, required: [httpStatus]}
Rollout.spec.steps[].fault.abort.httpStatus: {type: integer, format: int32, minimum: 200, maximum: 599}
Rollout.spec.steps[].fault.delay: {type: object, required: [duration]}
Rollout.spec.steps[].fault.delay.duration: {type: string, maxLength: 24}
Rollout.spec.steps[].fault.type: {type: string, enum: [Delay, Abort]}
Rollout.spec.steps[].fault.weight: {type: integer, format: int32, minimum: 1, maximum: 100}
Rollout.spec.steps[].gates: {type: object, minProperties: 1}
Rollout.spec.steps[].gates.analysis: {type: object, minProperties: 1}
Rollout.spec.steps[].gates.analysis.onLowTraffic: {type: string, enum: [Hold, Advance, Rollback]}
Rollout.spec.steps[].gates.analysis.onTimeout: {type: string, enum: [Hold, Advance, Rollback]}
Rollout.spec.steps[].gates.analysis.require: {type: string, enum: [Pass, NoFailure]}
Rollout.spec.steps[].gates.analysis.timeout: {type: string, maxLength: 24}
Rollout.spec.steps[].gates.approvals: {type: array, minItems: 1, maxItems: 4}
Rollout.spec.steps[].gates.approvals[]: {type: object, required: [name]}
Rollout.spec.steps[].gates.approvals[].ask: {type: string, enum: [AfterOtherGates, Immediately], default: AfterOtherGates}
Rollout.spec.steps[].gates.approvals[].changeAuthor: {type: string, enum: [Allowed, Excluded], default: Allowed}
Rollout.spec.steps[].gates.approvals[].minApprovals: {type: integer, format: int32, minimum: 1, maximum: 10, default: 1}
Rollout.spec.steps[].gates.approvals[].name: {type: string, minLength: 1, maxLength: 63}
Rollout.spec.steps[].gates.approvals[].onTimeout: {type: string, enum: [Hold, Rollback], default: Hold}
Rollout.spec.steps[].gates.approvals[].timeout: {type: string, maxLength: 24}
Rollout.spec.steps[].gates.hold: {type: string, maxLength: 24}
Rollout.spec.steps[].matches: {type: array, minItems: 1, maxItems: 8}
Rollout.spec.steps[].matches[]: {type: object, minProperties: 1}
Rollout.spec.steps[].matches[].cookies: {type: array, minItems: 1, maxItems: 1}
Rollout.spec.steps[].matches[].cookies[]: {type: object, required: [name, value]}
Rollout.spec.steps[].matches[].cookies[].name: {type: string, minLength: 1, maxLength: 128}
Rollout.spec.steps[].matches[].cookies[].type: {type: string, enum: [Exact, RegularExpression], default: Exact}
Rollout.spec.steps[].matches[].cookies[].value: {type: string, minLength: 1, maxLength: 256}
Rollout.spec.steps[].matches[].headers: {type: array, minItems: 1, maxItems: 8}
Rollout.spec.steps[].matches[].headers[]: {type: object, required: [name, value]}
Rollout.spec.steps[].matches[].headers[].name: {type: string, minLength: 1, maxLength: 128}
Rollout.spec.steps[].matches[].headers[].type: {type: string, enum: [Exact, RegularExpression], default: Exact}
Rollout.spec.steps[].matches[].headers[].value: {type: string, minLength: 1, maxLength: 256}
Rollout.spec.steps[].matches[].queryParams: {type: array, minItems: 1, maxItems: 8}
Rollout.spec.steps[].matches[].queryParams[]: {type: object, required: [name, value]}
Rollout.spec.steps[].matches[].queryParams[].name: {type: string, minLength: 1, maxLength: 128}
Rollout.spec.steps[].matches[].queryParams[].type: {type: string, enum: [Exact, RegularExpression], default: Exact}
Rollout.spec.steps[].matches[].queryParams[].value: {type: string, minLength: 1, maxLength: 256}
Rollout.spec.steps[].mirror: {type: object}
Rollout.spec.steps[].mirror.weight: {type: integer, format: int32, minimum: 1, maximum: 100, default: 100}
Rollout.spec.steps[].name: {type: string, maxLength: 63}
Rollout.spec.steps[].replicas: {x-kubernetes-int-or-string: true}
Rollout.spec.steps[].weight: {x-kubernetes-int-or-string: true}
Rollout.spec.traffic: {type: object, required: [routeRefs]}
Rollout.spec.traffic.otherCallers: {type: string, enum: [Stable, Shared]}
Rollout.spec.traffic.previewServiceName: {type: string, maxLength: 63}
Rollout.spec.traffic.routeRefs: {type: array, minItems: 1, maxItems: 8}
Rollout.spec.traffic.routeRefs[]: {type: object, required: [kind, name]}
Rollout.spec.traffic.routeRefs[].kind: {type: string, enum: [HTTPRoute, GRPCRoute, VirtualService, ServiceProfile]}
Rollout.spec.traffic.routeRefs[].name: {type: string, minLength: 1, maxLength: 253}
Rollout.spec.traffic.routeRefs[].ruleNames: {type: array, maxItems: 16}
Rollout.spec.traffic.routeRefs[].ruleNames[]: {type: string, minLength: 1, maxLength: 253}
Rollout.spec.traffic.serviceRefs: {type: array, maxItems: 8}
Rollout.spec.traffic.serviceRefs[]: {type: object, required: [name]}
Rollout.spec.traffic.serviceRefs[].name: {type: string, minLength: 1, maxLength: 63}
Rollout.spec.traffic.sessionAffinity: {type: object}
Rollout.spec.traffic.sessionAffinity.cookieName: {type: string, minLength: 1, maxLength: 128}
Rollout.spec.traffic.sessionAffinity.maxAge: {type: string, maxLength: 24}
Rollout.spec.workloadRef: {type: object, required: [kind, name]}
Rollout.spec.workloadRef.apiVersion: {type: string, enum: [apps/v1], default: apps/v1}
Rollout.spec.workloadRef.kind: {type: string, enum: [Deployment]}
Rollout.spec.workloadRef.name: {type: string, minLength: 1, maxLength: 253}
Rollout.status: {type: object}
Rollout.status.analysis: {type: object}
Rollout.status.analysis.estimatedTime: {type: string, format: date-time}
Rollout.status.analysis.message: {type: string, maxLength: 1024}
Rollout.status.analysis.metrics: {type: array, maxItems: 64}
Rollout.status.analysis.metrics[]: {type: object, required: [name, verdict]}
Rollout.status.analysis.metrics[].canary: {type: string, maxLength: 64}
Rollout.status.analysis.metrics[].message: {type: string, maxLength: 256}
Rollout.status.analysis.metrics[].name: {type: string, maxLength: 320}
Rollout.status.analysis.metrics[].stable: {type: string, maxLength: 64}
Rollout.status.analysis.metrics[].verdict: {type: string, enum: [Pass, NoFailure, Fail, Inconclusive, Unproven, NoData]}
Rollout.status.analysis.reason: {type: string, maxLength: 64}
Rollout.status.analysis.verdict: {type: string, enum: [Pass, NoFailure, Fail, Inconclusive, Unproven, NoData]}
Rollout.status.analysis.windowEnd: {type: string, format: date-time}
Rollout.status.canary: {type: object}
Rollout.status.canary.availableReplicas: {type: integer, format: int32}
Rollout.status.canary.replicas: {type: integer, format: int32}
Rollout.status.canary.revision: {type: string, maxLength: 63}
Rollout.status.conditions: {type: array, maxItems: 16}
Rollout.status.conditions[]: {type: object, required: [lastTransitionTime, message, reason, status, type]}
Rollout.status.conditions[].lastTransitionTime: {type: string, format: date-time}
Rollout.status.conditions[].message: {type: string, maxLength: 32768}
Rollout.status.conditions[].observedGeneration: {type: integer, format: int64, minimum: 0}
Rollout.status.conditions[].reason: {type: string, minLength: 1, maxLength: 1024}
Rollout.status.conditions[].status: {type: string, enum: ['True', 'False', Unknown]}
Rollout.status.conditions[].type: {type: string, maxLength: 316}
Rollout.status.exposure: {type: object}
Rollout.status.exposure.accepted: {type: string, maxLength: 16}
Rollout.status.exposure.configured: {type: string, maxLength: 16}
Rollout.status.exposure.desired: {type: string, maxLength: 16}
Rollout.status.exposure.measured: {type: string, maxLength: 16}
Rollout.status.exposure.measuredRequests: {type: integer, format: int64}
Rollout.status.history: {type: array, maxItems: 10}
Rollout.status.history[]: {type: object, required: [number, result, revision]}
Rollout.status.history[].approvers: {type: array, maxItems: 16}
Rollout.status.history[].approvers[]: {type: string, maxLength: 512}
Rollout.status.history[].endTime: {type: string, format: date-time}
Rollout.status.history[].message: {type: string, maxLength: 2048}
Rollout.status.history[].number: {type: integer, format: int64}
Rollout.status.history[].result: {type: string, enum: [Promoted, RolledBack, Superseded, Aborted]}
Rollout.status.history[].revision: {type: string, maxLength: 63}
Rollout.status.history[].startTime: {type: string, format: date-time}
Rollout.status.observedGeneration: {type: integer, format: int64}
Rollout.status.record: {type: object}
Rollout.status.record.desiredExtras: {type: string, maxLength: 32}
Rollout.status.record.desiredWeight: {type: integer, format: int32}
Rollout.status.record.exposureSeq: {type: integer, format: int64}
Rollout.status.record.lowered: {type: boolean}
Rollout.status.record.lowerings: {type: integer, format: int32}
Rollout.status.record.releaseSeq: {type: integer, format: int64}
Rollout.status.record.seq: {type: integer, format: int64}
Rollout.status.record.stepsGeneration: {type: integer, format: int64}
Rollout.status.record.term: {type: string, maxLength: 128}
Rollout.status.record.termSeq: {type: integer, format: int64}
Rollout.status.release: {type: object}
Rollout.status.release.cause: {type: string, enum: [Failed, UserAbort, DeadlineExceeded, Superseded, Reverted, TargetGone, Deleted]}
Rollout.status.release.changeAuthor: {type: string, maxLength: 512}
Rollout.status.release.changedBy: {type: string, maxLength: 512}
Rollout.status.release.command: {type: object}
Rollout.status.release.command.action: {type: string, enum: [Approve, Reject, Promote, Abort, Retry]}
Rollout.status.release.command.approval: {type: string, maxLength: 253}
Rollout.status.release.command.username: {type: string, maxLength: 512}
Rollout.status.release.deadline: {type: string, format: date-time}
Rollout.status.release.drainUntil: {type: string, format: date-time}
Rollout.status.release.failedRevision: {type: string, maxLength: 63}
Rollout.status.release.gates: {type: array, maxItems: 8}
Rollout.status.release.gates[]: {type: object, required: [state, type]}
Rollout.status.release.gates[].approvers: {type: array, maxItems: 16}
Rollout.status.release.gates[].approvers[]: {type: string, maxLength: 512}
Rollout.status.release.gates[].askedAt: {type: string, format: date-time}
Rollout.status.release.gates[].deadline: {type: string, format: date-time}
Rollout.status.release.gates[].message: {type: string, maxLength: 256}
Rollout.status.release.gates[].name: {type: string, maxLength: 63}
Rollout.status.release.gates[].reason: {type: string, enum: [NoData, NoVerdict, FewRequests]}
Rollout.status.release.gates[].state: {type: string, enum: [Pending, Waiting, Passed, Failed]}
Rollout.status.release.gates[].type: {type: string, enum: [Hold, Analysis, Approval]}
Rollout.status.release.message: {type: string, maxLength: 2048}
Rollout.status.release.number: {type: integer, format: int64}
Rollout.status.release.position: {type: string, maxLength: 16}
Rollout.status.release.reportedFailure: {type: string, maxLength: 1024}
Rollout.status.release.stage: {type: string, enum: [Idle, Progressing, Promoting, Adopting, RollingBack, Aborted]}
Rollout.status.release.startTime: {type: string, format: date-time}
Rollout.status.release.stepIndex: {type: integer, format: int32}
Rollout.status.release.stepName: {type: string, maxLength: 63}
Rollout.status.release.unprovenSteps: {type: integer, format: int32}
Rollout.status.release.verifiedAt: {type: string, format: date-time}
Rollout.status.stable: {type: object}
Rollout.status.stable.availableReplicas: {type: integer, format: int32}
Rollout.status.stable.replicas: {type: integer, format: int32}
Rollout.status.stable.revision: {type: string, maxLength: 63}
Rollout.status.traffic: {type: object}
Rollout.status.traffic.previewService: {type: string, maxLength: 63}
Rollout.status.traffic.provider: {type: string, enum: [GatewayAPI, Istio, Linkerd, Kubernetes]}
Rollout.status.traffic.routes: {type: array, maxItems: 8}
Rollout.status.traffic.routes[]: {type: string, maxLength: 320}
Rollout.status.traffic.services: {type: array, maxItems: 64}
Rollout.status.traffic.services[]: {type: string, maxLength: 63}
Rollout.status.waitingFor: {type: string, maxLength: 128}
Rollout.status.workload: {type: object}
Rollout.status.workload.hold: {type: string, enum: [AdmissionPolicy, Paused]}
Rollout.status.workload.observedGeneration: {type: integer, format: int64}
Rollout.status.workload.uid: {type: string, maxLength: 64}

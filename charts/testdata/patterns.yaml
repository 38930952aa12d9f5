# The strings that fields accept. The CRDs check them with CEL rules, which have readable messages.
^((100|[0-9]{1,2}([.][0-9]{1,4})?)%|[0-9]{1,4}([.][0-9]{1,3})?(us|ms|s))$:
- AnalysisTemplate.spec.metrics[].count.tolerance.absolute
- AnalysisTemplate.spec.metrics[].gauge.tolerance.absolute
- AnalysisTemplate.spec.metrics[].latency.tolerance.absolute
- AnalysisTemplate.spec.metrics[].neighbors.tolerance.absolute
- AnalysisTemplate.spec.metrics[].ratio.tolerance.absolute
- ClusterAnalysisTemplate.spec.metrics[].count.tolerance.absolute
- ClusterAnalysisTemplate.spec.metrics[].gauge.tolerance.absolute
- ClusterAnalysisTemplate.spec.metrics[].latency.tolerance.absolute
- ClusterAnalysisTemplate.spec.metrics[].neighbors.tolerance.absolute
- ClusterAnalysisTemplate.spec.metrics[].ratio.tolerance.absolute
^(100|[0-9]{1,2}([.][0-9]{1,4})?)%$:
- AnalysisTemplate.spec.metrics[].ratio.maxRatio
- ClusterAnalysisTemplate.spec.metrics[].ratio.maxRatio
^([0-9]|[1-9][0-9]|100)%$:
- RolloutClass.spec.defaults.steps[].replicas
- Rollout.spec.steps[].replicas
^([1-9]|[1-9][0-9]|100)%$:
- CassandraRollout.spec.datacenters[].steps[].nodes
- CassandraRollout.spec.steps[].nodes
^([a-zA-Z_:][a-zA-Z0-9_:]*|([a-zA-Z_:][a-zA-Z0-9_:]*)?\{([^{}]|\{[^{}]*\})*\})$:
- AnalysisTemplate.spec.metrics[].count.events
- AnalysisTemplate.spec.metrics[].gauge.value
- AnalysisTemplate.spec.metrics[].latency.histogram
- AnalysisTemplate.spec.metrics[].neighbors.calls
- AnalysisTemplate.spec.metrics[].neighbors.failed
- AnalysisTemplate.spec.metrics[].neighbors.served
- AnalysisTemplate.spec.metrics[].ratio.bad
- AnalysisTemplate.spec.metrics[].ratio.total
- ClusterAnalysisTemplate.spec.metrics[].count.events
- ClusterAnalysisTemplate.spec.metrics[].gauge.value
- ClusterAnalysisTemplate.spec.metrics[].latency.histogram
- ClusterAnalysisTemplate.spec.metrics[].neighbors.calls
- ClusterAnalysisTemplate.spec.metrics[].neighbors.failed
- ClusterAnalysisTemplate.spec.metrics[].neighbors.served
- ClusterAnalysisTemplate.spec.metrics[].ratio.bad
- ClusterAnalysisTemplate.spec.metrics[].ratio.total
- MetricSource.spec.prometheus.requestsByService.total
^-?[0-9]+([.][0-9]+)?$:
- AnalysisTemplate.spec.metrics[].condition.failWhen.value
- ClusterAnalysisTemplate.spec.metrics[].condition.failWhen.value
^0[.](0[1-9]|[1-9][0-9]?)%$:
- CassandraRollout.spec.analysis.falseRollbackRate
- RolloutClass.spec.defaults.analysis.falseRollbackRate
- RolloutClass.spec.defaults.steps[].weight
- Rollout.spec.analysis.falseRollbackRate
- Rollout.spec.steps[].weight
^[-A-Za-z0-9!#$%&'*+.^_\x60|~]+$:
- RolloutClass.spec.defaults.steps[].matches[].cookies[].name
- RolloutClass.spec.defaults.steps[].matches[].headers[].name
- RolloutClass.spec.defaults.steps[].matches[].queryParams[].name
- Rollout.spec.steps[].matches[].cookies[].name
- Rollout.spec.steps[].matches[].headers[].name
- Rollout.spec.steps[].matches[].queryParams[].name
^[0-9-]{10}T[0-9:]{8}([.][0-9]+)?(Z|[+-][01][0-9]:[0-5][0-9])$:
- Freeze.spec.endTime
- Freeze.spec.startTime
^[0-9]{1,4}([.][0-9]{1,4})?%$:
- AnalysisTemplate.spec.metrics[].count.tolerance.relative
- AnalysisTemplate.spec.metrics[].gauge.tolerance.relative
- AnalysisTemplate.spec.metrics[].latency.tolerance.relative
- AnalysisTemplate.spec.metrics[].neighbors.tolerance.relative
- AnalysisTemplate.spec.metrics[].ratio.tolerance.relative
- ClusterAnalysisTemplate.spec.metrics[].count.tolerance.relative
- ClusterAnalysisTemplate.spec.metrics[].gauge.tolerance.relative
- ClusterAnalysisTemplate.spec.metrics[].latency.tolerance.relative
- ClusterAnalysisTemplate.spec.metrics[].neighbors.tolerance.relative
- ClusterAnalysisTemplate.spec.metrics[].ratio.tolerance.relative
^[A-Za-z0-9][-A-Za-z0-9._]*$:
- Rollout.spec.traffic.sessionAffinity.cookieName
^[UW][A-Z0-9]{6,31}$:
- Channel.spec.slack.users[].id
^[a-z0-9]([-a-z0-9]*[a-z0-9])?$:
- AnalysisTemplate.spec.metrics[].name
- Approval.spec.gate
- CassandraRollout.spec.between.approvals[].name
- CassandraRollout.spec.between.jobs[].name
- CassandraRollout.spec.datacenters[].steps[].gates.approvals[].name
- CassandraRollout.spec.datacenters[].steps[].gates.jobs[].name
- CassandraRollout.spec.datacenters[].steps[].name
- CassandraRollout.spec.steps[].gates.approvals[].name
- CassandraRollout.spec.steps[].gates.jobs[].name
- CassandraRollout.spec.steps[].name
- ClusterAnalysisTemplate.spec.metrics[].name
- RolloutClass.spec.defaults.steps[].gates.approvals[].name
- RolloutClass.spec.defaults.steps[].gates.jobs[].name
- RolloutClass.spec.defaults.steps[].name
- RolloutClass.spec.policy.approvals[].name
- Rollout.spec.steps[].gates.approvals[].name
- Rollout.spec.steps[].gates.jobs[].name
- Rollout.spec.steps[].name
^[a-zA-Z_][a-zA-Z0-9_]*$:
- AnalysisTemplate.spec.parameters[].name
- ClusterAnalysisTemplate.spec.parameters[].name
^[a-z]([-a-z0-9]*[a-z0-9])?$:
- Rollout.spec.traffic.previewServiceName
^[a-z][-a-z0-9_./]*$:
- MetricSource.spec.datadog.namespaceIsolation.tag

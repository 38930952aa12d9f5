# Warnings about Rollouts that are valid but probably mistaken. The policy weir-rollout-warning and
# `weir lint` both use them. Rules and messages are CEL, as in a CRD: self is the Rollout.
- field: spec.analysis.timeout
  rule: >-
    !has(self.spec.analysis)
    || duration(self.spec.analysis.?timeout.orValue('30m')) > duration(self.spec.analysis.?warmUp.orValue('60s'))
  message: >-
    'metrics that compare versions cannot pass within ' + self.spec.analysis.?timeout.orValue('30m') + ', since new pods do not count for the first '
    + self.spec.analysis.?warmUp.orValue('60s') + ': make timeout some minutes longer than warmUp'
- field: spec.steps
  rule: >-
    !has(self.spec.analysis) || !has(self.spec.steps)
    || self.spec.steps.all(s, duration(s.?gates.analysis.timeout.orValue('9999h')) > duration(self.spec.analysis.?warmUp.orValue('60s')))
  message: >-
    'metrics that compare versions cannot pass in a step whose gates.analysis.timeout is not longer than warmUp, which is '
    + self.spec.analysis.?warmUp.orValue('60s') + ': new pods do not count until then, so make the timeout a few minutes longer'
- field: spec.steps
  rule: >-
    has(self.spec.analysis) || !has(self.spec.steps) || !self.spec.steps.exists(s, s.?gates.analysis.hasValue())
    || has(self.spec.rolloutClassName) || self.?status.class.name.hasValue()
  message: >-
    'gates.analysis has nothing to wait for: name metrics in spec.analysis or in the class, or remove the gate'
- field: spec.analysis.falseRollbackRate
  rule: >-
    !has(self.spec.analysis) || !has(self.spec.analysis.falseRollbackRate) || type(self.spec.analysis.falseRollbackRate) != string
    || !self.spec.analysis.falseRollbackRate.startsWith('0.0') || duration(self.spec.analysis.?timeout.orValue('30m')) >= duration('15m')
  message: >-
    'with ' + string(self.spec.analysis.falseRollbackRate) + ' a failure takes about twice the evidence that it takes with 1 percent, for which '
    + self.spec.analysis.?timeout.orValue('30m') + ' may be too short: make timeout 30m, or accept 0.1%'

# During a release, Weir keeps the extra pods out of a budget's count of healthy pods. The eviction of such a pod
# does not lower that count, so Kubernetes would allow the next one at once. This policy refuses that update, and
# Kubernetes then allows no eviction until Weir has counted again, or until another pod is ready.
# The refusals end after two minutes. CEL has no clock, but the managed fields have the time of the update.
# It refuses no eviction itself, because kubectl drain would give up instead of trying again.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-budget
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore # The policy also matches budgets that Weir leaves alone.
  matchConstraints:
    resourceRules:
      - {apiGroups: [policy], apiVersions: [v1], resources: [poddisruptionbudgets/status], operations: [UPDATE]}
  matchConditions:
    - name: discounting
      expression: >-
        oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'weir.dev/ExtraPodsDiscounted')
        && has(oldObject.status.disruptedPods)
  validations:
    - expression: >-
        object.status.disruptionsAllowed <= oldObject.status.disruptionsAllowed
        || object.status.currentHealthy - object.status.desiredHealthy > oldObject.status.currentHealthy - oldObject.status.desiredHealthy
        || object.status.?observedGeneration.orValue(0) != oldObject.status.?observedGeneration.orValue(0)
        || oldObject.status.conditions.exists(c, c.type == 'DisruptionAllowed' && c.status == 'False'
        && dyn(object.metadata).?managedFields.orValue([]).exists(m,
        has(m.time) && timestamp(m.time) - timestamp(dyn(c).lastTransitionTime) > duration('2m')))
      message: a pod of a release was just evicted, so the next eviction waits until Weir has seen that, or the pod is replaced
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-budget" "actions" (list "Deny")) }}

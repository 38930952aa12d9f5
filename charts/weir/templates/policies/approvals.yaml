# An Approval is one decision of the person who creates it, and RBAC says which
# decisions they may take: the verb approve on rollouts/<gate> for a gate, and
# promote, abort or retry on rollouts for a release. So every client passes the
# same check, and `kubectl auth can-i approve rollouts/web --subresource=<gate>`
# answers beforehand. Which release, revision and gate are asked for is the
# controller's to judge: it says so in the Approval's status.
#
# The resource follows from the kind that spec.targetRef names.
#
# The server alone may name somebody else: a person who has pressed a button in the chat,
# and who may decide this by the same RBAC, which the server has asked the API server. It
# alone also uses names that begin with "channel:": they are
# those of other systems, which answer the gates that name their Channel, and decide nothing
# else.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weir-approvals
  labels: {{- include "weir.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [weir.dev], apiVersions: ["*"], resources: [approvals], operations: [CREATE]}
  variables:
    - name: fromServer
      expression: {{ if (.Values.server).enabled }}{{ printf "request.userInfo.username == 'system:serviceaccount:%s:%s'" .Release.Namespace (include "weir.serverName" .) | quote }}{{ else }}"false"{{ end }}
    - name: approver
      expression: object.spec.?approver.username.orValue('')
    - name: aboutGate
      expression: object.spec.action in ['Approve', 'Reject']
    - name: resource
      expression: object.spec.targetRef.kind.lowerAscii() + 's'
    - name: target
      expression: object.spec.targetRef.kind + ' ' + object.spec.targetRef.name
    - name: gate
      expression: object.spec.?gate.orValue('')
  validations:
    - expression: >-
        variables.fromServer ? variables.approver != '' && !variables.approver.startsWith('system:')
        : variables.approver == request.userInfo.username && !variables.approver.startsWith('channel:')
      messageExpression: >-
        variables.fromServer ? 'spec.approver.username must be a person or a Channel'
        : request.userInfo.username.startsWith('channel:') ? 'names that begin with channel: are those of other systems, for which the server alone answers'
        : 'spec.approver.username must be you: ' + request.userInfo.username
      reason: Forbidden
    - expression: >-
        variables.aboutGate || !variables.approver.startsWith('channel:')
      message: "a Channel can answer gates, and decide nothing else"
      reason: Forbidden
    - expression: >-
        variables.fromServer || !variables.aboutGate || authorizer.group('weir.dev').resource(variables.resource).subresource(variables.gate)
        .namespace(request.namespace).name(object.spec.targetRef.name).check('approve').allowed()
      messageExpression: >-
        'you may not answer gate ' + variables.gate + ' of ' + variables.target
        + ': it needs verb approve on ' + variables.resource + '/' + variables.gate + ' in group weir.dev'
      reason: Forbidden
    - expression: >-
        variables.fromServer || variables.aboutGate || authorizer.group('weir.dev').resource(variables.resource)
        .namespace(request.namespace).name(object.spec.targetRef.name).check(object.spec.action.lowerAscii()).allowed()
      messageExpression: >-
        'you may not ' + object.spec.action.lowerAscii() + ' ' + variables.target
        + ': it needs verb ' + object.spec.action.lowerAscii() + ' on ' + variables.resource + ' in group weir.dev'
      reason: Forbidden
---
{{ include "weir.binding" (dict "root" . "apiVersion" "admissionregistration.k8s.io/v1" "kind" "ValidatingAdmissionPolicyBinding" "name" "weir-approvals" "actions" (list "Deny")) }}

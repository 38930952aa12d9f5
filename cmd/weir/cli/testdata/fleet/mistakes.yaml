apiVersion: v1
kind: Namespace
metadata: {name: lab, labels: {kubernetes.io/metadata.name: lab, weir.dev/rollout-class: standrd}}
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: escapes, namespace: bank}
spec:
  workloadRef: {kind: Deployment, name: escapes}
  rolloutClassName: standard
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: typo, namespace: shop}
spec:
  workloadRef: {kind: Deployment, name: typo}
  rolloutClassName: critcal
---
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: unrouted, namespace: bank}
spec:
  workloadRef: {kind: Deployment, name: unrouted}
---
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata: {name: invalid}
spec: {endTime: "2099-01-01T00:00:00Z", reason: x, namespaceSelector: {matchExpressions: [{key: tier, operator: Is}]}}
---
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata: {name: typo}
spec: {endTime: "2099-01-01T00:00:00Z", reason: x, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shopp}}}
---
apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata: {name: zone}
spec: {policy: {windows: [{from: "08:00", to: "17:00", timeZone: Europe/Berln}]}}
---
apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata: {name: selector}
spec: {allowedNamespaces: {matchExpressions: [{key: tier, operator: Is}]}}

apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata: {name: standard}
spec:
  defaults:
    steps: [{weight: 10, gates: {hold: 1m}}, {weight: 100, gates: {hold: 2m}}]
    expedite: {revertsWithin: 24h}
  policy: {maxConcurrentReleases: 20}
---
apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata: {name: critical}
spec:
  defaults:
    analysis: {templateRefs: [{kind: ClusterAnalysisTemplate, name: signals}]}
    capacity: {type: Surge}
  policy:
    approvals: [{name: sre-leads, beforeWeight: 50, minApprovals: 2, changeAuthor: Excluded}]
---
apiVersion: weir.dev/v1alpha1
kind: ClusterAnalysisTemplate
metadata: {name: signals}
spec: {metrics: [{name: errors, type: Ratio, ratio: {signal: RequestErrors}}]}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {kubernetes.io/metadata.name: shop, weir.dev/rollout-class: standard}}
---
apiVersion: v1
kind: Namespace
metadata: {name: blog, labels: {kubernetes.io/metadata.name: blog, weir.dev/rollout-class: standard}}
---
apiVersion: v1
kind: Namespace
metadata: {name: bank, labels: {kubernetes.io/metadata.name: bank, weir.dev/rollout-class: critical}}
---
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata: {name: sale}
spec:
  hold: NewReleases
  endTime: "2099-01-01T00:00:00Z"
  reason: peak sales
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: bank}}
---
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata: {name: over}
spec: {hold: NewReleases, endTime: "2020-01-01T00:00:00Z", reason: past}
---
apiVersion: weir.dev/v1alpha1
kind: Freeze
metadata: {name: move}
spec: {hold: AllProgress, startTime: "2099-06-01T00:00:00Z", endTime: "2099-06-02T00:00:00Z", reason: new region}

# Two classes for a platform team. Give a team one of them with a label on its namespace:
#
#   kubectl label namespace shop weir.dev/rollout-class=standard
#
# Presumes the chart's value analysisTemplates.goldenSignals.create.
apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata:
  name: standard
spec:
  defaults: # for the fields that a Rollout omits
    steps:
      - weight: 1
      - weight: 10
      - weight: 50
      - weight: 100
        gates: {hold: 10m}
    analysis:
      templateRefs: [{kind: ClusterAnalysisTemplate, name: golden-signals}]
    expedite: {revertsWithin: 24h}
  policy: # no Rollout can change this
    maxConcurrentReleases: 20
    windows:
      - {days: [Mon, Tue, Wed, Thu, Fri], from: "08:00", to: "17:00", timeZone: Europe/Berlin}
---
apiVersion: weir.dev/v1alpha1
kind: RolloutClass
metadata:
  name: critical
spec:
  # Without this, any Rollout could name the class to escape the limit and the windows of standard.
  allowedNamespaces:
    matchLabels: {tier: payments}
  policy:
    approvals:
      - {name: sre-leads, beforeWeight: 50, minApprovals: 2}

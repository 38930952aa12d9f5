# A StatefulSet is updated in place, from the highest ordinal down. Each step compares the
# updated pods with the others. The last step compares them with the time before the release.
#
# Presumes a StatefulSet named search whose pods count their requests, and a default MetricSource.
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata:
  name: search
spec:
  workloadRef: {kind: StatefulSet, name: search}
  analysis:
    templateRefs: [{name: search-errors}]
    warmUp: 2m # a restarted pod has cold caches
  steps:
    - replicas: 1
    - replicas: 50%
    - replicas: 100%
---
apiVersion: weir.dev/v1alpha1
kind: AnalysisTemplate
metadata:
  name: search-errors
spec:
  metrics:
    - name: errors
      type: Ratio
      ratio:
        bad: http_requests_total{code=~"5.."}
        total: http_requests_total

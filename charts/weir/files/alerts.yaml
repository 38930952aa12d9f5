# Prometheus alerting rules for Weir. metrics.prometheusRule.enabled installs them as a
# PrometheusRule.
groups:
  - name: weir
    rules:
      # The state of each Rollout that is not stable. The two-minute window bridges a leader change.
      # If Prometheus overwrites the namespace label, the Rollout's is in exported_namespace.
      - record: weir:rollout_state
        expr: |
          max by (cluster, kind, namespace, rollout, reason, waiting_for) (
            label_replace(last_over_time(weir_rollout_state[2m]), "namespace", "$1", "exported_namespace", "(.+)")
          )

      # Rollouts that have been blocked for five minutes. An alert's "for" would start over when the cause changes.
      - record: weir:rollout_blocked
        expr: |
          count_over_time(
            max by (cluster, kind, namespace, rollout) (
              weir:rollout_state{reason=~"Held|ServiceDown|InvalidSpec|WorkloadNotFound|Unsupported|Blocked"}
            )[5m30s:30s]
          ) >= 11

      - record: weir:service_down
        expr: max by (cluster, kind, namespace, rollout) (label_replace(weir_service_down, "namespace", "$1", "exported_namespace", "(.+)"))

      # The window bridges a leader change, and a pod in a crash loop that is ready for a moment.
      - alert: WeirServiceDown
        expr: last_over_time((weir:service_down and weir:service_down offset 1m)[2m:15s])
        labels: {severity: critical}
        annotations:
          summary: The service {{ $labels.namespace }}/{{ $labels.rollout }} is down.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirservicedown
          description: >-
            Requests fail for lack of available pods. To see the cause and what to do next, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirServiceDegraded
        expr: |
          max by (cluster, kind, namespace, rollout) (
            label_replace(last_over_time((weir_service_degraded unless weir_service_down)[2m:15s]), "namespace", "$1", "exported_namespace", "(.+)")
          )
        labels: {severity: warning}
        annotations:
          summary: The service {{ $labels.namespace }}/{{ $labels.rollout }} is degraded.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirservicedegraded
          description: >-
            Its pods fail or are missing, or it does worse than before its last release. To see what Weir found, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirReleaseWaitsForPerson
        expr: weir:rollout_state{reason="WaitingForApproval"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The release of {{ $labels.namespace }}/{{ $labels.rollout }} waits for approval.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleasewaitsforperson
          description: >-
            It cannot continue until someone answers. To see who may do so and what the analysis found, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirReleaseRolledBack
        expr: weir:rollout_state{reason=~"RolledBack|KnownBad"}
        labels: {severity: warning}
        annotations:
          summary: A release of {{ $labels.namespace }}/{{ $labels.rollout }} was rolled back.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleaserolledback
          description: >-
            The workload still has the template that failed. To see why it failed and what to do next, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirReleaseWithoutData
        expr: weir:rollout_state{reason="Held", waiting_for="MissingData"} and on (cluster, kind, namespace, rollout) weir:rollout_blocked
        labels: {severity: warning}
        annotations:
          summary: The release of {{ $labels.namespace }}/{{ $labels.rollout }} is held, because data are missing.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleasewithoutdata
          description: >-
            The analysis cannot tell whether the new version is good. To see which metric has no data, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirReleaseHeld
        expr: |
          (weir:rollout_state{reason="Held", waiting_for!="MissingData"} or weir:rollout_state{reason="ServiceDown", waiting_for!=""})
          and on (cluster, kind, namespace, rollout) weir:rollout_blocked
        labels: {severity: warning}
        annotations:
          summary: The release of {{ $labels.namespace }}/{{ $labels.rollout }} is held{{ with $labels.waiting_for }} ({{ . }}){{ end }}.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleaseheld
          description: >-
            It cannot continue by itself. To see what holds it and what would change that, run
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      # A mass update can take half a day. Frozen has no alert, because it ends at a time that somebody chose.
      - alert: WeirReleaseQueued
        expr: weir:rollout_state{reason="Queued"}
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: A version of {{ $labels.namespace }}/{{ $labels.rollout }} has been queued for a day.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleasequeued
          description: >-
            Its class does not keep up with the pushes. To see what uses the slots, run `kubectl weir fleet`, and for this version
            `kubectl weir why {{ $labels.rollout }} -n {{ $labels.namespace }}`.

      # Three days allow for a weekend, or for a day's soak time in each of two earlier clusters.
      - alert: WeirReleaseWaitsForPredecessor
        expr: max by (cluster, kind, namespace, rollout) (weir:rollout_state{reason="WaitingForPredecessor"} or weir:rollout_state{waiting_for="Predecessor"})
        for: 72h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.rollout }} has waited three days for its predecessors."
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreleasewaitsforpredecessor
          description: >-
            A predecessor is stuck, or keeps replacing its versions before it has promoted them. To see which one, run
            `kubectl weir why {{ $labels.rollout }} -n {{ $labels.namespace }}`.

      - alert: WeirCannotRelease
        expr: weir:rollout_state{reason=~"InvalidSpec|WorkloadNotFound|Unsupported|Blocked"} and on (cluster, kind, namespace, rollout) weir:rollout_blocked
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.rollout }} cannot release: {{ $labels.reason }}."
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weircannotrelease
          description: >-
            New versions are held until this is corrected. The condition Ready says what is wrong, and so does
            `kubectl weir why {{ if eq $labels.kind "CassandraRollout" }}wcr/{{ end }}{{ $labels.rollout }} -n {{ $labels.namespace }}`.

      # Every replica exports the counter, so exclude the replicas that are not the leader.
      - alert: WeirControllerDown
        expr: absent(weir_analysis_errors_total unless on (job, instance) leader_election_master_status == 0)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No Weir controller is active, or Prometheus does not scrape it.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weircontrollerdown
          description: >-
            Releases do not advance, and a bad version is not rolled back. Run
            `kubectl get pods -A -l app.kubernetes.io/name=weir`. If the pods are ready, check that Prometheus scrapes them.
            To see where a release stands, run `kubectl weir why NAME -n NAMESPACE`.

      # Other controllers in the cluster export metrics with the same names.
      - alert: WeirReconcileErrors
        expr: |
          sum by (cluster, namespace, controller) (
            increase(controller_runtime_reconcile_errors_total[5m]) and on (job, instance) weir_analysis_errors_total
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Weir's controller {{ $labels.controller }} keeps failing.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirreconcileerrors
          description: >-
            Some releases may be stuck. The log names them:
            `kubectl logs -n {{ or $labels.namespace "weir-system" }} -l app.kubernetes.io/name=weir --since=15m --tail=-1 | grep ERROR`.
            To see where one of them stands, run `kubectl weir why NAME -n NAMESPACE`.

      # A standby replica fills its queues without draining them, so that it can take over quickly.
      - alert: WeirQueueGrows
        expr: |
          max by (cluster, namespace, controller) (
            min_over_time(workqueue_depth[5m]) and on (job, instance) weir_analysis_errors_total
            unless on (job, instance) leader_election_master_status == 0
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Weir's controller {{ $labels.controller }} does not keep up with its queue.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirqueuegrows
          description: >-
            Releases are delayed. Check whether the API server answers slowly, and whether the controller is at its CPU limit:
            `kubectl top pods -n {{ or $labels.namespace "weir-system" }} -l app.kubernetes.io/name=weir`.
            To see where a release stands, run `kubectl weir why NAME -n NAMESPACE`.

      - alert: WeirMessagesFail
        expr: sum by (cluster, channel) (increase(weir_notifications_total{result!="Sent"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Messages to the Channel {{ $labels.channel }} fail.
          runbook_url: https://github.com/weir-dev/weir/blob/main/docs/operate/alerts.md#weirmessagesfail
          description: >-
            People may not know that a release waits for them. To see the error, run
            `kubectl get channels.weir.dev {{ $labels.channel }}`. To see what waits, run `kubectl weir get -A`, and for one of them
            `kubectl weir why NAME -n NAMESPACE`.

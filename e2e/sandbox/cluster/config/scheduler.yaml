apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection:
  kubeconfig: {{ .Kubeconfig "kube-scheduler" }}
  qps: 2000
  burst: 4000
leaderElection:
  leaderElect: false
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  # Disable default spreading, which dominates the scheduler's work with thousands of pods on a few nodes.
  # A pod's own constraints still apply.
  - name: PodTopologySpread
    args:
      defaultingType: List
      defaultConstraints: []

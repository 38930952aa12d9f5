apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
clientConnection:
  kubeconfig: {{ .Kubeconfig "kube-proxy" }}
hostnameOverride: node-1
# Cover the whole network. Clients outside this range would be masqueraded, which fails on loopback.
clusterCIDR: {{ .Network }}
bindAddress: {{ .APIServerIP }}
healthzBindAddress: {{ .APIServerIP }}:10256
metricsBindAddress: {{ .APIServerIP }}:10249
conntrack:
  maxPerCore: 0 # the limit is the machine's, not the namespace's
nftables:
  minSyncPeriod: 100ms

# With mutual TLS, a stock Envoy would wait forever for certificates from Istio's agent.
enableAutoMtls: false
# Without a provider, listeners omit the metrics filter, which only Istio's build of Envoy has.
defaultProviders:
  metrics: []
enablePrometheusMerge: false

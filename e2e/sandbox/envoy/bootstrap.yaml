# Envoy's bootstrap configuration. Values are inserted as JSON, which is valid YAML.
node:
  # Istiod reads the proxy's role from the first part of the ID.
  id: {{json .NodeID}}
  cluster: {{json .Cluster}}
  metadata: {{json .Metadata}}

admin:
  address: {{template "address" .Admin}}

dynamic_resources:
  ads_config:
    api_type: GRPC
    transport_api_version: V3
    set_node_on_first_message_only: true
    grpc_services:
    - envoy_grpc: {cluster_name: xds-grpc}
  # A timeout of 0 keeps Envoy unready until it has clusters and routes. By default it gives up after 15 s.
  cds_config: {ads: {}, resource_api_version: V3, initial_fetch_timeout: 0s}
{{- if .TCP}}
  # Envoy rejects istiod's HTTP listeners, which use Istio-only filters, but accepts the TCP and TLS listeners.
  # Most expect iptables redirection and bind no port unless a Sidecar resource says so.
  lds_config: {ads: {}, resource_api_version: V3, initial_fetch_timeout: 0s}
{{- end}}

static_resources:
  clusters:
  - name: xds-grpc
    type: STATIC
    connect_timeout: 1s
    load_assignment:
      cluster_name: xds-grpc
      endpoints:
      - lb_endpoints:
        - endpoint:
            address: {{template "address" .Istiod}}
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config:
          http2_protocol_options:
            # Detect a hung istiod or a dropped connection.
            connection_keepalive: {interval: 5s, timeout: 5s}
{{- if .App.Port}}
  # Istiod's inbound clusters need the original destination of a captured connection.
  - name: inbound
    type: STATIC
    load_assignment:
      cluster_name: inbound
      endpoints:
      - lb_endpoints:
        - endpoint:
            address: {{template "address" .App}}
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        use_downstream_protocol_config: {http_protocol_options: {}, http2_protocol_options: {}}
{{- end}}

  listeners:
  # Istiod's routes, unlike its HTTP listeners, work in a stock Envoy, so serve them from static listeners.
{{- range .HTTP}}
  - name: {{json .Name}}
    address: {{template "address" .Address}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: {{json .Name}}
          codec_type: AUTO # HTTP/1, and HTTP/2 for gRPC
          # Log the cause of failed requests to the pod's log.
          access_log:
          - name: envoy.access_loggers.stdout
            filter:
              or_filter:
                filters:
                - status_code_filter: {comparison: {op: GE, value: {default_value: 500, runtime_key: unused}}}
                - response_flag_filter: {}
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.access_loggers.stream.v3.StdoutAccessLog
              log_format:
                text_format_source:
                  inline_string: "%START_TIME% %REQ(:METHOD)% %REQ(:AUTHORITY)% %RESPONSE_CODE% %RESPONSE_FLAGS% %RESPONSE_CODE_DETAILS% %UPSTREAM_TRANSPORT_FAILURE_REASON% %UPSTREAM_CLUSTER% %UPSTREAM_HOST% %DURATION% ms\n"
          # Log every request, as the source of the metrics.
          - name: envoy.access_loggers.file
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog
              path: {{json $.Requests}}
              log_format:
                json_format:
                  cluster: "%UPSTREAM_CLUSTER_RAW%"
                  contentType: "%REQ(CONTENT-TYPE)%"
                  code: "%RESPONSE_CODE%"
                  grpcStatus: "%GRPC_STATUS_NUMBER%"
                  flags: "%RESPONSE_FLAGS%"
                  milliseconds: "%DURATION%"
{{- if .Routes}}
          rds:
            route_config_name: {{json .Routes}}
            config_source: {ads: {}, resource_api_version: V3, initial_fetch_timeout: 0s}
{{- else}}
          route_config:
            virtual_hosts:
            - name: inbound
              domains: ["*"]
              routes: [{match: {prefix: /}, route: {cluster: inbound, timeout: 0s}}]
{{- end}}
          upgrade_configs:
          - upgrade_type: websocket
          # Istiod's routes refer to these filter names. With other names, fault injection is silently ignored.
          http_filters:
          - name: envoy.filters.http.cors
            typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.cors.v3.Cors}
          - name: envoy.filters.http.fault
            typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault}
          - name: envoy.filters.http.grpc_stats
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.grpc_stats.v3.FilterConfig
              emit_filter_state: true
              stats_for_all_methods: false
          - name: envoy.filters.http.router
            typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
{{- end}}
{{define "address"}}{socket_address: {address: {{json .Host}}, port_value: {{.Port}}}}{{end}}

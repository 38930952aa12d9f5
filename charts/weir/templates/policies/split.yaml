{{- /* The split policy for providers/gatewayapi. */}}
{{- include "weir.splitPolicy" (dict
  "root" .
  "name" "weir-split"
  "rule" (dict "apiGroups" (list "gateway.networking.k8s.io") "apiVersions" (list "v1" "v1beta1" "v1alpha2") "resources" (list "httproutes" "grpcroutes"))
  "lists" (list "rules")
  "entries" "backendRefs"
  "implied" ""
  "servicePath" "name"
  "drop" ""
  "service" "b.?group.orValue('') == '' && b.?kind.orValue('Service') == 'Service' && b.?namespace.orValue(request.namespace) == request.namespace ? string(b.name) : ''"
  "weight" "int(b.?weight.orValue(1))"
  "number" ""
  "maxEntries" 16
  "routingRules" (dict
    "matches" "matches"
    "firstWins" false
    "maxRules" 16
    "maxMatches" 128
    "mirrors" "filters"
    "mirror" "has(m.requestMirror) ? [m.requestMirror.backendRef] : []"
    "mirrorConflict" ""
  )
) }}

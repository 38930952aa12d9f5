{{- /*
The split policy for providers/istio. A host names a local Service if it has no dots or is
NAME.NAMESPACE.svc with an optional domain. A missing weight means all traffic for a single
destination, and 0 otherwise. The canary destination needs no subset, because the canary Service
selects only canary pods.
*/}}
{{- include "weir.splitPolicy" (dict
  "root" .
  "name" "weir-split-istio"
  "rule" (dict "apiGroups" (list "networking.istio.io") "apiVersions" (list "v1" "v1beta1" "v1alpha3") "resources" (list "virtualservices"))
  "lists" (list "http" "tls" "tcp")
  "entries" "route"
  "implied" ""
  "servicePath" "destination.host"
  "drop" "destination.subset"
  "service" "!b.destination.host.contains('.') ? b.destination.host : (b.destination.host + '.').indexOf('.' + request.namespace + '.svc.') == b.destination.host.indexOf('.') ? b.destination.host.split('.')[0] : ''"
  "weight" "bs.size() == 1 && int(b.?weight.orValue(0)) == 0 ? 1 : int(b.?weight.orValue(0))"
  "number" ""
  "maxEntries" 0
  "routingRules" (dict
    "matches" "match"
    "firstWins" true
    "maxRules" 0
    "maxMatches" 0
    "mirrors" "mirrors"
    "mirror" "[m]"
    "mirrorConflict" "mirror"
  )
) }}

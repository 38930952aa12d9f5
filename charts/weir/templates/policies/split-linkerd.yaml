{{- /*
The split policy for providers/linkerd. A ServiceProfile is a single rule. Without overrides,
requests go to the Service that it is named after, with an implied weight of 1m as in the provider.
Weights are quantities, which Linkerd reads in thousandths.
*/}}
{{- include "weir.splitPolicy" (dict
  "root" .
  "name" "weir-split-linkerd"
  "rule" (dict "apiGroups" (list "linkerd.io") "apiVersions" (list "v1alpha2") "resources" (list "serviceprofiles"))
  "lists" list
  "entries" "dstOverrides"
  "implied" "[{'authority': string(object.metadata.name), 'weight': '1m'}]"
  "servicePath" "authority"
  "drop" ""
  "service" "[b.?authority.orValue('').split(':')[0]].map(h, h.startsWith(h.split('.')[0] + '.' + request.namespace + '.svc.') ? h.split('.')[0] : '')[0]"
  "weight" "int(quantity(string(b.?weight.orValue('0'))).asApproximateFloat() * 1000.0 + 0.5)"
  "number" "w % 1000 != 0 ? string(w) + 'm' : w % 1000000 != 0 || w == 0 ? string(w / 1000) : string(w / 1000000) + 'k'"
  "maxEntries" 0
  "routingRules" dict
) }}

// Package linkerd splits traffic with the dstOverrides of a ServiceProfile, which predate Linkerd's
// support for Gateway API. It also checks that Linkerd will follow the routes that package gatewayapi
// writes for a parent Service. PolicyPart confirms their weights with Linkerd's policy controller.
//
// # What is written
//
// A ServiceProfile applies to all requests for the Service that it is named after. Without dstOverrides
// they go to that Service. Weir adds two overrides, and removes the field after the release:
//
//	spec:                           spec:
//	  routes: [...]                   routes: [...]
//	                                  dstOverrides:
//	                                  - authority: web.shop.svc.cluster.local
//	                                    weight: 95m
//	                                  - authority: web-canary.shop.svc.cluster.local
//	                                    weight: 5m
//
// Weights are quantities, which Linkerd reads in thousandths. A user's own override for the Service is
// split like any backend. Its weight must be in canonical form, or Weir could not restore it exactly.
//
// The caller's proxy does the split, so it affects only meshed callers. While a ServiceProfile exists,
// proxies ignore Gateway API routes for the same Service.
package linkerd

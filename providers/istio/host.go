package istio

import "strings"

// serviceOf returns the Service in namespace that host names, or "". Istio treats any host with a dot as
// fully qualified, so "web.shop" is not a Service. The cluster domain need not be cluster.local.
func serviceOf(host, namespace string) string {
	name, rest, full := strings.Cut(host, ".")
	if !full {
		return name
	}
	in := namespace + ".svc"
	if rest == in || strings.HasPrefix(rest, in+".") {
		return name
	}
	return ""
}

// hostOf replaces the Service name in the host like with service.
func hostOf(like, service string) string {
	_, rest, full := strings.Cut(like, ".")
	if !full {
		return service
	}
	return service + "." + rest
}

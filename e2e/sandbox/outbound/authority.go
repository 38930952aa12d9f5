package outbound

import (
	"net"
	"strconv"
	"strings"

	"github.com/weir-dev/weir/e2e/sandbox/outbound/destination"
)

// serviceSuffix is the DNS suffix of Services.
const serviceSuffix = ".svc.cluster.local"

// canonical normalizes an authority: lowercase, no trailing dot and an explicit port. It returns false
// if the authority does not name a Service.
func canonical(authority string) (string, bool) {
	name, port, err := net.SplitHostPort(authority)
	if err != nil {
		name, port = authority, "80" // it has no port
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", false
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	service, ok := strings.CutSuffix(name, serviceSuffix)
	service, namespace, hasNamespace := strings.Cut(service, ".")
	if !ok || !hasNamespace || service == "" || namespace == "" || strings.ContainsAny(namespace, ".:") {
		return "", false
	}
	return name + ":" + port, true
}

// profileOf returns the ServiceProfile of a canonical authority.
func profileOf(authority string) (namespace, name string) {
	name, _, _ = strings.Cut(authority, ":")
	_, namespace, _ = strings.Cut(strings.TrimSuffix(name, serviceSuffix), ".")
	return namespace, name
}

// share is a weighted target.
type share struct {
	authority string // canonical
	weight    int64
}

// shares returns an authority's effective targets. Like Linkerd's proxy, it drops targets with zero
// weight and falls back to the authority itself if none remain.
func shares(authority string, targets []destination.Target) []share {
	var list []share
	for _, t := range targets {
		to, ok := canonical(t.Authority)
		if ok && t.Weight > 0 {
			list = append(list, share{to, int64(t.Weight)})
		}
	}
	if len(list) == 0 {
		return []share{{authority, 1}}
	}
	return list
}

// serviceOf returns the Service of a canonical authority.
func serviceOf(authority string) (namespace, name string) {
	namespace, name = profileOf(authority)
	name, _, _ = strings.Cut(name, ".")
	return namespace, name
}

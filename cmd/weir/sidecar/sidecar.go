// Package sidecar finds the mesh proxy that counts the calls of a workload's pods.
package sidecar

import (
	"slices"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
)

var proxies = []struct {
	container string
	counters  func() evidence.CallCounters
}{
	{"istio-proxy", istio.CallCounters},
	{"linkerd-proxy", linkerd.CallCounters},
}

// FromContainers returns the counters of the proxy among the named containers, or nil if there is none.
func FromContainers(names []string) *evidence.CallCounters {
	for _, p := range proxies {
		if slices.Contains(names, p.container) {
			return new(p.counters())
		}
	}
	return nil
}

// All returns the counters of every known proxy, for callers that cannot see the pods.
func All() []evidence.CallCounters {
	all := make([]evidence.CallCounters, len(proxies))
	for i, p := range proxies {
		all[i] = p.counters()
	}
	return all
}

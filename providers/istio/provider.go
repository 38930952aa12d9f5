package istio

import (
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/providers/split"
)

// Group of Istio's traffic API, and the version of it that is used here, which
// Istio serves since 1.22.
const (
	Group   = "networking.istio.io"
	version = "v1"
)

// Part of a splitter that splits VirtualServices beside others. In a
// mesh its policies are for routes of any kind. What istiod serves to proxies is
// evidence that weights are in force; proxies may be nil.
func Part(live client.Reader, proxies Proxies) split.Part {
	d := dialect{proxies: proxies, live: live}
	return split.Part{
		Dialects: []split.Dialect{d}, Attached: policies{live: live}.attached, Amend: d.markUnconfirmed,
		Counters: map[string]evidence.RequestCounters{controllerName: Counters()},
	}
}

// istioKind is a kind of Istio's traffic API.
func istioKind(kind string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: Group, Version: version, Kind: kind}
}

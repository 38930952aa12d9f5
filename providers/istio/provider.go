package istio

import (
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/providers/split"
)

// The group and version of Istio's traffic API. Istio has served v1 since 1.22.
const (
	Group   = "networking.istio.io"
	version = "v1"
)

// Part returns the split.Part for VirtualServices. Its check of DestinationRules applies to all kinds of
// route. proxies confirms that weights are applied, and may be nil.
func Part(live client.Reader, proxies Proxies) split.Part {
	d := dialect{proxies: proxies, live: live}
	return split.Part{
		Dialects: []split.Dialect{d}, Attached: policies{live: live}.attached, Amend: d.markUnconfirmed,
		Counters: map[string]evidence.RequestCounters{controllerName: Counters()},
	}
}

func istioKind(kind string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: Group, Version: version, Kind: kind}
}

package istio

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// The group and version of Istio's traffic API. Istio has served v1 since 1.22.
const (
	Group   = "networking.istio.io"
	version = "v1"
)

// Part returns the split.Part for VirtualServices. Its checks of DestinationRules and waypoints apply to all
// kinds of route. proxies confirms that weights are applied, and may be nil.
func Part(live client.Reader, proxies Proxies) split.Part {
	d := dialect{proxies: proxies, live: live}
	return split.Part{
		Dialects: []split.Dialect{d},
		Attached: func(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error {
			if err := (policies{live}).attached(ctx, target, routes); err != nil || target.Ending {
				return err
			}
			return waypoints{live}.attached(ctx, routes)
		},
		Amend: func(ctx context.Context, target providers.Target, route *unstructured.Unstructured, isLive bool, status *split.Status) {
			d.markUnconfirmed(ctx, target, route, isLive, status)
			if isLive && !target.Ending && !split.HasToken(route) {
				waypoints{live}.warn(ctx, route, status)
			}
		},
		Counters: map[string]evidence.RequestCounters{controllerName: Counters()},
	}
}

func istioKind(kind string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: Group, Version: version, Kind: kind}
}

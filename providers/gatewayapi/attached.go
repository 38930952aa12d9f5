package gatewayapi

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/providers/split"
)

// tlsPolicy is the kind that tells gateways to speak TLS to a Service.
const tlsPolicy = "BackendTLSPolicy"

// policyKind is a kind of object that tells gateways how to treat a Service.
type policyKind struct {
	group, kind string
	// versions lists the API versions, newest first. The fields read here are the same in all of them.
	versions []string
	// controller, if set, limits the check to that controller's routes. This saves a request on each
	// check in clusters that lack the kind.
	controller string
}

func policyKinds() []policyKind {
	return []policyKind{
		{gatewayv1.GroupName, tlsPolicy, []string{"v1", "v1alpha3"}, ""},
		{"networking.gke.io", "HealthCheckPolicy", []string{"v1"}, gkeController},
		{"networking.gke.io", "GCPBackendPolicy", []string{"v1"}, gkeController},
		{"gateway.k8s.aws", "TargetGroupConfiguration", []string{"v1", "v1beta1"}, awsController},
	}
}

// policies finds the policies attached to Services, using live reads.
type policies struct{ live client.Reader }

// attached returns an error if a policy applies to a user's Service but not to the canary Service. The
// canary would lose its TLS, health checks or access rules, and be blamed for the errors. It stands in for
// target.Policies if that is nil.
func (p policies) attached(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error {
	if len(target.Pairs) == 0 || target.Policies != nil {
		return nil
	}
	for _, k := range policyKinds() {
		if k.controller != "" && !slices.ContainsFunc(routes, func(r *unstructured.Unstructured) bool { return isServedBy(r, k.controller) }) {
			continue
		}
		list, err := split.Policies(ctx, p.live, target.Namespace, schema.GroupKind{Group: k.group, Kind: k.kind}, k.versions...)
		if err != nil {
			return fmt.Errorf("cannot look for a %s that is in the way: %w", k.kind, err)
		}
		kind, _ := policy.KindOf(schema.GroupKind{Group: k.group, Kind: k.kind})
		set := policy.Set{Namespace: target.Namespace, Lists: []policy.List{policy.NewList(kind, list)}}
		for _, pair := range target.Pairs {
			if err := set.CheckBackend(pair, nil); err != nil {
				return err //nolint:wrapcheck // It names the policy.
			}
		}
	}
	return nil
}

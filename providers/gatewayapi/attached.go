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
	"github.com/weir-dev/weir/providers/split"
)

// tlsPolicy is the kind that tells gateways to speak TLS to a Service.
const tlsPolicy = "BackendTLSPolicy"

// policyKind is a kind of object that tells gateways how to treat a Service.
type policyKind struct {
	group, kind string
	// versions in which it may be served, the newest first. What is read here is the same in all.
	versions []string
	// field of the spec with one target, or a list of them.
	field string
	// controller that follows it, empty for any. To ask for a kind that the cluster lacks
	// costs a request each time, so only routes of this controller do.
	controller string
	// remedy is a format for the name of the canary's Service.
	remedy string
}

func policyKinds() []policyKind {
	const extend, duplicate = "name Service %q there, too", "create a copy of it for Service %q"
	return []policyKind{
		{gatewayv1.GroupName, tlsPolicy, []string{"v1", "v1alpha3"}, "targetRefs", "", extend},
		{"networking.gke.io", "HealthCheckPolicy", []string{"v1"}, "targetRef", gkeController, duplicate},
		{"networking.gke.io", "GCPBackendPolicy", []string{"v1"}, "targetRef", gkeController, duplicate},
		{"gateway.k8s.aws", "TargetGroupConfiguration", []string{"v1", "v1beta1"}, "targetReference", awsController, duplicate},
	}
}

// policies looks for policies on Services, live.
type policies struct{ live client.Reader }

// attached finds a policy that applies to a user's Service and not to its twin. The canary
// would lose its TLS, health checks or access rules, and be blamed for the errors.
func (p policies) attached(ctx context.Context, target providers.Target, routes []*unstructured.Unstructured) error {
	if len(target.Pairs) == 0 {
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
		for _, pair := range target.Pairs {
			if err := k.check(list, pair); err != nil {
				return err
			}
		}
	}
	return nil
}

// check is an error when a policy applies to a port of the stable Service, and none to that of the canary's.
func (k policyKind) check(list []unstructured.Unstructured, pair providers.Pair) error {
	covered := map[string]bool{}
	for _, policy := range list {
		for _, port := range k.ports(policy, pair.Canary) {
			covered[port] = true
		}
	}
	for _, policy := range list {
		for _, port := range k.ports(policy, pair.Stable) {
			if !covered[port] && !covered[allPorts] {
				return &providers.UnsupportedError{
					Object: k.kind + "/" + policy.GetName(), Field: "spec." + k.field,
					Problem: fmt.Sprintf("is for Service %q and not for the canary's", pair.Stable),
					Remedy:  fmt.Sprintf(k.remedy, pair.Canary),
				}
			}
		}
	}
	return nil
}

// allPorts is the sectionName of a target that has none.
const allPorts = ""

// ports of a Service that a policy applies to. Service is the default kind of a target.
func (k policyKind) ports(policy unstructured.Unstructured, service string) []string {
	spec, _ := policy.Object["spec"].(map[string]any)
	targets, isList := spec[k.field].([]any)
	if !isList {
		targets = []any{spec[k.field]}
	}
	var ports []string
	for _, item := range targets {
		if target, _ := item.(map[string]any); readBackend(target, policy.GetNamespace()).Service == service {
			port, _ := target["sectionName"].(string)
			ports = append(ports, port)
		}
	}
	return ports
}

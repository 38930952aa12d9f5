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
	// versions lists the API versions, newest first. The fields read here are the same in all of them.
	versions []string
	// field is the spec field that holds the target or the list of targets.
	field string
	// controller, if set, limits the check to that controller's routes. This saves a request on each
	// check in clusters that lack the kind.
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

// policies finds the policies attached to Services, using live reads.
type policies struct{ live client.Reader }

// attached returns an error if a policy applies to a user's Service but not to the canary Service. The
// canary would lose its TLS, health checks or access rules, and be blamed for the errors.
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

// check returns an error if a port has a policy on the stable Service but none on the canary Service.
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

// ports returns the ports of a Service that a policy applies to. A target's kind defaults to Service.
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

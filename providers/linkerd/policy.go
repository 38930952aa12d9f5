package linkerd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// Policies reports what Linkerd's policy controller serves to proxies.
type Policies interface {
	// Rules returns the rules of a route that callers in the route's namespace get for an authority
	// with a port. It returns none if the route is not served there, and an error if the controller
	// cannot be asked.
	Rules(ctx context.Context, authority, kind string, route client.ObjectKey) ([]ServedRule, error)
}

// ServedRule is a rule of a route as proxies get it.
type ServedRule struct {
	// Weights are the weights above zero, by Service. Backends of other kinds have the empty key.
	Weights map[client.ObjectKey]int64
	// Failure is the error with which proxies answer the requests for a backend that has weight.
	Failure string
	// ShadowedBy names a route, as "Kind.group namespace/name", if earlier rules have all the matches of this one.
	ShadowedBy string
}

// starvesCanary reports whether a route that Weir does not split takes the requests that r would send to a canary.
func (r ServedRule) starvesCanary(target providers.Target) bool {
	isSplit := slices.ContainsFunc(target.Routes, func(ref v1alpha1.RouteReference) bool {
		return r.ShadowedBy == fmt.Sprintf("%s.%s %s/%s", ref.Kind, gatewayv1.GroupName, target.Namespace, ref.Name)
	})
	return r.ShadowedBy != "" && !isSplit && slices.ContainsFunc(target.Pairs, func(pair providers.Pair) bool {
		return r.Weights[client.ObjectKey{Namespace: target.Namespace, Name: pair.Canary}] > 0
	})
}

// PolicyPart returns the part of a splitter that confirms the weights of HTTPRoutes and GRPCRoutes
// with Linkerd's policy controller. The status that Linkerd writes has no observedGeneration, and
// does not change with the weights. domain is the cluster's DNS domain.
func PolicyPart(live client.Reader, policies Policies, domain string) split.Part {
	return split.Part{Amend: policy{live: live, policies: policies, domain: domain}.confirm}
}

// policy compares routes with what the policy controller serves.
type policy struct {
	live     client.Reader
	policies Policies
	domain   string
}

// confirm implements split.Part.Amend. It checks a route without a fencing token only on live reads.
func (p policy) confirm(ctx context.Context, target providers.Target, route *unstructured.Unstructured, live bool, status *split.Status) {
	parents := meshed(route)
	if _, unconfirmed := status.Unconfirmed[controllerName]; !unconfirmed || len(parents) == 0 {
		return
	}
	delete(status.Unconfirmed, controllerName)
	if !live && !split.HasToken(route) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, streamTimeout)
	defer cancel()
	for _, parent := range parents {
		problem, processed := p.compare(ctx, target, route, parent)
		if problem == "" {
			continue
		}
		if status.Accepted {
			status.Rejected, status.Message = processed, nameOf(route)+": "+problem
		}
		status.Accepted, status.Processed, status.Unannounced = false, status.Processed && processed, true
		if !processed {
			return
		}
	}
}

// compare returns why proxies do not follow a route for one parent, or "". processed is false if their
// weights may differ from the route's.
func (p policy) compare(ctx context.Context, target providers.Target, route *unstructured.Unstructured, parent parent) (problem string, processed bool) {
	ports := []int32{parent.port}
	if parent.port == 0 {
		service, err := readService(ctx, p.live, parent.ObjectKey)
		if err != nil {
			return err.Error(), false
		}
		ports = nil
		for _, port := range tcpPorts(service, 0) {
			ports = append(ports, port.Port)
		}
	}
	served, written := false, writtenWeights(route)
	for _, port := range ports {
		authority := fmt.Sprintf("%s.%s.svc.%s:%d", parent.Name, parent.Namespace, p.domain, port)
		rules, err := p.policies.Rules(ctx, authority, route.GetKind(), client.ObjectKeyFromObject(route))
		switch {
		case err != nil:
			return fmt.Sprintf("Linkerd's policy controller (chart value linkerd.policy) cannot confirm the weights: %v", err), false
		case len(rules) == 0:
			continue // A route for all ports need not apply to each.
		case !slices.EqualFunc(rules, written, func(r ServedRule, w map[client.ObjectKey]int64) bool { return maps.Equal(r.Weights, w) }):
			return "Linkerd's policy controller still serves other weights for " + authority, false
		}
		served = true
		if i := slices.IndexFunc(rules, func(r ServedRule) bool { return r.starvesCanary(target) }); i >= 0 {
			problem = fmt.Sprintf("Linkerd ignores spec.rules[%d], because the older %s has the same matches: remove them there", i, rules[i].ShadowedBy)
		}
		if i := slices.IndexFunc(rules, func(r ServedRule) bool { return r.Failure != "" }); i >= 0 {
			problem = fmt.Sprintf("Linkerd fails requests of spec.rules[%d]: %s", i, rules[i].Failure)
		}
	}
	if !served {
		problem = fmt.Sprintf("Linkerd's policy controller does not serve it for Service %q: "+
			"check that the port is not opaque, and that no GRPCRoute takes precedence over an HTTPRoute", parent.Name)
	}
	return problem, true
}

// writtenWeights returns the weights of each rule of a route, in the form of ServedRule.Weights.
func writtenWeights(route *unstructured.Unstructured) []map[client.ObjectKey]int64 {
	var rules []map[client.ObjectKey]int64
	for _, rule := range objects.Children(route.Object, "spec", "rules") {
		weights := map[client.ObjectKey]int64{}
		for _, backend := range objects.Children(rule, "backendRefs") {
			weight, isSet := backend["weight"].(int64)
			if !isSet {
				weight = 1
			}
			if weight > 0 {
				weights[backendService(backend, route)] += weight
			}
		}
		rules = append(rules, weights)
	}
	return rules
}

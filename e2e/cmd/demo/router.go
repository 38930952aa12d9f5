package main

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// router describes the gateway or sidecar that splits user traffic.
type router struct {
	// components names the router's sandbox components in the output, and flags starts them.
	components  string
	flags       []string
	environment framework.Options
	shop        framework.ShopOptions
	// via names the router in the output.
	via string
	// kind is the route's kind. rules, entries and service are the field names that lead from the
	// route's spec to the name of a backend Service.
	kind           schema.GroupVersionKind
	rules, entries string
	service        []string
	// startLoad prepares the shop and starts the measured load. keepLoad starts the load for --keep.
	startLoad func(ctx context.Context, shop *framework.Shop, rate int) (*framework.Load, error)
	keepLoad  func(ctx context.Context, shop *framework.Shop, rate int) error
	// curlCommand returns a shell command that sends one request.
	curlCommand func(shop *framework.Shop) string
}

// gateway returns a Gateway API router.
func gateway() router {
	return router{
		components: "a gateway", shop: framework.ShopOptions{Replicas: shopReplicas},
		via:   "the gateway",
		kind:  schema.GroupVersionKind{Group: "gateway.networking.k8s.io", Version: "v1", Kind: "HTTPRoute"},
		rules: "rules", entries: "backendRefs", service: []string{"name"},
		startLoad: func(ctx context.Context, shop *framework.Shop, rate int) (*framework.Load, error) {
			return shop.LoadThroughGateway(ctx, rate)
		},
		keepLoad: func(ctx context.Context, shop *framework.Shop, rate int) error {
			_, err := shop.Traffic(ctx, rate)
			return err
		},
		curlCommand: func(shop *framework.Shop) string {
			return fmt.Sprintf("curl -s -H %q %s", "Host: "+shop.Host(), shop.GatewayURL)
		},
	}
}

// virtualService routes to the shop. It disables retries, which would hide failures.
const virtualService = `
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: shop}
spec:
  hosts: [shop]
  http:
  - retries: {attempts: 0}
    route: [{destination: {host: shop}}]
`

// istio returns a router that is a client-side sidecar, configured by istiod.
func istio() router {
	sidecar := "" // the address, set by startLoad
	return router{
		components: "Istio's control plane and an Envoy", flags: []string{"--istio"},
		environment: framework.Options{ControllerArgs: []string{"--istiod", cluster.IstiodXDS}},
		shop:        framework.ShopOptions{Replicas: shopReplicas, Native: true},
		via:         "a caller's sidecar",
		kind:        schema.GroupVersionKind{Group: "networking.istio.io", Version: "v1", Kind: "VirtualService"},
		rules:       "http", entries: "route", service: []string{"destination", "host"},
		startLoad: func(ctx context.Context, shop *framework.Shop, rate int) (*framework.Load, error) {
			route, err := shop.Object(virtualService)
			if err != nil {
				return nil, err
			}
			if err := shop.Admin.Create(ctx, route); err != nil {
				return nil, fmt.Errorf("cannot create the VirtualService: %w", err)
			}
			address, err := shop.StartProxy(ctx, framework.Sidecar("caller"))
			if err != nil {
				return nil, err
			}
			sidecar = address + ":" + framework.SidecarHTTP
			return shop.LoadThroughProxy(ctx, "sidecar", sidecar, framework.Name, load.HTTP, rate)
		},
		keepLoad: func(ctx context.Context, shop *framework.Shop, rate int) error {
			_, err := shop.TrafficThroughProxy(ctx, sidecar, framework.Name, rate)
			return err
		},
		curlCommand: func(shop *framework.Shop) string {
			return fmt.Sprintf("sandbox --name %s exec -- curl -s -H %q http://%s", shop.Name, "Host: "+framework.Name, sidecar)
		},
	}
}

// traffic returns the Rollout's spec.traffic.
func (e router) traffic() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: e.kind.Kind, Name: framework.Name}}}
}

// canaryWeight returns the canary's share of the route's first rule, in parts per 10,000. A missing
// weight counts as 1.
func (e router) canaryWeight(route *unstructured.Unstructured) int32 {
	rules, _, _ := unstructured.NestedSlice(route.Object, "spec", e.rules)
	if len(rules) == 0 {
		return 0
	}
	rule, _ := rules[0].(map[string]any)
	entries, _, _ := unstructured.NestedSlice(rule, e.entries)
	var canary, all int64
	for i := range entries {
		entry, _ := entries[i].(map[string]any)
		weight, written, _ := unstructured.NestedInt64(entry, "weight")
		if !written {
			weight = 1
		}
		all += weight
		if name, _, _ := unstructured.NestedString(entry, e.service...); name != framework.Name {
			canary += weight
		}
	}
	if all == 0 {
		return 0
	}
	return int32(canary * int64(v1alpha1.FullWeight) / all)
}

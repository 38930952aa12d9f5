package controller

import (
	"fmt"
	"os"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/cmd/weir/internal/router"
	"github.com/weir-dev/weir/providers/istio"
	istioserved "github.com/weir-dev/weir/providers/istio/served"
	"github.com/weir-dev/weir/providers/linkerd"
	linkerdserved "github.com/weir-dev/weir/providers/linkerd/served"
	"github.com/weir-dev/weir/providers/split"
)

// routeGroups returns the API groups of the route kinds other than Ingress.
func routeGroups() []string { return []string{gatewayv1.GroupName, istio.Group, linkerd.Group} }

// newRouter returns the router for all route kinds except Ingress. One router handles them all, because
// a Rollout that switched kinds must restore both its old and its new routes. newRouter also adds a
// client to the manager for each mesh control plane in options.
func newRouter(mgr manager.Manager, kinds *kindReader, options Options) (*split.Splitter, error) {
	var streams linkerd.Streams
	if options.LinkerdDestination != "" {
		meshClient := linkerdserved.New(linkerdserved.Options{Address: options.LinkerdDestination})
		if err := mgr.Add(meshClient); err != nil {
			return nil, fmt.Errorf("cannot ask Linkerd's destination controller: %w", err)
		}
		streams = meshClient
	}
	var proxies istio.Proxies
	if options.Istiod != "" {
		meshClient := istioserved.New(istioserved.Options{
			Address: options.Istiod, CA: options.IstiodCA, Token: options.IstiodToken,
			Namespace: options.Namespace, Domain: clusterDomain(resolverConfig),
		})
		if err := mgr.Add(meshClient); err != nil {
			return nil, fmt.Errorf("cannot ask istiod: %w", err)
		}
		proxies = meshClient
	}
	var policy split.Part
	if options.LinkerdPolicy != "" {
		meshClient := linkerdserved.NewPolicyClient(linkerdserved.Options{Address: options.LinkerdPolicy})
		if err := mgr.Add(meshClient); err != nil {
			return nil, fmt.Errorf("cannot ask Linkerd's policy controller: %w", err)
		}
		policy = linkerd.PolicyPart(mgr.GetAPIReader(), meshClient, clusterDomain(resolverConfig))
	}
	return routerOf(mgr.GetClient(), kinds, streams, proxies, policy), nil
}

// routerOf assembles a router from its clients.
func routerOf(c client.Client, kinds *kindReader, streams linkerd.Streams, proxies istio.Proxies, more ...split.Part) *split.Splitter {
	policies := liveReader{kinds.live, kinds, kindPollInterval} // They are read again for every decision.
	return split.New(c, kinds.live, append(router.Parts(policies, proxies, streams), more...)...)
}

const (
	// resolverConfig is the file in which the kubelet writes the DNS search domains.
	resolverConfig = "/etc/resolv.conf"
	defaultDomain  = "cluster.local"
)

// clusterDomain returns the cluster's DNS domain from the resolver configuration at path. Outside a
// cluster it returns defaultDomain.
func clusterDomain(path string) string {
	config, _ := os.ReadFile(path) // A file that cannot be read has no search entry.
	return searchedDomain(string(config))
}

// searchedDomain returns DOMAIN from the search entry svc.DOMAIN, or else defaultDomain.
func searchedDomain(config string) string {
	for line := range strings.Lines(config) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] != "search" {
			continue
		}
		for _, w := range words[1:] {
			if domain, ok := strings.CutPrefix(w, "svc."); ok {
				return strings.TrimSuffix(domain, ".")
			}
		}
	}
	return defaultDomain
}

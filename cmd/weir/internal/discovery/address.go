package discovery

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/serviceproxy"
)

// MayDial reports whether the user's machine may connect to a URL directly. An address that is valid only
// inside the cluster could lead to an unrelated server there.
func (c *Cluster) MayDial(ctx context.Context, address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	host, isGiven := strings.ToLower(strings.TrimSuffix(u.Hostname(), ".")), address == c.Flags.URL
	parts := strings.Split(host, ".")
	svc := slices.Index(parts, "svc")
	switch ip, err := netip.ParseAddr(host); {
	case err == nil:
		return isGiven || c.isExternal(ctx, ip.Unmap())
	case len(parts) == 1, parts[len(parts)-1] == "localhost":
		// Only the user knows where these lead.
		return isGiven
	case isGiven && serviceproxy.InPod():
		return true
	case serviceproxy.IsClusterName(host), len(parts) == 2 && !isGiven:
		return false
	case svc == 2, svc == 3: // Clusters can have any domain.
		parts = parts[:svc]
	case len(parts) > 3:
		return true
	}
	// SERVICE.NAMESPACE and POD.SERVICE.NAMESPACE look like any other name.
	err = c.Get(ctx, client.ObjectKey{Name: parts[len(parts)-2], Namespace: parts[len(parts)-1]}, &corev1.Service{})
	// If the Service cannot be read, HTTPS is taken as the sign of an external server.
	return apierrors.IsNotFound(err) || err != nil && (isGiven || u.Scheme == "https")
}

// reservedRanges are not routed on the internet, although [netip.Addr.IsPrivate] does not include them.
var reservedRanges = []string{"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "198.18.0.0/15", "240.0.0.0/4", "::/3", "fec0::/10"}

// isExternal reports whether ip is known to be valid outside the cluster: it belongs to a load balancer, or it is
// public and the cluster does not use it. Clusters take their addresses from public ranges, too.
func (c *Cluster) isExternal(ctx context.Context, ip netip.Addr) bool {
	var services corev1.ServiceList
	if !ip.IsGlobalUnicast() || ip.Zone() != "" || c.List(ctx, &services) != nil {
		return false
	}
	var clusterIPs, loadBalancerIPs []string
	for _, s := range services.Items {
		clusterIPs = append(clusterIPs, s.Spec.ClusterIPs...)
		for _, ingress := range s.Status.LoadBalancer.Ingress {
			loadBalancerIPs = append(loadBalancerIPs, ingress.IP)
		}
	}
	switch {
	case slices.Contains(clusterIPs, ip.String()):
		return false
	case slices.Contains(loadBalancerIPs, ip.String()):
		return true
	}
	return !ip.IsPrivate() && !inRanges(ip, reservedRanges) && !c.mayUse(ctx, ip)
}

// mayUse reports whether a pod has ip, or a pod or Service could get it. It returns true if that cannot be read.
func (c *Cluster) mayUse(ctx context.Context, ip netip.Addr) bool {
	var ranges networkingv1.ServiceCIDRList
	if err := c.List(ctx, &ranges); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) { // The kind is new in Kubernetes 1.33.
		return true
	}
	var nodes corev1.NodeList
	var pods corev1.PodList // Some network plugins ignore the ranges of the nodes.
	if c.List(ctx, &nodes) != nil || c.List(ctx, &pods, client.MatchingFields{"status.podIP": ip.String()}) != nil {
		return true
	}
	return len(pods.Items) > 0 ||
		slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool { return inRanges(ip, n.Spec.PodCIDRs) }) ||
		slices.ContainsFunc(ranges.Items, func(r networkingv1.ServiceCIDR) bool { return inRanges(ip, r.Spec.CIDRs) })
}

func inRanges(ip netip.Addr, cidrs []string) bool {
	return slices.ContainsFunc(cidrs, func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && prefix.Contains(ip)
	})
}

package discovery

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/serviceproxy"
)

// BlockedPort returns a warning if the chart's NetworkPolicy evidently keeps the controller from an address.
func (c *Cluster) BlockedPort(ctx context.Context, address string) string {
	var (
		policy, hint string
		blocked      []string
	)
	for i, port := range c.ports(ctx, address) {
		if p, _ := BlockingPolicy(ctx, c, port); p != nil && port != 0 { // A failed read is no evidence.
			policy, blocked = p.Namespace+"/"+p.Name, append(blocked, fmt.Sprint(port))
			if i > 0 {
				hint = " (some networks, such as that of EKS, check the Service's port instead of the pod's)"
			}
		}
	}
	if policy == "" {
		return ""
	}
	return fmt.Sprintf("NetworkPolicy %s does not open port %s, so the controller may not reach %s%s: "+
		"add %s to its egress rules, or to networkPolicy.metricSourcePorts in the chart", policy, strings.Join(blocked, " or "), address, hint, strings.Join(blocked, " and "))
}

// BlockingPolicy returns the chart's NetworkPolicy if it evidently keeps the controller from a port, or else nil.
func BlockingPolicy(ctx context.Context, c client.Reader, port int32) (*networkingv1.NetworkPolicy, error) {
	var policies networkingv1.NetworkPolicyList
	if err := c.List(ctx, &policies, ofWeir); err != nil {
		return nil, err
	}
	allows := func(rule networkingv1.NetworkPolicyEgressRule) bool {
		if len(rule.To) == 1 && isLinkerdControlPlane(rule.To[0]) {
			return false
		}
		return len(rule.Ports) == 0 && len(rule.To) == 0 || slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool {
			return p.Port == nil || p.Port.IntVal <= port && port <= ptr.Deref(p.EndPort, p.Port.IntVal)
		})
	}
	for _, p := range policies.Items {
		if labels.ValidatedSetSelector(ofWeir).Matches(labels.Set(p.Spec.PodSelector.MatchLabels)) && !slices.ContainsFunc(p.Spec.Egress, allows) {
			return &p, nil
		}
	}
	return nil, nil
}

// isLinkerdControlPlane reports whether a peer is that of the chart's rule for Linkerd's ports 8080 and 8090.
func isLinkerdControlPlane(peer networkingv1.NetworkPolicyPeer) bool {
	return peer.PodSelector != nil && slices.ContainsFunc(peer.PodSelector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
		return r.Key == "linkerd.io/control-plane-component" && r.Operator == metav1.LabelSelectorOpExists
	})
}

// ports returns the ports that a NetworkPolicy may see for an address: the server's, which is 0 if it is unknown,
// and then that of its Service if it differs.
func (c *Cluster) ports(ctx context.Context, address string) []int32 {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	port := intstr.Parse(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])).IntVal
	to, err := serviceproxy.Parse(address)
	if err != nil {
		return []int32{port}
	}
	var service corev1.Service
	var endpoints discoveryv1.EndpointSliceList
	name, _, _ := strings.Cut(u.Hostname(), ".")
	if c.Get(ctx, client.ObjectKey{Namespace: to.Namespace, Name: name}, &service) != nil ||
		c.List(ctx, &endpoints, client.InNamespace(to.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: name}) != nil {
		return []int32{0, port}
	}
	for _, slice := range endpoints.Items {
		for _, p := range slice.Ports {
			if slices.ContainsFunc(service.Spec.Ports, func(own corev1.ServicePort) bool { return own.Port == port && own.Name == ptr.Deref(p.Name, "") }) {
				return slices.Compact([]int32{ptr.Deref(p.Port, 0), port})
			}
		}
	}
	return []int32{0, port}
}

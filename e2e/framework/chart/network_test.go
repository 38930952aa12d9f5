package chart

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
)

var withServer = map[string]any{"server": map[string]any{"enabled": true, "clusterName": "prod-eu"}}

// A destination is a port of a pod, which is what a NetworkPolicy sees behind a Service.
type destination struct {
	protocol  corev1.Protocol
	port      int
	namespace string
	labels    labels.Set
}

func TestDefaultEgress(t *testing.T) {
	const tcp, udp = corev1.ProtocolTCP, corev1.ProtocolUDP
	kubeDNS := labels.Set{"k8s-app": "kube-dns"}
	objects := mustRender(t, withServer, modern)
	for name, tc := range map[string]struct {
		to                 destination
		controller, server bool
	}{
		"DNS on the node":           {destination{udp, 53, "", nil}, true, true},
		"DNS of OpenShift":          {destination{udp, 5353, "openshift-dns", nil}, true, true},
		"DNS of OpenShift over TCP": {destination{tcp, 5353, "openshift-dns", nil}, true, true},
		"CoreDNS on another port":   {destination{udp, 8053, "kube-system", kubeDNS}, true, true},
		"a pod labeled like DNS":    {destination{udp, 8053, "shop", kubeDNS}, false, false},
		"another system pod":        {destination{tcp, 2379, "kube-system", nil}, false, false},
		"a hosted API server":       {destination{tcp, 443, "", nil}, true, true},
		"API server of kubeadm":     {destination{tcp, 6443, "", nil}, true, true},
		"API server of minikube":    {destination{tcp, 8443, "", nil}, true, true},
		"API server of MicroK8s":    {destination{tcp, 16443, "", nil}, true, true},
		"Prometheus":                {destination{tcp, 9090, "monitoring", nil}, true, false},
		"gateway of Mimir":          {destination{tcp, 8080, "mimir", nil}, true, false},
		"Linkerd's policies":        {destination{tcp, 8090, "linkerd", nil}, true, false},
		"Cassandra":                 {destination{tcp, 9042, "shop", nil}, true, false},
	} {
		for policy, want := range map[string]bool{"weir": tc.controller, "weir-server": tc.server} {
			got := slices.ContainsFunc(egress(t, objects, policy), func(rule networkingv1.NetworkPolicyEgressRule) bool {
				return allows(t, rule, tc.to)
			})
			if got != want {
				t.Errorf("NetworkPolicy %s allows %s: got %t, want %t", policy, name, got, want)
			}
		}
	}
}

// TestMeshEgress checks that a proxy in Weir's pods works, whatever lists an earlier release has stored.
func TestMeshEgress(t *testing.T) {
	const tcp = corev1.ProtocolTCP
	old := []any{map[string]any{"ports": []any{map[string]any{"protocol": "TCP", "port": 443}}}}
	objects := mustRender(t, map[string]any{
		"networkPolicy": map[string]any{"egress": old}, "linkerd": map[string]any{"policy": ""},
		"server": map[string]any{"enabled": true, "clusterName": "prod-eu", "egress": old},
	}, modern)
	component := func(name string) labels.Set { return labels.Set{"linkerd.io/control-plane-component": name} }
	for _, to := range []destination{
		{tcp, 8080, "linkerd", component("identity")}, {tcp, 8086, "linkerd", component("destination")}, {tcp, 8090, "linkerd", component("destination")},
		{tcp, 4143, "linkerd-viz", nil}, {tcp, 15008, "monitoring", nil}, {tcp, 15012, "istio-system", nil},
	} {
		for _, policy := range []string{"weir", "weir-server"} {
			if !slices.ContainsFunc(egress(t, objects, policy), func(rule networkingv1.NetworkPolicyEgressRule) bool { return allows(t, rule, to) }) {
				t.Errorf("NetworkPolicy %s blocks %v", policy, to)
			}
		}
	}
	database := destination{tcp, 8086, "influxdb", nil}
	if slices.ContainsFunc(egress(t, objects, "weir-server"), func(rule networkingv1.NetworkPolicyEgressRule) bool { return allows(t, rule, database) }) {
		t.Errorf("the server can reach %v", database)
	}
}

// TestMeshIngress checks that the meshes' ports are open, but that no tunnel opens the page to everyone.
func TestMeshIngress(t *testing.T) {
	peers := []any{map[string]any{"ipBlock": map[string]any{"cidr": "192.0.2.0/24"}}}
	for name, tc := range map[string]struct {
		policy          string
		page            map[string]any
		metricsFrom     []any
		tunnel, sidecar string
	}{
		"Controller":      {"weir", map[string]any{}, []any{}, "all", "all"},
		"Scrapers":        {"weir", map[string]any{}, peers, "some", "some"},
		"Server":          {"weir-server", map[string]any{}, []any{}, "all", "all"},
		"ClosedPage":      {"weir-server", map[string]any{"enabled": true}, []any{}, "", "all"},
		"Page":            {"weir-server", map[string]any{"enabled": true, "from": peers}, []any{}, "some", "all"},
		"PageAndScrapers": {"weir-server", map[string]any{"enabled": true}, peers, "some", "some"},
	} {
		objects := mustRender(t, map[string]any{
			"networkPolicy": map[string]any{"metricsFrom": tc.metricsFrom},
			"server":        map[string]any{"enabled": true, "clusterName": "prod-eu", "page": tc.page},
		}, modern)
		got := map[int32]string{}
		for _, rule := range find[networkingv1.NetworkPolicy](t, objects, "NetworkPolicy", tc.policy).Spec.Ingress {
			for _, p := range rule.Ports {
				got[p.Port.IntVal] += map[bool]string{true: "all", false: "some"}[len(rule.From) == 0]
			}
		}
		for port, want := range map[int32]string{4143: tc.tunnel, 15008: tc.tunnel, 4191: tc.sidecar, 15020: tc.sidecar, 15090: tc.sidecar} {
			if got[port] != want {
				t.Errorf("%s: port %d is open to %q, want %q", name, port, got[port], want)
			}
		}
	}
}

// allows reports whether a rule with port numbers and selectors matches a destination.
func allows(t *testing.T, rule networkingv1.NetworkPolicyEgressRule, to destination) bool {
	t.Helper()
	selects := func(s *metav1.LabelSelector, set labels.Set) bool {
		selector, err := metav1.LabelSelectorAsSelector(s)
		if err != nil {
			t.Fatal(err)
		}
		return selector.Matches(set)
	}
	port := slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool {
		return *p.Protocol == to.protocol && p.Port.IntValue() == to.port
	})
	peer := slices.ContainsFunc(rule.To, func(p networkingv1.NetworkPolicyPeer) bool {
		return selects(p.NamespaceSelector, labels.Set{corev1.LabelMetadataName: to.namespace}) &&
			(p.PodSelector == nil || selects(p.PodSelector, to.labels))
	})
	return (port || len(rule.Ports) == 0) && (peer || len(rule.To) == 0)
}

func egress(t *testing.T, objects []*unstructured.Unstructured, policy string) []networkingv1.NetworkPolicyEgressRule {
	t.Helper()
	return find[networkingv1.NetworkPolicy](t, objects, "NetworkPolicy", policy).Spec.Egress
}

// addedPorts returns the ports of the egress rules that follow the default ones in a NetworkPolicy.
func addedPorts(t *testing.T, objects []*unstructured.Unstructured, policy string) []int {
	t.Helper()
	defaults := egress(t, mustRender(t, withServer, modern), policy)
	var ports []int
	for _, rule := range egress(t, objects, policy)[len(defaults):] {
		for _, p := range rule.Ports {
			ports = append(ports, p.Port.IntValue())
		}
	}
	return ports
}

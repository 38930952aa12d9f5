package generate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/topology"
)

// installation returns Weir's installation for use in the output, and warns if that is a guess.
func (g *ringGenerator) installation() *discovery.Installation {
	if !g.weir.IsFound {
		g.warn("cannot see Weir's Deployment, and assumed the ServiceAccount %s in namespace %s: correct them if you have installed it otherwise", g.weir.ServiceAccount, g.weir.Namespace)
	}
	return &g.weir
}

// openNetwork lets the controller through its own NetworkPolicy, and through those of the nodes.
func (g *ringGenerator) openNetwork(ctx context.Context) {
	opened := []int32{topology.DefaultPort} // The chart opens it.
	for _, dc := range g.ring.Datacenters {
		g.admitController(ctx, dc)
		if slices.Contains(opened, dc.Port) {
			continue
		}
		opened = append(opened, dc.Port)
		switch p, err := discovery.BlockingPolicy(ctx, g.Local, dc.Port); {
		case err != nil:
			g.warn("cannot read Weir's NetworkPolicy: add port %d to networkPolicy.egress in its chart", dc.Port)
		case p != nil:
			patch := []object{{"op": "add", "path": "/spec/egress/-", "value": object{"ports": []object{{"protocol": corev1.ProtocolTCP, "port": dc.Port}}}}}
			g.step(fmt.Sprintf("Let Weir connect to port %d. Also add it to networkPolicy.egress in Weir's chart, or an upgrade closes it", dc.Port),
				fmt.Sprintf("kubectl%s -n %s patch networkpolicy %s --type=json -p %s", g.Flags(""), p.Namespace, p.Name, quoteJSON(patch)))
		}
	}
}

// admitController adds a NetworkPolicy for each one that keeps the controller from the nodes of a datacenter.
func (g *ringGenerator) admitController(ctx context.Context, dc *topology.Datacenter) {
	var policies networkingv1.NetworkPolicyList
	c, err := g.connect(dc.Context)
	if err != nil || len(dc.Sets) == 0 {
		return
	}
	if err := c.List(ctx, &policies, client.InNamespace(g.Key.Namespace)); err != nil {
		g.warn("cannot list NetworkPolicies: if one selects the nodes, it must admit Weir's pods on port %d", dc.Port)
		return
	}
	var blocking []*networkingv1.NetworkPolicy
	for _, set := range dc.Sets {
		if p := g.blockingPolicy(policies.Items, dc, set); p != nil && !slices.Contains(blocking, p) {
			blocking = append(blocking, p)
		}
	}
	for _, p := range blocking {
		if dc.Context != "" {
			g.warn("NetworkPolicy %s in context %s may keep Weir from port %d: admit the addresses of Weir's cluster, or use podAccess: PortForward", p.Name, dc.Context, dc.Port)
			continue
		}
		g.addPolicy(p, dc)
	}
}

// addPolicy adds a NetworkPolicy that admits the controller to the nodes that blocking selects. On its own, it
// would cut the nodes off from each other. So it selects no other pods, and is deleted together with blocking.
func (g *ringGenerator) addPolicy(blocking *networkingv1.NetworkPolicy, dc *topology.Datacenter) {
	selector := blocking.Spec.PodSelector.DeepCopy()
	selector.MatchLabels = labels.Merge(dc.PodLabels(), selector.MatchLabels)
	name := freeName("weir-"+g.Key.Name, func(name string) bool {
		return slices.ContainsFunc(g.objects, func(m manifest) bool { return m.Kind == "NetworkPolicy" && m.Metadata.Name == name })
	})
	version, weir := networkingv1.SchemeGroupVersion.String(), g.installation()
	g.objects = append(g.objects, manifest{
		APIVersion: version, Kind: "NetworkPolicy",
		Metadata: metav1.ObjectMeta{Namespace: g.Key.Namespace, Name: name, OwnerReferences: []metav1.OwnerReference{
			{APIVersion: version, Kind: "NetworkPolicy", Name: blocking.Name, UID: blocking.UID},
		}},
		Spec: networkingv1.NetworkPolicySpec{
			PodSelector: *selector, PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress},
			Ingress: []networkingv1.NetworkPolicyIngressRule{{
				Ports: []networkingv1.NetworkPolicyPort{{Port: new(intstr.FromInt32(dc.Port))}},
				From: []networkingv1.NetworkPolicyPeer{{
					NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: weir.Namespace}},
					PodSelector:       &metav1.LabelSelector{MatchLabels: weir.PodLabels},
				}},
			}},
		},
	})
	g.note("NetworkPolicy %[1]s keeps Weir from datacenter %[2]s, so %[3]s admits it. Keep its ownerReferences: without %[1]s, it would block all other clients and nodes", blocking.Name, dc.Name, name)
}

// blockingPolicy returns a policy that isolates the pods of a StatefulSet, unless any admits the controller.
func (g *ringGenerator) blockingPolicy(all []networkingv1.NetworkPolicy, dc *topology.Datacenter, set *appsv1.StatefulSet) (blocking *networkingv1.NetworkPolicy) {
	for i := range all {
		p := &all[i]
		// One that an earlier run has printed is printed again.
		isOwn := slices.ContainsFunc(p.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "NetworkPolicy" })
		isolates := len(p.Spec.PolicyTypes) == 0 || slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeIngress)
		if isOwn || !isolates || !discovery.Matches(&p.Spec.PodSelector, set.Spec.Template.Labels) {
			continue
		}
		if slices.ContainsFunc(p.Spec.Ingress, func(rule networkingv1.NetworkPolicyIngressRule) bool {
			return opensPort(rule.Ports, topology.Container(&set.Spec.Template.Spec), dc.Port) && g.includesController(rule.From, dc)
		}) {
			return nil
		}
		blocking = cmp.Or(blocking, p)
	}
	return blocking
}

func opensPort(ports []networkingv1.NetworkPolicyPort, c *corev1.Container, port int32) bool {
	return len(ports) == 0 || slices.ContainsFunc(ports, func(p networkingv1.NetworkPolicyPort) bool {
		switch {
		case ptr.Deref(p.Protocol, corev1.ProtocolTCP) != corev1.ProtocolTCP:
			return false
		case p.Port == nil:
			return true
		case p.Port.Type == intstr.String:
			return slices.ContainsFunc(c.Ports, func(own corev1.ContainerPort) bool { return own.Name == p.Port.StrVal && own.ContainerPort == port })
		}
		return p.Port.IntVal <= port && port <= ptr.Deref(p.EndPort, p.Port.IntVal)
	})
}

// includesController reports whether the peers of a rule evidently include the controller's pods.
func (g *ringGenerator) includesController(peers []networkingv1.NetworkPolicyPeer, dc *topology.Datacenter) bool {
	return len(peers) == 0 || dc.Context == "" && slices.ContainsFunc(peers, func(peer networkingv1.NetworkPolicyPeer) bool {
		inNamespace := peer.IPBlock == nil && g.weir.Namespace == g.Key.Namespace
		if peer.NamespaceSelector != nil {
			inNamespace = discovery.Matches(peer.NamespaceSelector, map[string]string{corev1.LabelMetadataName: g.weir.Namespace})
		}
		return inNamespace && (peer.PodSelector == nil || discovery.Matches(peer.PodSelector, g.weir.PodLabels))
	})
}

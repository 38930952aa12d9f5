package discovery

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/rollout"
)

// Bypasses describes the policies that callers could bypass through a canary or preview Service of r, and
// the checks that could not be made.
func (c *Cluster) Bypasses(ctx context.Context, r *v1alpha1.Rollout, w *Workload, services []corev1.Service, routing Routing) (refusals, unread []string) {
	traffic := r.Spec.Traffic
	if traffic == nil {
		return nil, nil
	}
	var routed, copied []string
	for _, s := range services {
		isRouted := len(named(routing.Backends, []string{s.Name})) > 0 || slices.Contains(traffic.ServiceRefs, v1alpha1.ServiceReference{Name: s.Name})
		if isRouted {
			routed = append(routed, s.Name)
		}
		if len(traffic.RouteRefs) > 0 && (isRouted || !s.Spec.PublishNotReadyAddresses && c.ForeignPod(ctx, w, &s) == "") {
			copied = append(copied, s.Name)
		}
	}
	return rollout.CheckPolicies(ctx, livePolicies{c, services}, r, routed, copied)
}

// livePolicies implements rollout.Policies without a cache.
type livePolicies struct {
	reader   client.Reader
	services []corev1.Service
}

func (p livePolicies) Check(ctx context.Context, service client.ObjectKey, twin string, _ bool) error {
	return istio.CheckAccess(ctx, p.reader, service, twin)
}

func (p livePolicies) Labels(_ context.Context, service client.ObjectKey) (map[string]string, bool) {
	if found := named(p.services, []string{service.Name}); len(found) > 0 {
		return found[0].Labels, true
	}
	return nil, false
}

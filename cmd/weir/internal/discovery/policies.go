package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/policy"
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
	if len(copied) == 0 && traffic.PreviewServiceName == "" {
		return nil, nil
	}
	attached, err := c.policySet(ctx, r)
	refusals, unread = rollout.CheckPolicies(ctx, livePolicies{c, services, attached}, r, routed, copied)
	if _, unchecked := attached.Unchecked(); cmp.Or(err, unchecked) != nil {
		unread = append(unread, fmt.Sprintf("cannot tell %s: %v", keepsPolicies, cmp.Or(err, unchecked)))
	}
	return refusals, unread
}

const keepsPolicies = "whether Weir's copies of rules and Services keep their policies"

// Policies has the policies that may apply to a namespace.
type Policies struct {
	Namespace string
	Lists     []policy.List
	// err is why their kinds could not be discovered.
	err error
}

// policySet returns the policies for the copies of r. The set is empty if the kinds cannot be discovered.
func (c *Cluster) policySet(ctx context.Context, r *v1alpha1.Rollout) (*policy.Set, error) {
	if c.Policies == nil || c.Policies.Namespace != r.Namespace {
		c.Policies = c.readPolicies(ctx, r.Namespace)
	}
	return rollout.PolicySet(r, c.Policies.Lists), c.Policies.err
}

func (c *Cluster) readPolicies(ctx context.Context, namespace string) *Policies {
	var kinds []policy.Kind
	api, err := discovery.NewDiscoveryClientForConfig(c.API)
	if err == nil {
		kinds, err = (&policy.Discovery{API: api, Reader: c}).Kinds(ctx)
	}
	lists := policy.Read(ctx, c, namespace, kinds)
	for i := range lists {
		if apierrors.IsForbidden(lists[i].Err) { // The controller has other rights, so this must not cause a refusal.
			lists[i].Err = errors.New("you lack the permission")
		}
	}
	return &Policies{namespace, lists, err}
}

// livePolicies implements rollout.Policies without a cache.
type livePolicies struct {
	reader   client.Reader
	services []corev1.Service
	attached *policy.Set
}

func (p livePolicies) Check(ctx context.Context, service client.ObjectKey, copyName string, _ bool) error {
	return cmp.Or(p.attached.CheckService(service.Name, copyName), istio.CheckAccess(ctx, p.reader, service, copyName))
}

func (p livePolicies) Labels(_ context.Context, service client.ObjectKey) (map[string]string, bool) {
	if found := named(p.services, []string{service.Name}); len(found) > 0 {
		return found[0].Labels, true
	}
	return nil, false
}

package discovery

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload"
)

// Propagation is the cloud load balancer of a Rollout, if any, and the delay that applies.
type Propagation struct {
	LoadBalancer string
	Delay        time.Duration
}

// IsTurnedOff reports whether a load balancer gets no time.
func (p Propagation) IsTurnedOff() bool { return p.LoadBalancer != "" && p.Delay == 0 }

// String describes the delay. It is empty if there is neither a delay nor a load balancer.
func (p Propagation) String() string {
	switch {
	case p.IsTurnedOff():
		return fmt.Sprintf("spec.propagationDelay is 0s, so requests can fail until the load balancer (%s) has followed a change: remove the field to wait %s",
			p.LoadBalancer, words.Span(v1alpha1.DefaultPropagationDelay))
	case p.LoadBalancer != "":
		return fmt.Sprintf("Weir gives the load balancer (%s) %s to follow each change: raise spec.propagationDelay if it needs longer", p.LoadBalancer, words.Span(p.Delay))
	case p.Delay > 0:
		return fmt.Sprintf("Weir waits %s after each change, as spec.propagationDelay says", words.Span(p.Delay))
	}
	return ""
}

// Propagation returns what the next release of r would wait for. It fails if that depends on a failed read.
func (c *Cluster) Propagation(ctx context.Context, r *v1alpha1.Rollout, w *Workload, routing Routing) (Propagation, error) {
	name := cmp.Or(routing.LoadBalancer, r.Status.Traffic.LoadBalancer)
	var err error
	if name == "" && !r.Spec.IsStatefulSet() {
		name, err = c.serviceLoadBalancer(ctx, w)
	}
	p := Propagation{name, r.Spec.PropagationDelayBehind(name)}
	if err != nil && p == (Propagation{}) {
		return p, fmt.Errorf("cannot tell whether a cloud load balancer needs spec.propagationDelay: %w", err)
	}
	return p, nil
}

// serviceLoadBalancer names a load balancer that tracks the pods of one of w's Services. It may find one despite an error.
func (c *Cluster) serviceLoadBalancer(ctx context.Context, w *Workload) (name string, err error) {
	services, err := c.Services(ctx, w)
	if len(services) == 0 {
		return "", err
	}
	bindings, err := workload.TargetGroupBindings(ctx, c, w.Namespace)
	for _, s := range services {
		if name = cmp.Or(name, workload.LoadBalancerOf(&s)); name == "" && bindings[s.Name] != "" {
			name = "TargetGroupBinding " + bindings[s.Name]
		}
	}
	return name, err
}

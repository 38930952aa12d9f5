package discovery

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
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
func (o *Outlook) Propagation(r *v1alpha1.Rollout) (Propagation, error) {
	name := cmp.Or(o.LoadBalancer, r.Status.Traffic.LoadBalancer)
	p := Propagation{name, r.Spec.PropagationDelayBehind(name)}
	if err := o.Unread.Others["TargetGroupBinding"]; err != nil && p == (Propagation{}) {
		return p, fmt.Errorf("cannot tell whether a cloud load balancer needs spec.propagationDelay: %w", err)
	}
	return p, nil
}

package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/policy"
)

// PolicyLister lists the policies of all kinds that are attached to rules or Services by name.
type PolicyLister interface {
	// List returns at least the policies that apply to a namespace. Unless live is true, it leaves out the
	// kinds that are not cached.
	List(ctx context.Context, namespace string, live bool) ([]policy.List, error)
	// Discover looks for new kinds now.
	Discover(ctx context.Context) error
}

// policyTimeout bounds the live reads of policies. It is short, because the decision may be to roll back.
const policyTimeout = 3 * time.Second

// PolicySet returns the set that checks the copies of a Rollout against lists.
func PolicySet(rollout *v1alpha1.Rollout, lists []policy.List) *policy.Set {
	set := &policy.Set{Namespace: rollout.Namespace, Lists: lists}
	if traffic := rollout.Spec.Traffic; traffic != nil {
		set.IgnoreUnreadable = traffic.IgnoreUnreadablePolicies
	}
	return set
}

// readAttached gets the policies that the copies of rules and Services must keep. A release that is ending
// waits for no read.
func (r *Reconciler) readAttached(ctx context.Context, o *observation, live bool) {
	o.attached = PolicySet(o.stored, nil)
	if r.Attached == nil {
		return
	}
	o.target.Policies = o.attached
	if len(o.target.Routes) == 0 && o.rollout.Spec.PreviewServiceName() == "" {
		return
	}
	if live && o.target.Starting {
		ctx, cancel := context.WithTimeout(ctx, policyTimeout)
		_ = r.Attached.Discover(ctx) // The kinds from the last discovery will do. List fails if there was none.
		cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, policyTimeout)
	defer cancel()
	var err error
	if o.attached.Lists, err = r.Attached.List(ctx, o.rollout.Namespace, live && !o.target.Ending); o.needsPolicies() {
		o.addReadError(err)
	}
	if o.target.Ending {
		o.attached.Lists = append(o.attached.Lists, o.memory.policies...)
	} else if live && o.rollout.Spec.PreviewServiceName() != "" {
		o.memory.policies = slices.DeleteFunc(slices.Clone(o.attached.Lists), func(l policy.List) bool { return !o.target.Releasing || len(l.Items) == 0 })
	}
}

// needsPolicies reports whether Weir may be about to open a way to a copy. A preview also exists between releases.
func (o *observation) needsPolicies() bool {
	return o.target.Releasing || o.rollout.Spec.PreviewServiceName() != ""
}

// reportUnchecked warns of the kinds of policy that Weir may not list. Any other failure keeps a release from going on.
func (o *observation) reportUnchecked() {
	warning, err := o.attached.Unchecked()
	if warning != "" {
		o.warnings = append(o.warnings, warning)
	}
	if err != nil && o.needsPolicies() {
		o.addReadError(fmt.Errorf("%w; to go on without that kind, add it to %s", err, policy.IgnoreField))
	}
}

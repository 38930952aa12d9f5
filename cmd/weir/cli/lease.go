package cli

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/words"
)

const (
	// leaseName is the name of the Lease that a running controller renews.
	leaseName = "weir"
	// leaseGrace allows for leader changes and clock skew.
	leaseGrace = 10 * time.Second
	// breakGlass points users to the instructions for acting without the controller.
	breakGlass = "To act without the controller, see docs/break-glass.md in Weir's repository."
)

// lease is the state of the controller's Lease. The zero value means that it could not be read.
type lease struct {
	key     client.ObjectKey
	isHeld  bool
	renewed time.Time
	expires time.Time
}

// readLease returns the most recently renewed controller Lease. It searches all namespaces if permitted,
// and otherwise only defaultNamespace.
func readLease(ctx context.Context, c client.Reader) lease {
	var list coordinationv1.LeaseList
	if c.List(ctx, &list, client.MatchingFields{"metadata.name": leaseName}) != nil {
		list.Items = make([]coordinationv1.Lease, 1)
		if c.Get(ctx, client.ObjectKey{Namespace: defaultNamespace, Name: leaseName}, &list.Items[0]) != nil {
			return lease{}
		}
	}
	var newest lease
	for i := range list.Items {
		if spec := &list.Items[i].Spec; spec.RenewTime != nil && spec.RenewTime.After(newest.renewed) {
			newest = lease{
				key: client.ObjectKeyFromObject(&list.Items[i]), isHeld: ptr.Deref(spec.HolderIdentity, "") != "",
				renewed: spec.RenewTime.Time, expires: spec.RenewTime.Add(time.Duration(ptr.Deref(spec.LeaseDurationSeconds, 0)) * time.Second),
			}
		}
	}
	return newest
}

// isKnown reports whether the Lease could be read.
func (l lease) isKnown() bool { return !l.renewed.IsZero() }

// outage returns a warning if the Lease shows that the controller is down, and otherwise "".
func (l lease) outage(now time.Time) string {
	if !l.isKnown() || l.isHeld && now.Before(l.expires.Add(leaseGrace)) {
		return ""
	}
	return fmt.Sprintf("The controller is down: it has not renewed Lease %s%s. No release starts, advances or rolls back until it is running again. %s",
		l.key, words.Since(l.renewed), breakGlass)
}

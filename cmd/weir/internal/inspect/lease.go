package inspect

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
	// DefaultNamespace is where Weir is installed by default.
	DefaultNamespace = "weir-system"
	// LeaseName is the name of the Lease that a running controller renews.
	LeaseName = "weir"
	// leaseGrace allows for leader changes and clock skew.
	leaseGrace = 10 * time.Second
	// BreakGlass points users to the instructions for acting without the controller.
	BreakGlass = "To act without the controller, see docs/operate/break-glass.md in Weir's repository."
)

// Lease is the state of the controller's Lease. The zero value means that it could not be read.
type Lease struct {
	key     client.ObjectKey
	isHeld  bool
	renewed time.Time
	expires time.Time
}

// ReadLease returns the most recently renewed controller Lease. It searches all namespaces if permitted,
// and otherwise only DefaultNamespace.
func ReadLease(ctx context.Context, c client.Reader) Lease {
	var list coordinationv1.LeaseList
	if c.List(ctx, &list, client.MatchingFields{"metadata.name": LeaseName}) != nil {
		list.Items = make([]coordinationv1.Lease, 1)
		if c.Get(ctx, client.ObjectKey{Namespace: DefaultNamespace, Name: LeaseName}, &list.Items[0]) != nil {
			return Lease{}
		}
	}
	var newest Lease
	for i := range list.Items {
		if spec := &list.Items[i].Spec; spec.RenewTime != nil && spec.RenewTime.After(newest.renewed) {
			newest = Lease{
				key: client.ObjectKeyFromObject(&list.Items[i]), isHeld: ptr.Deref(spec.HolderIdentity, "") != "",
				renewed: spec.RenewTime.Time, expires: spec.RenewTime.Add(time.Duration(ptr.Deref(spec.LeaseDurationSeconds, 0)) * time.Second),
			}
		}
	}
	return newest
}

// IsKnown reports whether the Lease could be read.
func (l Lease) IsKnown() bool { return !l.renewed.IsZero() }

// Outage returns a warning if the Lease shows that the controller is down, and otherwise "".
func (l Lease) Outage(now time.Time) string {
	if !l.IsKnown() || l.isHeld && now.Before(l.expires.Add(leaseGrace)) {
		return ""
	}
	return fmt.Sprintf("The controller is down: it has not renewed Lease %s%s. No release starts, advances or rolls back until it is running again. %s",
		l.key, words.Since(l.renewed), BreakGlass)
}

// RenewedSince reports whether a controller has renewed the Lease since it was read as first.
func (l Lease) RenewedSince(first Lease) bool {
	return first.IsKnown() && l.isHeld && l.renewed.After(first.renewed)
}

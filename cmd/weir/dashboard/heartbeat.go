package dashboard

import (
	"context"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// controllerLease is the Lease that a running controller renews.
	controllerLease = "weir"
	// leaseGrace allows for a change of leader, and for clocks that differ.
	leaseGrace = time.Minute
)

// heartbeat tells from the controller's Lease whether it is running. If the Lease cannot be read,
// the page says nothing: most users may not read it.
type heartbeat struct {
	mu sync.Mutex
	// stopped is the last renewal of a Lease that has expired, and otherwise zero.
	stopped time.Time
}

// follow reads the Lease until the context ends, or until that turns out to be forbidden.
func (h *heartbeat) follow(ctx context.Context, c client.Reader, namespace string) {
	// Its only error is the end of the context.
	_ = wait.PollUntilContextCancel(ctx, pulse, true, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		lease := &coordinationv1.Lease{}
		err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: controllerLease}, lease)
		h.note(&lease.Spec, time.Now())
		return apierrors.IsForbidden(err), nil
	})
}

// note takes in a Lease, which is empty if it could not be read.
func (h *heartbeat) note(lease *coordinationv1.LeaseSpec, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped = time.Time{}
	if renewed, seconds := lease.RenewTime, lease.LeaseDurationSeconds; renewed != nil && seconds != nil &&
		now.Sub(renewed.Time) > time.Duration(*seconds)*time.Second+leaseGrace {
		h.stopped = renewed.Time
	}
}

// outage says since when the controller has been down, if it is.
func (h *heartbeat) outage() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopped.IsZero() {
		return ""
	}
	return "The controller has been down since " + h.stopped.UTC().Format("2006-01-02 15:04 MST") + ". No release advances or rolls back until it is running again."
}

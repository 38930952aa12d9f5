package dashboard

import (
	"context"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

const (
	// pollInterval is how often the Lease is read.
	pollInterval = 5 * time.Second
	// leaseGrace allows for leader changes and clock skew.
	leaseGrace = time.Minute
)

// heartbeat tracks the controller's Lease to detect an outage. An unreadable Lease is not reported,
// because most users lack the permission.
type heartbeat struct {
	mu sync.Mutex
	// stopped is the last renewal of a Lease that has expired, and otherwise zero.
	stopped time.Time
}

// follow polls the Lease until ctx is done or the read is forbidden.
func (h *heartbeat) follow(ctx context.Context, c client.Reader, namespace string) {
	// The poll fails only when ctx is done.
	_ = wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		lease := &coordinationv1.Lease{}
		err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: inspect.LeaseName}, lease)
		h.note(&lease.Spec, time.Now())
		return apierrors.IsForbidden(err), nil
	})
}

// note records the state of the Lease, which is empty if it could not be read.
func (h *heartbeat) note(lease *coordinationv1.LeaseSpec, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped = time.Time{}
	if renewed, seconds := lease.RenewTime, lease.LeaseDurationSeconds; renewed != nil && seconds != nil &&
		now.Sub(renewed.Time) > time.Duration(*seconds)*time.Second+leaseGrace {
		h.stopped = renewed.Time
	}
}

// outage returns a warning if the controller is down, and otherwise "".
func (h *heartbeat) outage() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopped.IsZero() {
		return ""
	}
	return "The controller has been down since " + h.stopped.UTC().Format("2006-01-02 15:04 MST") + ". No release advances or rolls back until it is running again."
}

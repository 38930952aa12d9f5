package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// leaseRetryDelay is the delay before retrying a reconcile that was skipped because the lease was not held.
const leaseRetryDelay = time.Second

// lease is a leader election lock that records its last renewal. A process that was frozen past the
// lease duration learns of the new leader only at its next renewal, and must not act until then. Its
// writes are fenced, but two leaders would keep taking releases over from each other.
type lease struct {
	resourcelock.Interface
	duration time.Duration

	renewed atomic.Pointer[time.Time]
}

// newLease returns a lease with process as the holder identity.
func newLease(config *rest.Config, process string, options Options) (*lease, error) {
	lock, err := resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, options.Namespace, name,
		resourcelock.ResourceLockConfig{Identity: process}, rest.AddUserAgent(rest.CopyConfig(config), "leader-election"), renewDeadline(options))
	if err != nil {
		return nil, fmt.Errorf("cannot make the lease: %w", err)
	}
	return &lease{Interface: lock, duration: options.LeaseDuration}, nil
}

// renewDeadline returns how long a leader keeps trying to renew its lease.
func renewDeadline(options Options) time.Duration { return options.LeaseDuration * 2 / 3 }

// Create implements resourcelock.Interface.
func (l *lease) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.note(func() error { return l.Interface.Create(ctx, record) })
}

// Update implements resourcelock.Interface.
func (l *lease) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.note(func() error { return l.Interface.Update(ctx, record) })
}

// note calls write and, on success, records when it began. This is conservative, because other replicas
// count from when they observe the write.
func (l *lease) note(write func() error) error {
	began := time.Now()
	if err := write(); err != nil {
		return err
	}
	l.renewed.Store(&began)
	return nil
}

// held reports whether the last renewal is still valid.
func (l *lease) held() bool {
	renewed := l.renewed.Load()
	return renewed != nil && time.Since(*renewed) < l.duration
}

// whileHeld wraps next so that it reconciles only while the lease is held.
func whileHeld(l *lease, next reconcile.Reconciler) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		if !l.held() {
			return reconcile.Result{RequeueAfter: leaseRetryDelay}, nil
		}
		return next.Reconcile(ctx, request)
	})
}

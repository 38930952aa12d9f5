package controller

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// lock returns err from every write.
type lock struct {
	resourcelock.Interface
	err error
}

func (l *lock) Create(context.Context, resourcelock.LeaderElectionRecord) error { return l.err }
func (l *lock) Update(context.Context, resourcelock.LeaderElectionRecord) error { return l.err }

func TestNoReconcileWithoutLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &lock{}
		l := &lease{Interface: server, duration: 15 * time.Second}
		reconciles := 0
		guarded := whileHeld(l, reconcile.Func(func(context.Context, reconcile.Request) (reconcile.Result, error) {
			reconciles++
			return reconcile.Result{}, nil
		}))
		reconcileOnce := func(reason string, want int) {
			t.Helper()
			result, err := guarded.Reconcile(t.Context(), reconcile.Request{})
			if err != nil || reconciles != want {
				t.Errorf("%s: %d reconciles, %v, want %d", reason, reconciles, err, want)
			}
			if acted := result.RequeueAfter == 0; acted != (reconciles > 0 && l.held()) {
				t.Errorf("%s: requeued after %s", reason, result.RequeueAfter)
			}
		}
		reconcileOnce("no reconcile before the lease is acquired", 0)
		if err := l.Create(t.Context(), resourcelock.LeaderElectionRecord{}); err != nil {
			t.Fatal(err)
		}
		reconcileOnce("the holder reconciles", 1)
		time.Sleep(20 * time.Second) // Simulate a frozen process.
		reconcileOnce("no reconcile after the lease expires", 1)
		server.err = errors.New("held by another")
		if err := l.Update(t.Context(), resourcelock.LeaderElectionRecord{}); err == nil {
			t.Fatal("the lease error was not returned to the caller")
		}
		reconcileOnce("a failed renewal does not count", 1)
		server.err = nil
		if err := l.Update(t.Context(), resourcelock.LeaderElectionRecord{}); err != nil {
			t.Fatal(err)
		}
		reconcileOnce("a successful renewal counts", 2)
	})
}

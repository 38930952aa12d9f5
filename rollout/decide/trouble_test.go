package decide

import (
	"testing"
	"time"
)

// TestStableTrouble checks that status.stable.trouble shows the current cause, and is cleared on recovery.
func TestStableTrouble(t *testing.T) {
	in := release(nil)
	for _, now := range []struct {
		available int32
		stuck     string
	}{{9, "a ConfigMap is gone"}, {9, "a Secret is gone"}, {10, ""}} {
		in.Sets[0].Available, in.Sets[0].Stuck = now.available, now.stuck
		in.Fresh = false
		if d := Decide(in); !d.ReadLive {
			t.Errorf("with %d pods and trouble %q in the status, the pods are not checked", now.available, in.Rollout.Status.Stable.Trouble)
		}
		in.Fresh = true
		in.Rollout.Status = *settled(in)
		if got := in.Rollout.Status.Stable.Trouble; got != now.stuck {
			t.Errorf("the recorded trouble is %q, want %q", got, now.stuck)
		}
	}
	in.Fresh = false
	if d := Decide(in); d.ReadLive {
		t.Error("a stable version that has all its pods is checked repeatedly")
	}
}

// TestStablePodsArePolled checks that live reads of starting stable pods are rate-limited, and that a skipped
// read is made later.
func TestStablePodsArePolled(t *testing.T) {
	for name, tc := range map[string]struct {
		available int32
		ago       time.Duration
		live      bool
	}{
		"never":      {900, 24 * time.Hour, true},
		"few":        {999, 30 * time.Second, false},
		"few-again":  {999, time.Minute, true},
		"many":       {900, time.Second, false},
		"many-again": {900, startInterval, true},
	} {
		t.Run(name, func(t *testing.T) {
			in := release(nil)
			in.Fresh = false
			s := &in.Sets[0]
			s.Size, s.Pods, s.Available, s.Starting, s.LookedAt = 1000, 1000, tc.available, true, in.Now.Add(-tc.ago)
			in.Target.Replicas = 1000
			in.Sets[1].Size, in.Sets[1].Pods, in.Sets[1].Available = 200, 200, 200
			d := Decide(in)
			if d.ReadLive != tc.live || !tc.live && (d.WakeAt.IsZero() || d.WakeAt.After(in.Now.Add(checkInterval))) {
				t.Errorf("%s after the last check: read live %t, next reconcile at %s", tc.ago, d.ReadLive, d.WakeAt)
			}
		})
	}
}

// TestTroubleInRollback checks that a rollback waits for stable pods and reports why they do not start,
// even after a bypassed hold.
func TestTroubleInRollback(t *testing.T) {
	const gone = "a ConfigMap is gone"
	in := release(aborted)
	in.Sets[0].Available, in.Sets[0].Stuck = 0, gone
	in.Sets = append(in.Sets, Set{Name: "web-dc", Revision: "wc", Hash: "dc", Owner: OwnerTarget, Size: 1, Pods: 1, Available: 1, Labelled: true, Created: now})
	if got := settled(in).Stable.Trouble; got != gone {
		t.Errorf("the recorded trouble is %q, want %q", got, gone)
	}
}

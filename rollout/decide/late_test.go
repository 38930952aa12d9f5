package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestLateExposure checks that a canary with all its pods is not rolled back at the deadline.
func TestLateExposure(t *testing.T) {
	cases := map[string]struct {
		reason string
		change func(*Input)
		want   v1alpha1.Cause
	}{
		"Services": {
			reason: "The endpoint controller is late, which is no fault of the version.",
			change: func(in *Input) { in.Backends[0].Seen = "" },
		},
		"Unwritten": {reason: "Weir is late, not the version.", change: func(*Input) {}},
		"Untouched": {
			reason: "Weir has not begun the step.",
			change: func(in *Input) { in.Rollout.Finalizers, in.Sets = nil, in.Sets[:1] },
		},
		"NoPods": {
			reason: "Pods that do not start count against the version.",
			change: func(in *Input) { in.Sets[1].Available, in.Sets[1].Stalled = 0, now.Add(-time.Hour) },
			want:   v1alpha1.CauseDeadlineExceeded,
		},
		"Refused": {
			reason: "The data plane would refuse the routes with any version.",
			change: func(in *Input) { in.Route.Accepted, in.Route.Message = false, "no such parent" },
		},
		"Silent": {
			reason: "The data plane would ignore the routes with any version.",
			change: func(in *Input) { in.Route.Accepted, in.Route.Processed = false, false },
		},
		"NotCreated": {
			reason: "The cluster has not let Weir create the ReplicaSet.",
			change: func(in *Input) { in.Sets = in.Sets[:1] },
		},
		"NotScaled": {
			reason: "The cluster has not let Weir scale the ReplicaSet.",
			change: func(in *Input) { in.Sets[1].Size, in.Sets[1].Available, in.Sets[1].Stalled = 1, 1, now.Add(-time.Hour) },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(func(in *Input) {
				r := &in.Rollout.Status.Release
				r.VerifiedAt, r.Deadline = nil, micro(now.Add(-time.Second))
				in.Route.Weight, in.Route.LowestWeight, in.Route.Processed = 0, 0, true
				tc.change(in)
			}))
			if d.Status == nil || d.Status.Release.Cause != tc.want {
				t.Fatalf("%s Unexpected status update: %+v", tc.reason, d.Status)
			}
			if deadline := d.Status.Release.Deadline; tc.want == "" && !deadline.After(now) {
				t.Errorf("%s The deadline stays %s", tc.reason, deadline)
			}
		})
	}
}

// TestDeadlineFiresOnce checks that a pod created one second into its step extends the deadline by only
// that second.
func TestDeadlineFiresOnce(t *testing.T) {
	in := release(func(in *Input) {
		r := &in.Rollout.Status.Release
		r.VerifiedAt, r.Deadline = nil, micro(now)
		in.Route.Weight, in.Route.LowestWeight, in.Route.Processed = 0, 0, true
		in.Sets[1].Available, in.Sets[1].Stalled = 0, now.Add(time.Second-defaultProgressDeadline)
	})
	r := &in.Rollout.Status.Release
	if decideAndRecord(&in); r.Cause != "" {
		t.Fatalf("the release has ended early: %s", r.Message)
	}
	in.Now = now.Add(time.Second)
	if decideAndRecord(&in); r.Cause != v1alpha1.CauseDeadlineExceeded {
		t.Errorf("the release goes on until %s", r.Deadline)
	}
}

// TestLateAtZero checks that a deadline causes no rollback at zero replicas, even if the scale-down is
// first seen after the deadline.
func TestLateAtZero(t *testing.T) {
	d := Decide(release(func(in *Input) {
		r := &in.Rollout.Status.Release
		r.VerifiedAt, r.Deadline = nil, micro(now.Add(-time.Second))
		in.Target.Replicas, in.Sets[1].Available, in.Sets[1].Stalled = 0, 0, now
		in.Route = &Route{} // The data plane has not reported on the route.
	}))
	if d.Status == nil || d.Status.Release.Cause != "" || d.Status.Release.Deadline != nil {
		t.Errorf("unexpected status update: %+v", d.Status)
	}
}

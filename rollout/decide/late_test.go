package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestLateExposure: a version that has its pods is not rolled back at the deadline.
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
		"Unwritten": {reason: "It was Weir that has not come to it.", change: func(*Input) {}},
		"Untouched": {
			reason: "It was Weir that has not begun.",
			change: func(in *Input) { in.Rollout.Finalizers, in.Sets = nil, in.Sets[:1] },
		},
		"NoPods": {
			reason: "Pods that do not come are the version's.",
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
				t.Fatalf("%s It is recorded: %+v", tc.reason, d.Status)
			}
			if deadline := d.Status.Release.Deadline; tc.want == "" && !deadline.After(now) {
				t.Errorf("%s The deadline stays %s", tc.reason, deadline)
			}
		})
	}
}

// A pod that was created a second after its step began gets that second, and not a second deadline.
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

// TestLateAtZero: no version is rolled back for a deadline while the workload is scaled to zero, also
// when no pass has seen that before it ran out.
func TestLateAtZero(t *testing.T) {
	d := Decide(release(func(in *Input) {
		r := &in.Rollout.Status.Release
		r.VerifiedAt, r.Deadline = nil, micro(now.Add(-time.Second))
		in.Target.Replicas, in.Sets[1].Available, in.Sets[1].Stalled = 0, 0, now
		in.Route = &Route{} // Nobody has answered for it.
	}))
	if d.Status == nil || d.Status.Release.Cause != "" || d.Status.Release.Deadline != nil {
		t.Errorf("it is recorded: %+v", d.Status)
	}
}

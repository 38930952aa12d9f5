package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestFallback checks when another revision serves in place of stable.
func TestFallback(t *testing.T) {
	// outage returns a release without approvals in which stable lost pods some time ago.
	outage := func(left int32, since time.Duration) Input {
		return release(func(in *Input) {
			in.Rollout.Spec.Steps[1].Gates.Approvals = nil
			in.Sets[0].Available = left
			if left == 0 {
				in.Rollout.Status.Release.StableDownSince = micro(now.Add(-since))
			}
		})
	}
	cases := map[string]struct {
		reason string
		in     Input
		change func(*Input)
		want   string
	}{
		"Outage": {
			reason: "No other version is serving.",
			in:     outage(0, time.Minute), want: "wc",
		},
		"Restart": {
			reason: "A pod restart is not an outage.",
			in:     outage(0, 9*time.Second),
		},
		"DownBefore": {
			reason: "A version pushed while stable is down may be the fix.",
			in:     outage(0, 2*time.Second),
			change: func(in *Input) {
				r := &in.Rollout.Status.Release
				r.StartTime = gate.Second(r.StableDownSince.Time)
			}, want: "wc",
		},
		"NoPods": {
			reason: "Services are not pinned to a version without available pods.",
			in:     outage(0, time.Minute),
			change: func(in *Input) { in.Sets[1].Available, in.Route.Weight, in.Route.LowestWeight = 0, 0, 0 },
		},
		"Approval": {
			reason: "A fallback never skips an approval.",
			in:     outage(0, time.Minute),
			change: func(in *Input) {
				in.Rollout.Spec.Steps[1].Gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre", MinApprovals: 1}}
			},
		},
		"OnePodLeft": {
			reason: "Stable keeps serving as long as it has a pod.",
			in:     outage(1, 0),
		},
		"TooFewPodsBack": {
			reason: "Four of ten pods do not take over from ten.",
			in:     outage(4, 0),
			change: func(in *Input) {
				in.Rollout.Status.Record.StandIn, in.Sets[1].Size, in.Sets[1].Available = "wc", 10, 10
			},
			want: "wc",
		},
		"HalfBack": {
			reason: "Half of the pods do.",
			in:     outage(5, 0),
			change: func(in *Input) {
				in.Rollout.Status.Record.StandIn, in.Sets[1].Size, in.Sets[1].Available = "wc", 10, 10
			},
		},
		"AsManyAsTheFallback": {
			reason: "A fallback that is no larger gives way.",
			in:     outage(2, 0),
			change: func(in *Input) { in.Rollout.Status.Record.StandIn = "wc" },
		},
		"NoSizeLeft": {
			reason: "A user's resume has removed the stable pods, and nothing else serves.",
			in:     outage(0, time.Minute),
			change: func(in *Input) {
				in.Sets[0].Size, in.Sets[0].Pods, in.Rollout.Status.Record.StandIn = 0, 0, "wc"
			}, want: "wc",
		},
		"RollbackWithoutStable": {
			reason: "Only the version being rolled back is serving.",
			in:     outage(0, time.Minute),
			change: aborted, want: "wc",
		},
		"RollbackWithFewPodsOfStable": {
			reason: "A failed version gets no traffic while stable has a pod.",
			in:     outage(4, 0),
			change: aborted,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if c.change != nil {
				c.change(&c.in)
			}
			d, got := Decide(c.in), c.in.Rollout.Status.Record.StandIn
			if d.Status != nil {
				got = d.Status.Record.StandIn
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", c.reason, diff)
			}
			for _, e := range d.Effects {
				if e.Kind == EffectPin && e.Revision == "wc" && c.want == "" {
					t.Errorf("%s Service %s turns to the canary", c.reason, e.Name)
				}
			}
		})
	}
}

// aborted records that a user has aborted the release.
func aborted(in *Input) {
	r := &in.Rollout.Status.Release
	r.Stage, r.Cause, r.VerifiedAt, r.FailedRevision = v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort, nil, "wc"
	in.Rollout.Status.Record.DesiredWeight = 0
}

// TestAnalysisInOutage checks when a step does without its analysis because stable is down.
func TestAnalysisInOutage(t *testing.T) {
	cases := map[string]struct {
		reason string
		since  time.Duration // from the start of the release until stable went down
		after  time.Duration
		want   int32
	}{
		"Drained":     {"Pods that move to another node take a while.", time.Minute, 119 * time.Second, 0},
		"Gone":        {"Stable has served, and is gone for minutes.", time.Minute, 2 * time.Minute, 1},
		"StillStarts": {"Pods that were never up in this release may still start.", 0, 9 * time.Minute, 0},
		"NeverStarts": {"They have had as long as pods may take.", 0, defaultProgressDeadline, 1},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			in := release(func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates.Hold, in.Rollout.Spec.Analysis = "1s", &v1alpha1.Analysis{}
				in.Rollout.Status.Release.VerifiedAt = micro(in.Rollout.Status.Release.StartTime.Time)
				in.Sets[0].Available = 0
				in.Sets[1].Size, in.Sets[1].Pods, in.Sets[1].Available = 10, 10, 10
				st := &in.Rollout.Status
				st.Record.StandIn, st.Release.StableDownSince = "wc", micro(st.Release.StartTime.Add(c.since))
				in.Backends[0].Revision, in.Backends[0].Seen = "wc", "wc"
				in.Now = st.Release.StableDownSince.Add(c.after)
			})
			got := int32(0)
			if d := Decide(in); d.Status != nil {
				got = d.Status.Release.StepIndex
			}
			if got != c.want {
				t.Errorf("%s It is at step %d, want %d", c.reason, got, c.want)
			}
		})
	}
}

// TestFallbackRestarts checks the rollback of a canary that has the only pods while the fallback restarts.
func TestFallbackRestarts(t *testing.T) {
	for name, available := range map[string]int32{"NoPod": 0, "OnePod": 1} {
		t.Run(name, func(t *testing.T) {
			d := Decide(release(func(in *Input) {
				aborted(in)
				in.Sets[0].Available = 0
				in.Sets = append(in.Sets, Set{Name: "web-wd", Revision: "wd", Hash: "wd", Owner: OwnerWeir, Size: 1, Pods: 1, Available: available, Stamp: 8})
				in.Provider, in.Route, in.Backends = v1alpha1.ProviderKubernetes, nil, nil
				st := &in.Rollout.Status
				st.Traffic.Provider, st.Record.StandIn, st.Release.StableDownSince = in.Provider, "wd", micro(now.Add(-5*time.Second))
			}))
			goes := slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == EffectDeleteCanary && e.Revision == "wc" })
			if goes != (available > 0) {
				t.Errorf("with %d fallback pods, the canary is deleted: %t", available, goes)
			}
		})
	}
}

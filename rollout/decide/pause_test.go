package decide

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestWhosePause checks that Weir ends only its own pauses.
func TestWhosePause(t *testing.T) {
	unmanaged := func(in *Input) {
		in.Rollout.Status, in.Rollout.Finalizers = v1alpha1.RolloutStatus{}, nil
		in.Target.Label, in.Target.Hold, in.Target.Revision = "", v1alpha1.HoldPaused, "s1"
		in.Sets, in.Route, in.Backends, in.Provider = in.Sets[:1], nil, nil, v1alpha1.ProviderKubernetes
	}
	cases := map[string]struct {
		reason string
		in     Input
		want   EffectKind
		not    EffectKind
		waits  WaitReason
	}{
		"FirstVersion": {
			reason: "Without a hold policy, the manifest pauses the workload, so only Weir would start it.",
			in:     release(func(in *Input) { unmanaged(in); in.Sets = nil }),
			want:   EffectUnpause, waits: WaitFirst,
		},
		"Running": {
			reason: "A user has paused a running workload.",
			in:     release(unmanaged),
			want:   EffectLabel, not: EffectUnpause, waits: WaitWorkload,
		},
		"RolledBackByOld": {
			reason: "Once the Rollout is gone, only the workload's annotation records the rollback.",
			in: release(func(in *Input) {
				r := &in.Rollout.Status.Release
				r.Stage, r.Cause, r.FailedRevision, r.VerifiedAt = v1alpha1.StageAborted, v1alpha1.CauseFailed, "wc", nil
				in.Sets, in.Route, in.Backends, in.Provider = in.Sets[:1], nil, nil, v1alpha1.ProviderKubernetes
			}),
			want: EffectPause, waits: WaitRevert,
		},
		"Handover": {
			reason: "A user has reverted to the stable template and paused the workload.",
			in: func() Input {
				in := handover(time.Second)
				in.Sets[1].Owner, in.Sets[1].Labelled = OwnerTarget, true
				in.Target.Revision, in.Target.Paused, in.Target.PausedBy, in.Target.Vetoed = "s1", true, "ann", true
				return in
			}(),
			not: EffectUnpause, waits: WaitPaused,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(tc.in)
			has := func(kind EffectKind) bool {
				return slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Kind == kind })
			}
			if d.Waiting.Reason != tc.waits || tc.want != "" && !has(tc.want) || tc.not != "" && has(tc.not) {
				t.Errorf("%s It waits for %s (%s), and does %v", tc.reason, d.Waiting.Reason, d.Waiting.Message, d.Effects)
			}
		})
	}
}

// TestPausedShareFollowsDecrease checks that cached reads notice an outdated share with shared callers.
func TestPausedShareFollowsDecrease(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.Paused, in.Rollout.Status.Release.VerifiedAt = true, nil
		in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
	})
	in.Rollout.Status, in.Fresh = *Decide(in).Status, false
	if Decide(in).ReadLive {
		t.Error("a current share causes live reads")
	}
	if in.Rollout.Status.Exposure.Configured = "90%"; !Decide(in).ReadLive {
		t.Error("an outdated share stays in the status")
	}
}

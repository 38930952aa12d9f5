package decide

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestHoldsInSpiteOfProblems checks that an invalid spec does not let a template skip the gates.
func TestHoldsInSpiteOfProblems(t *testing.T) {
	typo := Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.traffic.routeRefs", Message: `HTTPRoute "pays" does not exist`}
	others := Problem{Reason: v1alpha1.ReasonInvalidSpec, Field: "spec.workloadRef.name", Message: "it has another Rollout"}
	cases := map[string]struct {
		reason  string
		problem Problem
		change  func(*Input)
		want    []EffectKind
	}{
		"New":     {reason: "the policy holds a labeled workload", problem: typo, want: []EffectKind{EffectLabel}},
		"Foreign": {reason: "another Rollout's workload is left alone", problem: others},
		"Paused": {
			reason: "without policies, the workload is held by pausing it", problem: typo,
			change: func(in *Input) { in.Target.Hold = v1alpha1.HoldPaused },
			want:   []EffectKind{EffectAddFinalizer, EffectLabel, EffectPause},
		},
		"FirstVersion": {
			reason: "the fix for a version that was never up is not held", problem: typo,
			change: func(in *Input) {
				in.Target.Label, in.Target.Paused, in.Target.PausedBy, in.Target.Revision = "web", true, v1alpha1.PausedByWeir, "wb"
				in.Sets[0].Available, in.Rollout.Status.Workload.UID = 0, in.Target.UID
			},
			want: []EffectKind{EffectUnpause},
		},
		"Restored": {
			reason: "a workload that comes with Weir's pause stays held while its pods start", problem: typo,
			change: func(in *Input) {
				in.Target.Label, in.Target.Paused, in.Target.PausedBy, in.Target.Revision = "web", true, v1alpha1.PausedByWeir, "wb"
				in.Sets[0].Available = 0
			},
			want: []EffectKind{EffectAddFinalizer},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			in := release(func(in *Input) {
				in.Rollout.Status, in.Rollout.Finalizers = v1alpha1.RolloutStatus{}, nil
				in.Target.Label, in.Target.Paused, in.Target.ActsPaused, in.Target.Revision = "", false, false, "s1"
				in.Sets, in.Problems = in.Sets[:1], []Problem{tc.problem}
				if tc.change != nil {
					tc.change(in)
				}
			})
			d := Decide(in)
			var got []EffectKind
			for _, e := range d.Effects {
				got = append(got, e.Kind)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" || d.Waiting.Reason != WaitProblem {
				t.Errorf("%s: waits for %s, effects (-want +got):\n%s", tc.reason, d.Waiting.Reason, diff)
			}
		})
	}
}

// TestLabelPrecedesFirstPause checks that Weir pauses only a workload that it can find without the Rollout.
func TestLabelPrecedesFirstPause(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Status = v1alpha1.RolloutStatus{}
		in.Sets, in.Backends, in.Route = in.Sets[:1], nil, nil
		in.Target.Revision, in.Target.Label, in.Target.Paused, in.Target.Hold = in.Sets[0].Revision, "", false, v1alpha1.HoldPaused
	})
	if got := Decide(in).Effects; len(got) != 2 || got[0].Kind != EffectLabel || got[1].Kind != EffectPause {
		t.Errorf("got effects %+v, want the label and then the pause", got)
	}
}

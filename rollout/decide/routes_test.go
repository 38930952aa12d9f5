package decide

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestRoutes makes three typical decisions.
func TestRoutes(t *testing.T) {
	approved := []v1alpha1.ApprovalGate{{Name: "sre", MinApprovals: 1}}
	cases := map[string]struct {
		change func(*Input)
		want   []EffectKind
	}{
		"failing-metric": {
			change: func(in *Input) {
				in.Fresh = false
				in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", Value: v1alpha1.VerdictFail, Message: "8 of 100 requests failed"}
			},
			want: []EffectKind{EffectSetWeight, EffectFenceCanary},
		},
		"new-template": {
			change: func(in *Input) {
				in.Rollout.Finalizers = nil
				in.Rollout.Status.Release = v1alpha1.ReleaseStatus{Number: 3, Stage: v1alpha1.StageIdle}
				in.Rollout.Status.Canary = v1alpha1.RevisionStatus{}
				in.Target.Generation, in.Target.ObservedGeneration = 6, 6
				in.Sets = in.Sets[:1]
				in.Route = &Route{Accepted: true, Processed: true}
				in.Backends = []Backend{{Name: "web", Exists: true}, {Name: "web-canary", Canary: true}}
			},
			want: []EffectKind{EffectAddFinalizer, EffectEnsureBackend, EffectPin},
		},
		"approval": {
			change: func(in *Input) {
				in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Approvals: approved}
				in.Approvals = []v1alpha1.Approval{{
					ObjectMeta: metav1.ObjectMeta{Name: "a1", UID: "a1", CreationTimestamp: metav1.NewTime(now.Add(-time.Second))},
					Spec: v1alpha1.ApprovalSpec{
						TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: "web", UID: "u1"}, Release: 3, Revision: "wc",
						Action: v1alpha1.ActionApprove, Gate: "sre", Approver: &v1alpha1.Approver{Username: "alice"},
					},
				}}
			},
			want: []EffectKind{EffectScaleCanary},
		},
	}
	inputs := map[string]Input{} // Built up front, because building an input also calls Decide.
	for name, c := range cases {
		inputs[name] = release(c.change)
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			d := Decide(inputs[name])
			if diff := cmp.Diff(c.want, summarize(d).Effects); diff != "" {
				t.Errorf("effects: -want, +got:\n%s", diff)
			}
		})
	}
}

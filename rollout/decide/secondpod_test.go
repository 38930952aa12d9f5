package decide

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestPromotionWaitsAfterRestart checks that a new process does not promote before it has a verdict on
// the second pod.
func TestPromotionWaitsAfterRestart(t *testing.T) {
	for asked, want := range map[bool]v1alpha1.Stage{false: v1alpha1.StagePromoting, true: v1alpha1.StageProgressing} {
		in := release(func(in *Input) {
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
			in.Approvals = promotionOf(in)
			if asked {
				in.Rollout.Status.Release.SecondPodAt = micro(now)
			}
		})
		if got := settled(in).Release.Stage; got != want {
			t.Errorf("second pod asked for: %t; stage %s, want %s", asked, got, want)
		}
	}
}

func TestOutageKeepsSecondPod(t *testing.T) {
	d := Decide(release(func(in *Input) {
		r, before := &in.Rollout.Status.Release, micro(now.Add(-time.Hour))
		r.VerifiedAt, r.StableDownSince, r.SecondPodAt = before, before, before
		in.Rollout.Spec.Analysis, in.Sets[0].Available = &v1alpha1.Analysis{}, 0
	}))
	if d.Waiting.Reason != WaitAnalysis || d.Status.Release.StepIndex != 0 {
		t.Errorf("step %d waits for %+v, want the first step to wait for a verdict", d.Status.Release.StepIndex, d.Waiting)
	}
}

func promotionOf(in *Input) []v1alpha1.Approval {
	return []v1alpha1.Approval{{
		ObjectMeta: metav1.ObjectMeta{Name: "promote", CreationTimestamp: metav1.NewTime(now)},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: in.Rollout.Name, UID: in.Rollout.UID},
			Action:    v1alpha1.ActionPromote, Release: 3, Revision: "wc", Approver: &v1alpha1.Approver{Username: "alice"},
		},
	}}
}

// onlyUpdatedPodFails returns a StatefulSet's first step, whose pod has turned out slightly worse after a pass.
func onlyUpdatedPodFails() Input {
	return release(func(in *Input) {
		spec, st := &in.Rollout.Spec, &in.Rollout.Status
		spec.WorkloadRef.Kind, spec.Analysis, spec.Steps = v1alpha1.KindStatefulSet, &v1alpha1.Analysis{}, []v1alpha1.Step{{Weight: percent(50)}}
		in.Provider, st.Traffic.Provider, in.Route, in.Backends = v1alpha1.ProviderKubernetes, v1alpha1.ProviderKubernetes, nil, nil
		in.Target.Replicas, in.Target.MaxUnavailable, st.Record.Replicas, st.Record.DesiredWeight = 2, 1, 2, 5000
		in.StatefulSet = StatefulSet{Partition: v1alpha1.HeldPartition, CurrentRevision: "s1", Token: 8, Pods: []Pod{
			{Name: "web-0", UID: "p0", Revision: "s1", Ready: true, Available: true},
			{Name: "web-1", UID: "p1", Revision: "wc", Ready: true, Available: true},
		}}
		st.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed}}
		in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: st.Release.VerifiedAt.Time, Value: v1alpha1.VerdictFail, Step: v1alpha1.VerdictFail, Lone: true}
	})
}

func TestOnlyUpdatedPodIsHeld(t *testing.T) {
	for _, analysis := range []v1alpha1.Analysis{{}, {Timeout: "30s", OnTimeout: v1alpha1.OnTimeoutAdvance}} {
		in := onlyUpdatedPodFails()
		in.Rollout.Spec.Analysis = &analysis
		d := Decide(in)
		if st := d.Status; st.Conditions[0].Reason != v1alpha1.ReasonHeld || !strings.Contains(st.WaitingFor, "only updated pod") || len(d.Effects) > 0 {
			t.Errorf("%+v: got %+v and effects %+v, want Held", analysis, st.Conditions[0], d.Effects)
		}
		in.Rollout.Status, in.Verdict = *d.Status, nil
		if r := settled(in).Release; r.StepIndex != 0 || r.SecondPodAt != nil {
			t.Errorf("%+v: the release goes on without a verdict: %+v", analysis, r)
		}
	}
	for want, change := range map[v1alpha1.Stage]func(*Input){
		v1alpha1.StagePromoting:   func(in *Input) { in.Approvals = promotionOf(in) },
		v1alpha1.StageRollingBack: func(in *Input) { in.Verdict.Lone = false },
	} {
		in := onlyUpdatedPodFails()
		change(&in)
		if got := settled(in).Release.Stage; got != want {
			t.Errorf("stage %s, want %s", got, want)
		}
	}
}

func TestSecondPodStaysHeldAfterRestart(t *testing.T) {
	in := release(func(in *Input) {
		st, before := &in.Rollout.Status, micro(now.Add(-time.Hour))
		st.Release.VerifiedAt, st.Release.SecondPodAt, in.Rollout.Spec.Analysis = before, before, &v1alpha1.Analysis{}
		st.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonHeld}}
		st.Wait.Reason, st.WaitingFor, in.Term = v1alpha1.WaitObstacle, "exceeded quota: pods", "restarted"
	})
	if got := Decide(in).Waiting; got.Reason != WaitObstacle {
		t.Errorf("a process without a verdict waits for %+v, want the recorded obstacle", got)
	}
}

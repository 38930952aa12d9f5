package decide

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestAcceptedWeightIsNotBlamed replays a control plane that is down during a promotion, and rejects all
// routes while it starts.
func TestAcceptedWeightIsNotBlamed(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Status.Record.DesiredWeight = v1alpha1.FullWeight
		in.Route.Weight, in.Route.LowestWeight, in.Route.Accepted = v1alpha1.FullWeight, v1alpha1.FullWeight, false
		in.Sets[1].Size, in.Sets[1].Pods, in.Sets[1].Available = in.Target.Replicas, in.Target.Replicas, in.Target.Replicas
	})
	status := &in.Rollout.Status
	in.Approvals = []v1alpha1.Approval{{Spec: v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: in.Rollout.Name, UID: in.Rollout.UID}, Release: status.Release.Number, Revision: status.Canary.Revision,
		Action: v1alpha1.ActionPromote, Approver: &v1alpha1.Approver{Username: "alice"},
	}}}
	in.Approvals[0].Name = "promote"
	expectReconcile(t, &in, "while it is down", WaitExposure)
	in.Route.Rejected = true
	expectReconcile(t, &in, "while it starts", WaitRejected)
	in.Route.Rejected, in.Route.Accepted = false, true
	if decideAndRecord(&in); status.Release.Stage != v1alpha1.StageAdopting {
		t.Errorf("the release stays in %s: %+v", status.Release.Stage, status.Wait)
	}
}

func TestRollbackWithoutControlPlane(t *testing.T) {
	in := release(rollingBack(0, func(in *Input) {
		in.Route.Accepted, in.Route.Processed = false, false
	}))
	in.Now = expectReconcile(t, &in, "at first", WaitExposure).WakeAt
	if d := expectReconcile(t, &in, "after some seconds", WaitExposure, EffectEnsureBackend); d.Effects[0].Revision != "s1" {
		t.Errorf("the Service does not turn to stable: %+v", d.Effects)
	}
	in.Backends[1].Revision = "s1"
	expectReconcile(t, &in, "afterward", WaitExposure)
	if w := in.Rollout.Status.Wait; !strings.Contains(w.Detail, "may still get traffic, so Weir has pointed") || w.Remedy == "" {
		t.Errorf("the status says %+v", w)
	}
}

// TestDelayAfterUpgrade checks that changes without a record count as new.
func TestDelayAfterUpgrade(t *testing.T) {
	in := release(rollingBack(0, func(in *Input) {
		in.Route.Processed, in.Target.PausedBy, in.LoadBalancer = true, v1alpha1.PausedByRollback, "a cloud"
	}))
	decideAndRecord(&in)
	in.LoadBalancer = "" // The release keeps it.
	if d := expectReconcile(t, &in, "at first", WaitPropagation); !d.Waiting.Until.Equal(now.Add(time.Minute)) {
		t.Errorf("the wait ends at %s", d.Waiting.Until)
	}
	in.Now = now.Add(40 * time.Second)
	expectReconcile(t, &in, "after the drain", WaitPropagation)
	in.Rollout.Spec.PropagationDelay = "0s"
	expectReconcile(t, &in, "once it is turned off", WaitRemoval, EffectDeleteCanary)
}

// TestEmptyBackendRejected checks that the canary joins the routes later if they need it to have endpoints.
func TestEmptyBackendRejected(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.PropagationDelay, in.Rollout.Status.Release.VerifiedAt = "20s", nil
		in.Route, in.Backends[1].Seen = &Route{Accepted: true, Processed: true}, in.Backends[1].Revision
	})
	sets := in.Sets
	in.Sets = sets[:1]
	expectReconcile(t, &in, "at first", WaitExposure, EffectSetWeight)
	in.Route = &Route{Split: true, Rejected: true, Processed: true, Stamp: in.Rollout.Status.Record.Seq}
	expectReconcile(t, &in, "when it is rejected", WaitPods, EffectRestoreRoute, EffectCreateCanary)
	in.Route, in.Sets = &Route{Accepted: true, Processed: true}, sets
	if d := expectReconcile(t, &in, "with pods", WaitExposure, EffectSetWeight); !d.Effects[0].AddsBackends() {
		t.Errorf("the canary gets traffic at once: %+v", d.Effects)
	}
}

// atFullWeight returns a release whose only step is complete, except for a propagation delay.
func atFullWeight(replicas int32, change func(*Input)) Input {
	return release(func(in *Input) {
		in.Rollout.Spec.PropagationDelay, in.Rollout.Spec.Steps = "20s", []v1alpha1.Step{{Weight: percent(100), Gates: &v1alpha1.Gates{Hold: "0s"}}}
		in.Rollout.Status.Record.DesiredWeight, in.Rollout.Status.Release.VerifiedAt = v1alpha1.FullWeight, nil
		in.Route.Weight, in.Route.LowestWeight, in.Route.Processed = v1alpha1.FullWeight, v1alpha1.FullWeight, true
		in.Backends[1].Seen = in.Backends[1].Revision
		scaleAll(in, replicas)
		change(in)
	})
}

func scaleAll(in *Input, n int32) {
	in.Target.Replicas = n
	for i := range in.Sets {
		in.Sets[i].Size, in.Sets[i].Pods, in.Sets[i].Available = n, n, n
	}
}

func TestScalingDuringDelay(t *testing.T) {
	for replicas, want := range map[int32]WaitReason{29: WaitExposure, 31: WaitExposure, 40: WaitPropagation} {
		in := atFullWeight(30, func(in *Input) { in.Route.Weight, in.Route.LowestWeight = 0, 0 })
		in.Now = expectReconcile(t, &in, "at first", WaitPropagation).Waiting.Until
		scaleAll(&in, replicas)
		if d := decideAndRecord(&in); d.Waiting.Reason != want {
			t.Errorf("at %d replicas it waits for %+v, want %s", replicas, d.Waiting, want)
		}
	}
}

func TestPauseDuringDelayWithoutTraffic(t *testing.T) {
	in := atFullWeight(4, func(in *Input) {
		in.Provider, in.Rollout.Status.Traffic.Provider = v1alpha1.ProviderKubernetes, v1alpha1.ProviderKubernetes
		in.Route, in.Backends = nil, nil
	})
	in.Now = expectReconcile(t, &in, "at first", WaitPropagation).Waiting.Until
	in.Rollout.Spec.Paused = true
	expectReconcile(t, &in, "in the pause", WaitPaused)
	in.Rollout.Spec.Paused = false
	expectReconcile(t, &in, "after it", WaitHandOver, EffectBeginHandOver)
}

func TestCanaryServiceLostInPromotion(t *testing.T) {
	in := atFullWeight(4, func(*Input) {})
	expectReconcile(t, &in, "at first", WaitPin, EffectPin)
	in.Backends[0].Revision, in.Backends[0].Seen = both, both
	in.Backends[1] = Backend{Name: in.Backends[1].Name, Canary: true}
	if d := expectReconcile(t, &in, "without the Service", WaitPropagation, EffectSetWeight, EffectEnsureBackend); d.Effects[0].Weight != 0 {
		t.Errorf("the Service keeps its weight: %+v", d.Effects)
	}
}

func TestFailureReportedInPromotion(t *testing.T) {
	in := atFullWeight(4, func(*Input) {})
	expectReconcile(t, &in, "at first", WaitPin, EffectPin)
	in.Rollout.Spec.Analysis = &v1alpha1.Analysis{Enforcement: v1alpha1.EnforcementReport}
	in.Verdict = &gate.Verdict{}
	in.Verdict.Release, in.Verdict.Revision, in.Verdict.Value = 3, "wc", v1alpha1.VerdictFail
	if decideAndRecord(&in); in.Rollout.Status.Release.ReportedFailure == "" {
		t.Error("the failure is not reported")
	}
}

package decide

import (
	"errors"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// bypassed returns a workload in the middle of a rolling update that Weir does not hold.
func bypassed() Input {
	return release(func(in *Input) {
		st := &in.Rollout.Status
		st.Release, st.Canary = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageIdle}, v1alpha1.RevisionStatus{}
		in.Route, in.Backends, in.Target.Paused, in.Sets[1].Owner = nil, nil, false, OwnerTarget
	})
}

func TestOnlyProgressPostponesHeld(t *testing.T) {
	for name, c := range map[string]struct {
		change func(in *Input, round int32)
		want   string
		writes int
	}{
		"PodByPod":        {func(in *Input, i int32) { in.Sets[1].Available = 2 + i }, v1alpha1.ReasonReleasing, 0},
		"MinReadySeconds": {func(in *Input, _ int32) { in.Target.MinReady = 2 * time.Hour }, v1alpha1.ReasonReleasing, 0},
		"Standstill":      {func(*Input, int32) {}, v1alpha1.ReasonHeld, 1},
		"FlappingPod":     {func(in *Input, i int32) { in.Sets[1].Available = 2 - i%2 }, v1alpha1.ReasonHeld, 1},
		"Autoscaler":      {func(in *Input, i int32) { in.Target.Replicas = 10 - i }, v1alpha1.ReasonHeld, 1},
	} {
		in, writes := bypassed(), 0
		reconcileAt(&in, 0, nil)
		for i := int32(1); i <= 6; i++ {
			if c.change(&in, i); reconcileAt(&in, time.Duration(i)*10*time.Minute, nil).Status != nil {
				writes++
			}
		}
		if expectState(t, &in, name, c.want, ""); writes != c.writes {
			t.Errorf("%s: %d status updates, want %d", name, writes, c.writes)
		}
		in.Memory = Memory{}
		if d := reconcileAt(&in, 61*time.Minute, nil); d.Status != nil {
			t.Errorf("%s: a restart changes the status to %+v", name, d.Status.Conditions[0])
		}
	}
}

func TestGracePeriodPostponesHeld(t *testing.T) {
	in := release(rollingBack(0, func(in *Input) {
		in.Rollout.Spec.WorkloadRef.Kind, in.Route, in.Backends, in.Target.Replicas = "StatefulSet", nil, nil, 2
		in.Provider, in.Rollout.Status.Traffic.Provider = v1alpha1.ProviderKubernetes, v1alpha1.ProviderKubernetes
		in.Target.PausedBy, in.Sets = v1alpha1.PausedByRollback, []Set{{Revision: "s1", Hash: "s1"}, {Revision: "wc", Hash: "wc"}}
		in.StatefulSet = StatefulSet{Partition: v1alpha1.HeldPartition, CurrentRevision: "s1", Token: 9, Pods: []Pod{
			{Name: "web-0", UID: "0", Revision: "s1", Ready: true, Available: true},
			{Name: "web-1", UID: "1", Revision: "wc", Terminating: true, Deleted: now.Add(time.Hour)},
		}}
	}))
	reconcileAt(&in, 0, nil)
	reconcileAt(&in, time.Hour, nil)
	expectState(t, &in, "within the grace period", v1alpha1.ReasonRollingBack, "")
	if pods := in.Rollout.Status.Wait.Pods; len(pods) != 1 || pods[0].Name != "web-1" {
		t.Errorf("the wait names the pods %v", pods)
	}
	in.StatefulSet.Pods[1] = Pod{Name: "web-1"}
	reconcileAt(&in, 61*time.Minute, nil)
	expectState(t, &in, "when the pod is gone", v1alpha1.ReasonRollingBack, "")
	in.Target.Generation++
	reconcileAt(&in, 70*time.Minute, nil)
	in.Target.ObservedGeneration++
	reconcileAt(&in, 76*time.Minute, nil)
	expectState(t, &in, "if it does not return, whoever writes the workload", v1alpha1.ReasonHeld, "pod web-1")
}

func TestRestartKeepsHeld(t *testing.T) {
	in, denial := beforeExposure(func(in *Input) { in.Sets = in.Sets[:1] }), errors.New("denied")
	reconcileAt(&in, 0, denial)
	reconcileAt(&in, failingFor, denial)
	in.Memory, in.Term = Memory{}, "t2"
	for i := range time.Duration(5) {
		reconcileAt(&in, time.Minute+i*time.Second, denial)
		expectState(t, &in, "with a refused write", v1alpha1.ReasonHeld, "denied")
	}
	in.Memory = Memory{}
	reconcileAt(&in, 2*time.Minute, nil)
	reconcileAt(&in, 2*time.Minute, nil)
	expectState(t, &in, "after a success", v1alpha1.ReasonReleasing, "")

	in = analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictNoData})
	reconcileAt(&in, 0, nil)
	reconcileAt(&in, 3*time.Minute, nil)
	verdict := in.Verdict
	in.Memory, in.Term, in.Verdict = Memory{}, "t2", nil
	reconcileAt(&in, 4*time.Minute, nil)
	expectState(t, &in, "before the first verdict", v1alpha1.ReasonHeld, "metrics, missing")
	in.Verdict, verdict.MissingSince = verdict, now.Add(4*time.Minute) // The new process has missed the start of the gap.
	reconcileAt(&in, 4*time.Minute, nil)
	expectState(t, &in, "after the first verdict", v1alpha1.ReasonHeld, "metrics, missing")
	verdict.Step, verdict.Value = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive
	reconcileAt(&in, 5*time.Minute, nil)
	expectState(t, &in, "with metrics", v1alpha1.ReasonWaitingForEvidence, "")
}

func TestShortGapsDoNotAddUp(t *testing.T) {
	in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{})
	for i := range time.Duration(4) {
		start := i * 3 * time.Minute
		in.Verdict.Step, in.Verdict.MissingSince = v1alpha1.VerdictNoData, now.Add(start)
		reconcileAt(&in, start, nil)
		reconcileAt(&in, start+170*time.Second, nil)
		expectState(t, &in, "in a gap", v1alpha1.ReasonWaitingForEvidence, "metrics, missing")

		in.Verdict.Step, in.Verdict.MissingSince = v1alpha1.VerdictInconclusive, time.Time{}
		reconcileAt(&in, start+175*time.Second, nil)
	}
}

func TestConflictsAreNoFault(t *testing.T) {
	in := beforeExposure(func(in *Input) { in.Sets = in.Sets[:1] })
	effect := reconcileAt(&in, 0, nil).Effects[0]
	for range 60 {
		in.Memory, in.Now = in.Memory.WithConflict(effect), in.Now.Add(time.Second)
		decideAndRecord(&in)
		expectState(t, &in, "after conflicts", v1alpha1.ReasonReleasing, "")
	}
	for _, want := range []string{v1alpha1.ReasonReleasing, v1alpha1.ReasonHeld} {
		in.Memory, in.Now = in.Memory.WithRace(effect, errors.New("it exists"), in.Now), in.Now.Add(shortWait/2)
		decideAndRecord(&in)
		expectState(t, &in, "with an object in the way", want, "")
	}
}

func TestSkewedRestartKeepsHeld(t *testing.T) {
	in := bypassed()
	reconcileAt(&in, 2*time.Second, nil)
	in.Memory = Memory{}
	reconcileAt(&in, 0, nil)
	for _, when := range []string{"with a clock that is behind", "after another restart"} {
		reconcileAt(&in, 15*time.Minute, nil)
		expectState(t, &in, when, v1alpha1.ReasonHeld, "")
		in.Memory = Memory{}
	}
}

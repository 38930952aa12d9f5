package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestReplaceSteps(t *testing.T) {
	all := []v1alpha1.Step{{Replicas: new(intstr.FromString("100%"))}}
	for _, tc := range []struct {
		name     string
		provider v1alpha1.TrafficProvider
		replicas int32
		steps    []v1alpha1.Step
		want     []int32
	}{
		{"DefaultWithRoute", v1alpha1.ProviderGatewayAPI, 10, nil, []int32{1, 1, 3}},
		{"DefaultAddsPods", v1alpha1.ProviderKubernetes, 10, nil, []int32{1, 3}},
		{"DefaultLarge", v1alpha1.ProviderKubernetes, 1000, nil, []int32{10, 50, 250}},
		{"NothingAppended", v1alpha1.ProviderGatewayAPI, 8, []v1alpha1.Step{{Weight: new(intstr.FromInt32(25))}}, []int32{2}},
		{"KeepsStablePod", v1alpha1.ProviderKubernetes, 4, all, []int32{3}},
		{"OneReplica", v1alpha1.ProviderKubernetes, 1, all, []int32{0}},
	} {
		spec := v1alpha1.RolloutSpec{Steps: tc.steps, Capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}}
		var got []int32
		for _, e := range Exposures(&spec, tc.replicas, tc.provider) {
			got = append(got, e.Pods)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: the steps have %v pods, want %v", tc.name, got, tc.want)
		}
	}
}

// TestCapacityOfRelease checks that an edit of capacity.type does not change a running release.
func TestCapacityOfRelease(t *testing.T) {
	for _, tc := range []struct {
		spec, record v1alpha1.CapacityType
		want         int32
	}{{v1alpha1.CapacitySurge, v1alpha1.CapacityReplace, v1alpha1.FullWeight}, {v1alpha1.CapacityReplace, "", 5000}} {
		r := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Capacity: &v1alpha1.Capacity{Type: tc.spec}}}
		r.Status.Release = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, StepIndex: 2}
		r.Status.Record = v1alpha1.Record{Capacity: tc.record, DesiredWeight: 2500}
		if got := WeightAfter(r, 10, v1alpha1.ProviderGatewayAPI); got != tc.want {
			t.Errorf("%+v: the weight after 25%% is %d", tc, got)
		}
	}
}

func TestAdviceOnRoom(t *testing.T) {
	for capacity, want := range map[v1alpha1.CapacityType]string{
		v1alpha1.CapacitySurge: "set spec.capacity.type to Replace", v1alpha1.CapacityReplace: "began before spec.capacity.type was Replace",
	} {
		r := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Capacity: &v1alpha1.Capacity{Type: capacity}}}
		r.Status.Release.Stage = v1alpha1.StageProgressing
		var room report
		newDecider(&Input{Rollout: r}).describe().describeRoom(&room)
		if got := room.Message; !strings.Contains(got, want) {
			t.Errorf("with %s, the advice is %q, want %q", capacity, got, want)
		}
	}
}

func TestReplaceUnderQuota(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tc := range []struct {
		waited, retried time.Duration
		want            WaitReason
		retries         bool
	}{
		{20 * time.Second, time.Second, WaitPods, false}, {20 * time.Second, 2 * time.Second, WaitPods, true},
		{2 * time.Minute, 2 * time.Second, WaitObstacle, false}, {time.Hour, 15 * time.Second, WaitObstacle, true},
	} {
		r := &v1alpha1.Rollout{}
		st := &r.Status
		st.Stable.Revision, st.Canary.Revision, st.Workload.UID = "a", "b", "uid"
		st.Release.Stage, st.Traffic.Provider = v1alpha1.StagePromoting, v1alpha1.ProviderKubernetes
		st.Record = v1alpha1.Record{Capacity: v1alpha1.CapacityReplace, Replicas: 4}
		got := Decide(Input{
			Now: now, Fresh: true, Rollout: r, Provider: st.Traffic.Provider,
			Target: Target{UID: "uid", Revision: "b", Replicas: 4, Vetoed: true, GracePeriod: 30 * time.Second},
			Sets: []Set{{Revision: "a", Hash: "a", Owner: OwnerTarget, Size: 2, Pods: 2, Available: 2}, {
				Revision: "b", Hash: "b", Owner: OwnerTarget, Attached: true, Size: 2, Pods: 1, Available: 1,
				Refused: true, LacksRoom: true, Obstacle: "exceeded quota", Stalled: now.Add(-tc.waited), Retried: now.Add(-tc.retried),
			}},
		})
		retries := slices.ContainsFunc(got.Effects, func(e Effect) bool { return e.Kind == EffectRetryPods })
		if got.Waiting.Reason != tc.want || retries != tc.retries || got.WakeAt.IsZero() {
			t.Errorf("%+v: waits for %s until %s, retries: %t", tc, got.Waiting.Reason, got.WakeAt, retries)
		}
	}
}

// TestReplaceOnlyPod checks that a scale to one replica removes the canary's pod only if the lack of room lasts.
func TestReplaceOnlyPod(t *testing.T) {
	now := time.Unix(1e9, 0)
	for waited, want := range map[time.Duration]bool{20 * time.Second: false, 2 * time.Minute: true} {
		r := &v1alpha1.Rollout{}
		st := &r.Status
		st.Stable.Revision, st.Canary.Revision, st.Workload.UID = "a", "b", "uid"
		st.Release.Stage, st.Traffic.Provider = v1alpha1.StageProgressing, v1alpha1.ProviderKubernetes
		st.Record = v1alpha1.Record{Capacity: v1alpha1.CapacityReplace, Replicas: 4, Asleep: true, Lowered: true}
		got := Decide(Input{
			Now: now, Fresh: true, Rollout: r, Provider: st.Traffic.Provider,
			Target: Target{UID: "uid", Revision: "b", Replicas: 1, Paused: true, GracePeriod: 30 * time.Second},
			Sets: []Set{
				{Revision: "a", Hash: "a", Owner: OwnerTarget, Size: 1, Refused: true, LacksRoom: true, FullSince: now.Add(-waited)},
				{Revision: "b", Hash: "b", Owner: OwnerWeir, Size: 1, Pods: 1, Available: 1},
			},
		})
		if slices.ContainsFunc(got.Effects, func(e Effect) bool { return e.Kind == EffectScaleCanary && e.Size == 0 }) != want {
			t.Errorf("after %s, the effects are %+v", waited, got.Effects)
		}
	}
}

// TestReplaceOptOut checks a workload that a user has resumed without Weir while the canary was attached.
func TestReplaceOptOut(t *testing.T) {
	for template, bypassed := range map[string]bool{"b": true, "a": false} {
		r := &v1alpha1.Rollout{}
		st := &r.Status
		st.Stable.Revision, st.Canary.Revision, st.Workload.UID = "a", "b", "uid"
		st.Release.Stage, st.Traffic.Provider, st.Record.Capacity = v1alpha1.StageProgressing, v1alpha1.ProviderKubernetes, v1alpha1.CapacityReplace
		got := Decide(Input{
			Fresh: true, Rollout: r, Provider: st.Traffic.Provider,
			Target: Target{UID: "uid", Revision: template, Replicas: 4, Label: v1alpha1.RolloutOff},
			Sets: []Set{
				{Revision: "a", Hash: "a", Owner: OwnerTarget, Size: 3, Available: 3},
				{Revision: "b", Hash: "b", Owner: OwnerTarget, Attached: true, Size: 1, Available: 1},
			},
		}).Status
		if got.Record.Bypassed != bypassed || (got.Release.Stage == v1alpha1.StageAdopting) != bypassed {
			t.Errorf("template %s: the stage is %s, bypassed: %t", template, got.Release.Stage, got.Record.Bypassed)
		}
	}
}

// TestReplaceRoomAfterRollback checks that a full quota is no trouble while the canary's pods terminate.
func TestReplaceRoomAfterRollback(t *testing.T) {
	for ago, want := range map[time.Duration]string{20 * time.Second: "", 2 * time.Minute: "exceeded quota"} {
		r := &v1alpha1.Rollout{}
		st := &r.Status
		st.Stable.Revision, st.Canary.Revision, st.Release.FailedRevision, st.Workload.UID = "a", "b", "b", "uid"
		st.Release.Stage, st.Record.Capacity = v1alpha1.StageAborted, v1alpha1.CapacityReplace
		st.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultRolledBack, EndTime: gate.Second(now.Add(-ago))}}
		got := settled(Input{
			Now: now, Fresh: true, Rollout: r, Provider: v1alpha1.ProviderKubernetes,
			Target: Target{UID: "uid", Revision: "b", Replicas: 4, Paused: true, GracePeriod: 30 * time.Second},
			Sets:   []Set{{Revision: "a", Hash: "a", Owner: OwnerTarget, Size: 4, Pods: 3, Available: 3, LacksRoom: true, Stuck: "exceeded quota"}},
		})
		if got.Stable.Trouble != want {
			t.Errorf("%s after the rollback, the trouble is %q, want %q", ago, got.Stable.Trouble, want)
		}
	}
}

// TestIdleAfterNoFailure checks that an early verdict does not pass a canary that is idle when its hold ends.
func TestIdleAfterNoFailure(t *testing.T) {
	in := analyzed(6*time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictInconclusive, Reason: evidence.ReasonNoWork})
	in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Hold: "5m", Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}}
	in.Rollout.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed}}
	if got := Decide(in).Waiting.Reason; got != WaitAnalysis {
		t.Errorf("waits for %s, want %s", got, WaitAnalysis)
	}
}

// TestReplaceKeepsOnlyPods checks that a rolling update deletes an earlier canary only if other pods serve.
func TestReplaceKeepsOnlyPods(t *testing.T) {
	for available := range int32(2) {
		r := &v1alpha1.Rollout{}
		st := &r.Status
		st.Stable.Revision, st.Canary.Revision, st.Workload.UID = "a", "c", "uid"
		st.Release.Stage, st.Traffic.Provider, st.Record.Capacity = v1alpha1.StagePromoting, v1alpha1.ProviderKubernetes, v1alpha1.CapacityReplace
		got := Decide(Input{
			Now: now, Fresh: true, Rollout: r, Provider: st.Traffic.Provider,
			Target: Target{UID: "uid", Revision: "c", Replicas: 2, Vetoed: true},
			Sets: []Set{
				{Revision: "a", Hash: "a", Owner: OwnerTarget},
				{Revision: "b", Hash: "b", Owner: OwnerWeir, Size: 1, Available: 1},
				{Revision: "c", Hash: "c", Owner: OwnerTarget, Attached: true, Size: 2, Available: available},
			},
		})
		if slices.ContainsFunc(got.Effects, func(e Effect) bool { return e.Kind == EffectDeleteCanary }) != (available > 0) {
			t.Errorf("with %d new pods, the effects are %+v", available, got.Effects)
		}
	}
}

package decide

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func leadBefore(weight int32) []v1alpha1.ClassApproval {
	return []v1alpha1.ClassApproval{{ApprovalGate: v1alpha1.ApprovalGate{Name: "lead"}, BeforeWeight: weight}}
}

// heldStatefulSet returns the input of a StatefulSet with four stable pods and a new template.
func heldStatefulSet() Input {
	in := release(nil)
	in.Provider, in.Route, in.Backends = v1alpha1.ProviderKubernetes, nil, nil
	in.Target.Replicas, in.Target.MaxUnavailable = 4, 1
	in.Rollout.Spec.WorkloadRef.Kind = v1alpha1.KindStatefulSet
	st := &in.Rollout.Status
	st.Release, st.Canary = v1alpha1.ReleaseStatus{Number: 3}, v1alpha1.RevisionStatus{}
	in.StatefulSet = StatefulSet{Partition: v1alpha1.HeldPartition, CurrentRevision: "s1", Token: 9}
	for i := range 4 {
		name := fmt.Sprint("web-", i)
		in.StatefulSet.Pods = append(in.StatefulSet.Pods, Pod{Name: name, UID: types.UID(name), Revision: "s1", Ready: true, Available: true})
	}
	return in
}

func TestStatefulSetWaitsForItsTurn(t *testing.T) {
	frozen := Fleet{Freezes: gate.Freezes{NoStart: &gate.Freeze{WaitingFor: "Freeze sale to end"}}}
	for name, tc := range map[string]struct {
		fleet     Fleet
		readyWhen v1alpha1.ReadyWhen
		// want has the reason, the statuses of the conditions, and whether a pod is updated.
		want string
	}{
		"Frozen":         {frozen, "", "Frozen True False False Unknown false"},
		"FrozenPromoted": {frozen, v1alpha1.ReadyWhenPromoted, "Frozen Unknown True False Unknown false"},
		"Queued":         {Fleet{Limit: 1, HasRevertSlot: true}, "", "Queued True False False Unknown false"},
		"HasSlot":        {Fleet{Limit: 1, HasSlot: true}, "", "Releasing True False False Unknown true"},
		"FirstPodNeeds":  {Fleet{Approvals: leadBefore(25)}, "", "WaitingForApproval True False False Unknown false"},
		"FirstPodIsLess": {Fleet{Approvals: leadBefore(26)}, "", "Releasing True False False Unknown true"},
	} {
		in := heldStatefulSet()
		in.Fleet, in.DefaultReadyWhen, in.Target.ReadyWhenPromoted = tc.fleet, tc.readyWhen, tc.readyWhen != ""
		d := Decide(in)
		if len(d.Effects) == 1 && d.Effects[0].TokenOnly { // A step without its approval first fences the partition.
			in.Rollout.Status, in.StatefulSet.Token = *d.Status, d.Status.Record.Seq
			d = Decide(in)
		}
		c, updates := d.Status.Conditions, slices.ContainsFunc(d.Effects, func(e Effect) bool { return e.Raise })
		if got := fmt.Sprintf("%s %s %s %s %s %t", c[0].Reason, c[0].Status, c[1].Status, c[2].Status, c[3].Status, updates); got != tc.want {
			t.Errorf("%s: got %q (%s), want %q", name, got, c[0].Message, tc.want)
		}
	}
}

func TestFirstStepNeeding(t *testing.T) {
	steps := []v1alpha1.Step{{Replicas: percent(1)}, {Weight: percent(10)}, {Weight: percent(50)}}
	matches := []v1alpha1.Step{{Extras: v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: 100}}}, {Extras: v1alpha1.Extras{Matches: []v1alpha1.Match{{}}}}}
	shared := &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
	for name, tc := range map[string]struct {
		spec     v1alpha1.RolloutSpec
		provider v1alpha1.TrafficProvider
		want     int
	}{
		"Route":    {v1alpha1.RolloutSpec{Steps: steps}, v1alpha1.ProviderGatewayAPI, 2},
		"Shared":   {v1alpha1.RolloutSpec{Steps: steps, Traffic: shared}, v1alpha1.ProviderGatewayAPI, 0},
		"Switched": {v1alpha1.RolloutSpec{Steps: steps}, v1alpha1.ProviderService, 1},
		"Pods":     {v1alpha1.RolloutSpec{}, v1alpha1.ProviderKubernetes, 0},
		"Matches":  {v1alpha1.RolloutSpec{Steps: matches}, v1alpha1.ProviderGatewayAPI, 1},
		"Replace":  {v1alpha1.RolloutSpec{Capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}}, v1alpha1.ProviderGatewayAPI, 3},
	} {
		if got := FirstStepNeeding(&tc.spec, 1, tc.provider, &leadBefore(50)[0]); got != tc.want {
			t.Errorf("%s: got step %d, want %d", name, got, tc.want)
		}
	}
}

func TestPassedClassGateOutlastsItsApproval(t *testing.T) {
	for class, want := range map[string]int32{"standard": 2000, "critical": 0} {
		in := release(func(in *Input) {
			in.Rollout.Status.Class.Name, in.Rollout.Status.Release.ClassApprovals = "standard", []string{"lead"}
			in.Fleet = Fleet{Class: v1alpha1.ClassStatus{Name: class}, Approvals: leadBefore(10)}
		})
		if got := AllowedWeight(settled(in)); got != want {
			t.Errorf("in class %s the weight is %d, want %d", class, got, want)
		}
	}
}

func TestTimedOutClassGateSuggestsRetry(t *testing.T) {
	in := release(func(in *Input) { in.Fleet.Approvals, in.Now = leadBefore(50), now.Add(time.Hour) })
	in.Fleet.Approvals[0].Timeout = "1h"
	in.Rollout.Status, in.Now = *settled(in), now.Add(3*time.Hour)
	if w := Decide(in).Waiting; w.Reason != WaitTimedOut || !strings.Contains(w.Message, "retry") || strings.Contains(w.Message, "promote") {
		t.Errorf("waits for %+v, want a retry", w)
	}
}

func TestClassConditionsComeAndGo(t *testing.T) {
	in := release(nil)
	for _, list := range [][]metav1.Condition{{{Type: "DefaultAnalysisIgnored", Status: metav1.ConditionTrue}}, nil} {
		in.Fleet.Conditions = list
		in.Rollout.Status = *settled(in)
		if got := in.Rollout.Status.Conditions; len(got) != 4+len(list) || Decide(in).Status != nil {
			t.Errorf("for %v the conditions are %v, or are written again", list, got)
		}
	}
}

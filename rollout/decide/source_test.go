package decide

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestStatefulSetWaitsForSource(t *testing.T) {
	isDown := func(in *Input) {
		for i := range in.StatefulSet.Pods {
			in.StatefulSet.Pods[i].Ready, in.StatefulSet.Pods[i].Available = false, false
		}
	}
	for name, tc := range map[string]struct {
		edit  func(*Input)
		waits bool
	}{
		"NewVersion":  {func(*Input) {}, true},
		"BeforeSlot":  {func(in *Input) { in.Fleet.Limit = 1 }, true},
		"Answers":     {func(in *Input) { in.DownSource = SourceOutage{} }, false},
		"OnlyReports": {func(in *Input) { in.Rollout.Spec.Analysis.Enforcement = v1alpha1.EnforcementReport }, false},
		"Restart":     {func(in *Input) { in.Rollout.Status.Record.StableCore = in.Target.Core }, false},
		"ServiceDown": {isDown, false},
	} {
		t.Run(name, func(t *testing.T) {
			in := heldStatefulSet()
			in.Target.Core, in.Rollout.Status.Record.StableCore = "new", "old"
			in.Rollout.Spec.Analysis, in.DownSource = &v1alpha1.Analysis{}, SourceOutage{Name: "prometheus", Since: now}
			tc.edit(&in)

			d := Decide(in)
			hasBegun := d.Status.Release.Number > in.Rollout.Status.Release.Number
			if hasBegun == tc.waits || (d.Waiting.Reason == WaitMissingData) != tc.waits {
				t.Errorf("the release has begun: %t, and waits for %s", hasBegun, d.Waiting.Message)
			}
		})
	}
}

// TestSourceWaitIsHealthy checks that GitOps tools see the wait for a source as they see a Freeze.
func TestSourceWaitIsHealthy(t *testing.T) {
	for readyWhen, want := range map[v1alpha1.ReadyWhen]string{"": "True", v1alpha1.ReadyWhenPromoted: "Unknown"} {
		in := heldStatefulSet()
		in.DefaultReadyWhen, in.Target.ReadyWhenPromoted, in.Target.Core = readyWhen, readyWhen != "", "new"
		in.Rollout.Spec.Analysis, in.DownSource = &v1alpha1.Analysis{}, SourceOutage{Name: "prometheus", Since: now}

		d := Decide(in)
		ready := conditionOf(d.Status, v1alpha1.ConditionReady)
		if string(ready.Status) != want || ready.Reason != v1alpha1.ReasonWaitingForEvidence {
			t.Errorf("with readyWhen %q, Ready is %+v", readyWhen, ready)
		}

		in.Rollout.Status, in.Now = *d.Status, d.WakeAt
		ready = conditionOf(Decide(in).Status, v1alpha1.ConditionReady)
		if string(ready.Status) != want || ready.Reason != v1alpha1.ReasonHeld {
			t.Errorf("with readyWhen %q, Ready is %+v after %s", readyWhen, ready, d.WakeAt.Sub(now))
		}
	}
}

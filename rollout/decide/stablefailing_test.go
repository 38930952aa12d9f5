package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestStableFailing checks that a release is Degraded, with one warning, for as long as only stable fails.
func TestStableFailing(t *testing.T) {
	in := analyzed(10*time.Minute, v1alpha1.Analysis{}, gate.Verdict{Metrics: []v1alpha1.MetricStatus{{Name: "errors", CanaryValue: "0%", StableValue: "51%"}}})
	in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "lead"}}} // It keeps the release at its step.
	for _, tc := range []struct {
		name, metric      string
		value             v1alpha1.VerdictValue
		age               time.Duration
		warns, isDegraded bool
	}{
		{"no proof", "", v1alpha1.VerdictNoFailure, time.Minute, false, false},
		{"proof", "errors", v1alpha1.VerdictNoFailure, time.Minute, true, true},
		{"it lasts", "errors", v1alpha1.VerdictNoFailure, 9 * time.Minute, false, true},
		{"a new step", "", v1alpha1.VerdictNoFailure, time.Minute, false, true},
		{"missing data", "", v1alpha1.VerdictNoData, 9 * time.Minute, false, true},
		{"recovery", "", v1alpha1.VerdictNoFailure, 9 * time.Minute, false, false},
	} {
		v := in.Verdict
		v.StableFails, v.Value, v.Step, v.WindowEnd = tc.metric, tc.value, tc.value, v.StepStart.Add(tc.age)
		d, st := Decide(in), settled(in)
		warns := slices.ContainsFunc(d.Events, func(e Event) bool { return e.Type == EventWarning && strings.Contains(e.Message, "51%") })
		isDegraded := conditionOf(st, v1alpha1.ConditionDegraded).Reason == v1alpha1.ReasonStableFailing
		if warns != tc.warns || isDegraded != tc.isDegraded || st.Release.StepIndex != 0 || st.Release.Stage != v1alpha1.StageProgressing {
			t.Errorf("%s: warns %t, degraded %t, release %+v", tc.name, warns, isDegraded, st.Release)
		}
		in.Rollout.Status = *st
	}
}

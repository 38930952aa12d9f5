package decide

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestShareFits(t *testing.T) {
	gateway, mesh, pods := Measured{}, Measured{IncludesUnrouted: true}, Measured{IncludesUnrouted: true, ByPods: true}
	for name, tc := range map[string]struct {
		by           Measured
		weight, pods float64
		ofThousand   int64
		want         bool
	}{
		"Gateway":            {gateway, 0.5, 0.5, 480, true},
		"GatewayTooFew":      {gateway, 0.5, 0.5, 330, false},
		"MeshBypassed":       {mesh, 0.5, 0.5, 100, true},
		"MeshTooMany":        {mesh, 0.05, 0.5, 200, false},
		"MeshNone":           {mesh, 0.05, 0.5, 0, false},
		"NoneByChance":       {mesh, 0.001, 0.5, 0, true},
		"PodsBypassed":       {pods, 0.5, 0.5, 100, true},
		"PodsHealthChecks":   {pods, 0.05, 0.33, 330, true},
		"PodsOneScrapeAhead": {pods, 0.5, 0.5, 667, true},
		"PodsTooMany":        {pods, 0.05, 0.1, 250, false},
		"OnePodEach":         {pods, 0.05, 0.5, 800, false},
	} {
		tc.by.Canary, tc.by.Total = tc.ofThousand, 1000
		if got := tc.by.fits(tc.weight, tc.pods); got != tc.want {
			t.Errorf("%s: %d of 1000 requests fit a weight of %v: got %t, want %t", name, tc.ofThousand, tc.weight, got, tc.want)
		}
	}
}

// TestNotMeasured checks that the status says why the share is unknown, and that only a failed query holds the step.
func TestNotMeasured(t *testing.T) {
	verified := now.Add(-time.Minute)
	for _, failed := range []bool{false, true} {
		d := Decide(release(func(in *Input) {
			in.Rollout.Spec.Steps[0].Gates = nil
			in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
			in.Verdict = &gate.Verdict{Release: 3, Revision: "wc", StepStart: verified, Value: v1alpha1.VerdictPass, Step: v1alpha1.VerdictPass}
			in.Measured = &Measured{Start: verified, Problem: "the cause", Failed: failed}
		}))
		if (d.Waiting.Reason == WaitMissingData) != failed || (d.Status.Release.StepIndex == 0) != failed || d.Status.Exposure.NotMeasured != "the cause" {
			t.Errorf("failed %t: waits for %s at step %d, with %+v", failed, d.Waiting.Reason, d.Status.Release.StepIndex, d.Status.Exposure)
		}
	}
	if d := Decide(release(func(in *Input) { in.Measured = &Measured{Problem: "the cause"} })); d.Status != nil {
		t.Error("the cause alone has led to a status update")
	}
}

package gate

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestMeasuringAgain covers a Condition that has lost its measurements in a restart.
func TestMeasuringAgain(t *testing.T) {
	v := &Verdict{Value: v1alpha1.VerdictNoFailure, Step: v1alpha1.VerdictInconclusive, Reason: evidence.ReasonMeasuring}
	if HasRecovered(v) {
		t.Error("the service counts as recovered")
	}
	for _, reason := range []v1alpha1.GateReason{v1alpha1.GateFewRequests, v1alpha1.GateNoVerdict} {
		step := Step{
			Terms: TermsOf(nil, &v1alpha1.Analysis{}, Partial), Since: now, Now: now.Add(time.Hour), Verdict: v,
			Recorded: []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: reason}},
		}
		if g := Analysis(step.Evaluate().Gates); g.State != v1alpha1.GateWaiting || g.Reason != reason {
			t.Errorf("got %+v, want it to keep waiting with %s", g, reason)
		}
	}
}

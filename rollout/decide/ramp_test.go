package decide

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestLastDefaultStepSoaks checks that an analysis does not shorten the soak time at full weight,
// during which a rollback is instant.
func TestLastDefaultStepSoaks(t *testing.T) {
	for _, analysis := range []*v1alpha1.Analysis{nil, {}} {
		r := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{Analysis: analysis}}
		r.Status.Release.StepIndex, r.Status.Record.DesiredWeight = rampLength-1, v1alpha1.FullWeight
		if terms := Terms(r, 10, v1alpha1.ProviderGatewayAPI); terms.Hold != gate.ImpliedHold || (terms.Require != "") != (analysis != nil) {
			t.Errorf("with analysis %v the last step has the terms %+v", analysis, terms)
		}
	}
}

package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestAnalysisHint checks that missing metrics are not blamed on a lack of requests.
func TestAnalysisHint(t *testing.T) {
	r := &v1alpha1.Rollout{}
	for reason, want := range map[v1alpha1.GateReason]bool{"": true, v1alpha1.GateNoData: false} {
		gate := &v1alpha1.GateStatus{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: reason}
		if got := SubjectOf(r).gateHint(r, gate, time.Time{}); strings.Contains(got, "needs requests") != want {
			t.Errorf("with reason %q, the hint is %q", reason, got)
		}
	}
}

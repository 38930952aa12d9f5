package analysis

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestGood checks that a version as good as stable leaves its step only with a Pass verdict. Proving
// that the latencies match takes about a minute of requests.
func TestGood(t *testing.T) {
	t.Parallel()
	f := open(t, "good", rate, "", []v1alpha1.Step{framework.Weight(50), framework.Weight(100)}, health()...)
	f.Timeout = 8 * time.Minute // A busy machine adds latency noise, which delays the verdict.
	f.Sample(baselinePeriod)    // Durations need a longer history than errors.
	next := f.Follow()
	n := release(f, nil)
	r := next("the second step", func(r *v1alpha1.Rollout) bool { return r.Status.Release.StepIndex == 1 })
	if a := r.Status.Analysis; a.Verdict != v1alpha1.VerdictPass {
		framework.Unsafe(t, "the second step began with the verdict %s: %s", a.Verdict, a.Message)
	}
	if text := next("the promotion", framework.Promoted(n)).Status.History[0].Message; text != "" {
		t.Errorf("want a promotion of which there is nothing to say, and the history has: %s", text)
	}
}

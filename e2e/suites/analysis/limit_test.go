package analysis

import (
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// TestStableFails covers a stable version that fails 20% of its requests against a limit of 1%.
func TestStableFails(t *testing.T) {
	t.Parallel()
	f := open(t, "limit", rate/2, "0.2", holdAt(50), errorRate("1%"))
	part(t, f, "AsBad", testAsBad)
	part(t, f, "Worse", func(f *framework.Fixture) { rolledBack(f, "errors", map[string]string{"ERROR_RATE": "0.8"}) })
	part(t, f, "WorseAndReported", testReportOnly)
}

// testAsBad checks that a release waits if both versions exceed the limit, because the cause may be external.
func testAsBad(f *framework.Fixture) {
	n := release(f, map[string]string{"ERROR_RATE": "0.2"})
	r := f.Await("both to break the limit", func(r *v1alpha1.Rollout) bool { return r.Status.Analysis.Reason == evaluate.ReasonStableFailsToo })
	if !framework.ReleaseAtStep(n, 0)(r) {
		f.T.Errorf("want the release to hold at its first step: %s", framework.Describe(r))
	}
	expectWhy(f, "the stable version breaks the limit, too")
}

// testReportOnly checks that a report-only analysis reports a bad version but lets it proceed.
func testReportOnly(f *framework.Fixture) {
	f.Must(f.EditRollout(f.T.Context(), func(r *v1alpha1.Rollout) {
		r.Spec.Analysis.Enforcement = v1alpha1.EnforcementReport
		r.Spec.Steps = []v1alpha1.Step{framework.Hold(50, framework.UntilEnded), framework.Hold(100, "1s")}
	}))
	n := release(f, map[string]string{"ERROR_RATE": "0.8"})
	f.AwaitEvent("WouldRollBack", "errors: ")
	f.EndStep(0)
	r := f.Await("the promotion", framework.Promoted(n))
	if text := r.Status.History[0].Message; !strings.Contains(text, "would have rolled it back: errors: ") {
		f.T.Errorf("the history does not say what the analysis found: %q", text)
	}
	if notes := f.Events("WouldRollBack"); len(notes) != 1 {
		f.T.Errorf("want one event WouldRollBack, got %q", notes)
	}
}

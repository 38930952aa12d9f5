package analysis

import (
	"slices"
	"strings"
	"testing"

	eventsv1 "k8s.io/api/events/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// TestStableFails: the stable version fails a fifth of its requests, where one percent is
// the limit.
func TestStableFails(t *testing.T) {
	t.Parallel()
	s := open(t, "limit", service{rate: rate / 2, errorRate: "0.2", past: past}, v1alpha1.RolloutSpec{
		Analysis: template(t, "limit", errorRate("1%")),
		Steps:    []v1alpha1.Step{framework.Weight(50), framework.Weight(100)},
	})
	s.in("AsBad", testAsBad)
	s.in("Worse", func(s *scene) { s.rolledBack("errors", map[string]string{"ERROR_RATE": "0.8"}) })
	s.in("WorseAndReported", testReportOnly)
}

// testAsBad: a version that breaks the limit as the stable one does holds, since something
// else may be to blame.
func testAsBad(s *scene) {
	s.measure()
	n := s.release(map[string]string{"ERROR_RATE": "0.2"})
	r := s.await("both to break the limit", func(r *v1alpha1.Rollout) bool { return r.Status.Analysis.Reason == evaluate.ReasonStableFailsToo })
	if !atFirstStep(n)(r) {
		s.t.Errorf("want the release to hold at its first step: %s", framework.Describe(r))
	}
	out, _, err := s.CLI(s.t.Context(), framework.Admin, "why", framework.Name)
	must(s.t, err)
	if !strings.Contains(out, "the stable version breaks the limit, too") {
		s.t.Errorf("why does not say that the stable version is as bad:\n%s", out)
	}
}

// testReportOnly: an analysis that only reports lets a bad version go on, and says so.
func testReportOnly(s *scene) {
	s.measure()
	must(s.t, s.EditRollout(s.t.Context(), func(r *v1alpha1.Rollout) {
		r.Spec.Analysis.Enforcement = v1alpha1.EnforcementReport
		r.Spec.Steps = []v1alpha1.Step{framework.Hold(50, "30s"), framework.Hold(100, "1s")} // It is known after ten seconds.
	}))
	n := s.release(map[string]string{"ERROR_RATE": "0.8"})
	r := s.await("the promotion", framework.Promoted(n))
	if text := r.Status.History[0].Message; !strings.Contains(text, "would have rolled it back: errors: ") {
		s.t.Errorf("the history does not say what the analysis found: %q", text)
	}
	var events eventsv1.EventList
	must(s.t, s.Admin.List(s.t.Context(), &events, client.InNamespace(s.Namespace)))
	found := slices.DeleteFunc(events.Items, func(e eventsv1.Event) bool { return e.Reason != "WouldRollBack" })
	if len(found) != 1 || !strings.Contains(found[0].Note, "errors: ") {
		s.t.Errorf("want one event WouldRollBack about errors, got %+v", found)
	}
}

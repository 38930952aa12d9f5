package explain

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestPromotionSkips(t *testing.T) {
	const prefix = "This skips the rest of step 2/3 and all later steps: "
	steps := func(passed ...v1alpha1.GateStatus) edit {
		return func(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			step := func(hold v1alpha1.Duration, approval string) v1alpha1.Step {
				return v1alpha1.Step{Gates: &v1alpha1.Gates{Hold: hold, Approvals: []v1alpha1.ApprovalGate{{Name: approval}}}}
			}
			spec.Steps = []v1alpha1.Step{step("1m", "qa"), step("2m", "sre"), step("3m", "cab")}
			spec.Steps[2].Gates.Jobs = []v1alpha1.JobGate{{Name: "smoke"}}
			st.Release.Position, st.Release.Gates = "2/3", passed
		}
	}
	check(t, func(s *Subject, _ time.Time) string { return strings.TrimPrefix(s.PromotionSkips(), prefix) }, map[string]edit{
		"approvals (sre, cab), soak times (2m, 3m) and smoke tests (smoke).": steps(),
		"approvals (cab), soak times (3m) and smoke tests (smoke).": steps(
			v1alpha1.GateStatus{Type: v1alpha1.GateHold, State: v1alpha1.GatePassed},
			v1alpha1.GateStatus{Type: v1alpha1.GateApproval, Name: "sre", State: v1alpha1.GatePassed}),
		"soak times (5m) and the wait for verdicts of the analysis.": func(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			spec.Steps, spec.Analysis, st.Release.Position = make([]v1alpha1.Step, 3), &v1alpha1.Analysis{}, "2/3"
		},
		"any gates that they have. It skips no approval that class gold requires.": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Class.Name, st.Release.Position = "gold", "2/3"
		},
		"": fails,
	})
}

func TestRingPromotionSkips(t *testing.T) {
	r := between()
	r.Spec.Analysis = &v1alpha1.Analysis{}
	r.Status.Wait.Reason, r.Status.Conditions = v1alpha1.WaitTimedOut, ready(v1alpha1.ReasonHeld)
	r.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: v1alpha1.GateRepaired, State: v1alpha1.GateWaiting}}
	actions := SubjectOf(r).View(noon).Actions
	expectLines(t, []string{
		"This skips the wait for templates and the remaining gates of all datacenters: approvals (next, dba), soak times (2h, 30m) and the wait for verdicts of the analysis. " +
			"Metrics can no longer stop the release. Weir still checks the ring before each restart, and asks for its own approvals.",
	}, []string{actions[len(actions)-1].Note})
}

func TestWaitForTemplatesOffersExpedite(t *testing.T) {
	r := between()
	r.Status.Conditions, r.Status.Wait.Reason, r.Status.Release.Gates = ready(v1alpha1.ReasonReleasing), v1alpha1.WaitSettle, nil
	v := SubjectOf(r).View(noon)
	at := slices.IndexFunc(v.Actions, func(a Action) bool { return a.Decision == v1alpha1.ActionExpedite })
	if at < 1 || v.Buttons()[0].Action != v1alpha1.ActionExpedite || strings.Contains(strings.Join(v.actionLines(), " "), "promote") {
		t.Fatalf("got %q and %v, want expedite as an option", v.Actions, v.Buttons())
	}
	for _, text := range []string{v.Actions[at].Note, v.Buttons()[0].Consequence} {
		if !strings.Contains(text, "Freeze") || !strings.Contains(text, "templates of other racks") {
			t.Errorf("%q does not say what expedite gives up", text)
		}
	}
}

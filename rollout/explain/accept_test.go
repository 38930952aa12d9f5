package explain

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func TestHoldOffersAcceptance(t *testing.T) {
	r := waitsIn(pay(nil), v1alpha1.ReasonHeld, v1alpha1.StageProgressing, v1alpha1.WaitTimedOut)
	st, hold := &r.Status, gate.HarmGate("errors: 30% redirected", "pay").GateStatus
	hold.Findings = []v1alpha1.Finding{{Type: v1alpha1.FindingRedirected, Metric: "web/errors"}}
	st.Release.Gates = []v1alpha1.GateStatus{hold}
	st.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictNoFailure}, {Name: "latency", Verdict: v1alpha1.VerdictNoFailure}}
	v, name := SubjectOf(r).View(noon), gate.FindingGate(st.Release.Gates)
	if !slices.ContainsFunc(v.Actions, func(a Action) bool { return strings.Contains(a.Command, "approve pay "+name) }) || v.GateToApprove("harm") != name {
		t.Errorf("got %q, and %s for harm, want to approve %s", v.Actions, v.GateToApprove("harm"), name)
	}
	if m := v.Evidence.Metrics; m[0].Verdict != needsDecision || m[1].Verdict == needsDecision {
		t.Errorf("got %+v, want only errors to need a decision", m)
	}
	if err := v.Applicable(v1alpha1.ActionApprove, name); err != nil {
		t.Error(err)
	}
	if v.Applicable(v1alpha1.ActionReject, name) == nil || v.Applicable(v1alpha1.ActionApprove, "finding-0123456789") == nil {
		t.Error("want errors for a rejection, and for another finding")
	}
}

func TestFailingStableAdvisesPromotion(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		r := waitsIn(pay(nil), v1alpha1.ReasonWaitingForEvidence, v1alpha1.StageProgressing, v1alpha1.WaitAnalysis)
		st := &r.Status
		st.Release.StableFailing, st.Release.Gates, st.Canary.Replicas, st.Canary.AvailableReplicas = "errors", nil, 1, 1
		st.Conditions = append(st.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue})
		if isHeld {
			st.Release.Gates = []v1alpha1.GateStatus{gate.HarmGate("all redirected", "pay").GateStatus}
		}
		v := SubjectOf(r).View(noon)
		if v.NothingToDo || (v.Actions[0].Decision == v1alpha1.ActionPromote) == isHeld || !slices.Contains(v.Alerts(), AlertDegraded) {
			t.Errorf("held %t: got %q and the alerts %q", isHeld, v.Actions, v.Alerts())
		}
	}
}

func TestRingFindingIsNoAnalysis(t *testing.T) {
	r, hold := &v1alpha1.CassandraRollout{}, gate.HarmGate("Nodes of eu keep crashing", "wcr/shop").GateStatus
	hold.Findings = []v1alpha1.Finding{{Type: v1alpha1.FindingCrashes}}
	r.Status.Conditions, r.Status.Release.Stage, r.Status.Release.Gates = ready(v1alpha1.ReasonHeld), v1alpha1.StageProgressing, []v1alpha1.GateStatus{hold}
	v := SubjectOf(r).View(noon)
	if g := v.StepGates[0]; g.Title != "Needs a decision" || g.Text != hold.Message {
		t.Errorf("got the gate %q: %q", g.Title, g.Text)
	}
	if got := v.Buttons()[0].Label; got != "Accept and continue..." {
		t.Errorf("got the button %q", got)
	}
}

func TestResumeContinuesRingRollback(t *testing.T) {
	for stage, want := range map[v1alpha1.Stage]string{v1alpha1.StageRollingBack: "To continue the rollback", v1alpha1.StageProgressing: "To end the pause"} {
		r := &v1alpha1.CassandraRollout{Spec: v1alpha1.CassandraRolloutSpec{Paused: true}}
		r.Status.Conditions, r.Status.Release.Stage, r.Status.Wait.Reason = ready(v1alpha1.ReasonPaused), stage, v1alpha1.WaitPaused
		if got := SubjectOf(r).View(noon).Actions[0]; got.Purpose != want || !strings.Contains(got.Command, "resume") {
			t.Errorf("%s: got %q, want %q", stage, got, want)
		}
	}
}

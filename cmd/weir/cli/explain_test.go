package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// rolloutIn returns a Rollout in the given state, modified by change if it is not nil.
func rolloutIn(reason, message string, change func(*v1alpha1.Rollout)) *v1alpha1.Rollout {
	ready := metav1.ConditionTrue
	switch reason {
	case v1alpha1.ReasonRolledBack, v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound:
		ready = metav1.ConditionFalse
	}
	r := &v1alpha1.Rollout{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Generation: 3},
		Spec:       v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: "Deployment", Name: "web"}},
		Status: v1alpha1.RolloutStatus{
			ObservedGeneration: 3,
			Conditions: []metav1.Condition{
				{Type: v1alpha1.ConditionReady, Status: ready, Reason: reason, Message: message},
			},
		},
	}
	if change != nil {
		change(r)
	}
	return r
}

func waitingForApproval(r *v1alpha1.Rollout) {
	r.Status.Release = v1alpha1.ReleaseStatus{
		Number: 4, Stage: v1alpha1.StageProgressing, Position: "3/5",
		Gates: []v1alpha1.GateStatus{
			{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed, Message: "Pass"},
			{
				Type: v1alpha1.GateApproval, Name: "sre-leads", State: v1alpha1.GateWaiting, Message: "1 of 2 approvals",
				Deadline: &metav1.Time{Time: noon.Add(7 * time.Hour)},
			},
		},
	}
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "25%", Configured: "25%", Accepted: "25%", Measured: "24.8%", MeasuredRequests: 8120}
	r.Status.WaitingFor = "approval sre-leads 1/2"
}

// withoutRequests puts r two minutes into a step with too little traffic for a verdict. The real gate
// code produces the messages.
func withoutRequests(r *v1alpha1.Rollout) {
	began := metav1.NewMicroTime(noon.Add(-2 * time.Minute))
	r.Spec.Steps, r.Spec.Analysis = []v1alpha1.Step{{Weight: ptr.To(intstr.FromInt32(5))}}, &v1alpha1.Analysis{}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 4, Stage: v1alpha1.StageProgressing, VerifiedAt: &began}
	r.Status.Canary.Revision = "w2"
	step := gate.Step{
		Terms: decide.Terms(r, 10, v1alpha1.ProviderGatewayAPI), Now: noon, Since: began.Time,
		Verdict: &gate.Verdict{Step: v1alpha1.VerdictNoFailure, PassAt: noon.Add(9 * time.Hour), SoonestPass: noon.Add(9 * time.Hour)},
	}
	r.Status.Release.Gates = gate.Statuses(step.Evaluate().Gates)
	r.Status.Analysis.EstimatedTime = &metav1.Time{Time: noon.Add(3 * time.Minute)}
}

// paragraph is a typical message of a failed analysis.
const paragraph = "errors 8/742 (1.1%) against 7/6690 (0.10%) of stable: 10 times as many, at least 1.4 times for certain, 1.25 times are tolerated. " +
	"Both canary pods. Evidence 397:1, rolled back at 100:1. About 7 failed requests too many."

func TestExplain(t *testing.T) {
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		want    []string
		not     []string
	}{
		"Stable": {
			reason: "a stable Rollout waits for a template, and shows nothing of the release before",
			rollout: rolloutIn(v1alpha1.ReasonStable, "Revision w1 serves.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageIdle
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass}}
			}),
			want: []string{"shop/web is Stable.", "A new template of Deployment web starts a release."},
			not:  []string{"share of the traffic", "Gates", "errors"},
		},
		"Watched": {
			reason: "the text says that a promoted version is still monitored",
			rollout: rolloutIn(v1alpha1.ReasonStable, "Revision w1 serves.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageIdle
				r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionFalse, Message: "Weir compares the metrics"})
			}),
			want: []string{"Weir compares the metrics.", "A new template of Deployment web starts a release."},
		},
		"Approval": {
			reason:  "an approval gate shows the command to approve, how to check permission, and the time left",
			rollout: rolloutIn(v1alpha1.ReasonWaitingForApproval, "Two approvals are needed.", waitingForApproval),
			want: []string{
				"at step 3/5", "allowed 25%", "measured 24.8% of 8120 requests",
				"kubectl weir approve web sre-leads", "kubectl auth can-i approve rollouts/web --subresource=sre-leads", "7h left",
				"kubectl weir abort web",
			},
		},
		"RolledBack": {
			reason: "after a rollback, the text lists the user's options",
			rollout: rolloutIn(v1alpha1.ReasonRolledBack, "Errors.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageAborted
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictFail, Canary: "8/160", Message: "5% of requests failed"}}
			}),
			want: []string{"errors: Fail, 5% of requests failed (canary 8/160)", "abort web -n shop --revert", "retry web"},
			not:  []string{"share of the traffic"},
		},
		"Paragraph": {
			reason: "the reason for the end of a release is printed once, in wrapped lines",
			rollout: rolloutIn(v1alpha1.ReasonRolledBack, "Revision w7 was rolled back: the analysis failed: "+paragraph+" Its pods are gone.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageAborted
				r.Status.Analysis.Message = paragraph
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictFail, Canary: "8/742", Stable: "7/6690", Message: "errors 8/742 (1.1%) against 7/6690 (0.10%) of stable"}}
			}),
			want: []string{"(0.10%) of\nstable: 10 times as many", "too many. Its pods are gone.\n", "  - errors: Fail (canary 8/742, stable 7/6690)\n"},
			not:  []string{"  - errors 8/742"},
		},
		"Estimate": {
			reason: "an estimate is relative to now",
			rollout: rolloutIn(v1alpha1.ReasonWaitingForEvidence, "Waits.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageProgressing
				r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Message: "needs the verdict Pass, it is Inconclusive"}}
				r.Status.Analysis.EstimatedTime = &metav1.Time{Time: noon.Add(4*time.Minute + 20*time.Second)}
			}),
			want: []string{"The analysis needs the verdict Pass, it is Inconclusive; at this traffic it lets the step continue in about 4m."},
		},
		"Unproven": {
			reason:  "a step that advances without a verdict is not shown as passing",
			rollout: rolloutIn(v1alpha1.ReasonWaitingForEvidence, "Waits.", withoutRequests),
			want:    []string{"The analysis goes on without a verdict at", "; at this traffic it lets the step continue in about 3m."},
			not:     []string{"it passes"},
		},
		"Unanswered": {
			reason: "a report-only analysis explains why it has no metrics",
			rollout: rolloutIn(v1alpha1.ReasonReleasing, "Release 7 is at step 1/3.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageProgressing
				r.Status.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictNoData, Message: `AnalysisTemplate "errors" does not exist: create it, or correct the name`}
			}),
			want: []string{"Evidence:\n  - AnalysisTemplate \"errors\" does not exist: create it, or correct the name\n"},
		},
		"Invalid": {
			reason:  "with an invalid spec, the text says that Weir changes nothing",
			rollout: rolloutIn(v1alpha1.ReasonInvalidSpec, "spec.traffic: no.", nil),
			want:    []string{"spec.traffic: no.", "Running pods are not affected"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			e := explanation{explain.New(tc.rollout, noon)}
			text := e.text()
			for _, want := range tc.want {
				if !strings.Contains(text, want) {
					t.Errorf("%s: the explanation lacks %q:\n%s", tc.reason, want, text)
				}
			}
			for _, not := range tc.not {
				if strings.Contains(text, not) {
					t.Errorf("%s: the explanation has %q:\n%s", tc.reason, not, text)
				}
			}
		})
	}
}

func TestWaitingFor(t *testing.T) {
	cases := map[string]struct {
		reason string
		state  string
		left   time.Duration
		want   string
	}{
		"Minutes": {"the remaining time is shown", v1alpha1.ReasonWaitingForEvidence, 4*time.Minute + 59*time.Second, "analysis Pass, in about 4m"},
		"Soon":    {"to the minute", v1alpha1.ReasonWaitingForEvidence, 40 * time.Second, "analysis Pass, within a minute"},
		"Over":    {"an expired estimate is omitted", v1alpha1.ReasonWaitingForEvidence, -time.Minute, "analysis Pass"},
		"Other":   {"other waits are not for the analysis", v1alpha1.ReasonWaitingForApproval, time.Hour, "analysis Pass"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			r := rolloutIn(tc.state, "Waits.", func(r *v1alpha1.Rollout) {
				r.Status.WaitingFor = "analysis Pass"
				r.Status.Analysis.EstimatedTime = &metav1.Time{Time: noon.Add(tc.left)}
			})
			if diff := cmp.Diff(tc.want, explain.WaitingFor(r, noon)); diff != "" {
				t.Errorf("%s: -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestOutcomeOf(t *testing.T) {
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		want    outcome
	}{
		"Done":    {"a stable Rollout is done", rolloutIn(v1alpha1.ReasonStable, "", nil), outcomeDone},
		"Failed":  {"a release that was rolled back has failed", rolloutIn(v1alpha1.ReasonRolledBack, "", nil), outcomeFailed},
		"Waiting": {"a release under way is waited for", rolloutIn(v1alpha1.ReasonReleasing, "", nil), outcomeWaiting},
		"Behind": {"a status that does not answer the newest spec says nothing", rolloutIn(v1alpha1.ReasonStable, "", func(r *v1alpha1.Rollout) {
			r.Generation++
		}), outcomeWaiting},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, outcomeOf(tc.rollout)); diff != "" {
				t.Errorf("%s: -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

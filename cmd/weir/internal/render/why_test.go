package render

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
)

func waitingForApproval(r *v1alpha1.Rollout) {
	r.Status.Release = v1alpha1.ReleaseStatus{
		Number: 4, Stage: v1alpha1.StageProgressing, Position: "3/5",
		Gates: []v1alpha1.GateStatus{
			{Type: v1alpha1.GateAnalysis, State: v1alpha1.GatePassed, Message: "Pass"},
			{
				Type: v1alpha1.GateApproval, Name: "sre-leads", State: v1alpha1.GateWaiting, Message: "1 of 2 approvals",
				Deadline: &metav1.Time{Time: fixture.Noon.Add(7 * time.Hour)},
			},
		},
	}
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "25%", Configured: "25%", Accepted: "25%", Measured: "24.8%", MeasuredRequests: 8120}
	r.Status.WaitingFor = "approval sre-leads 1/2"
}

// withoutRequests puts r two minutes into a step with too little traffic for a verdict. The real gate
// code produces the messages.
func withoutRequests(r *v1alpha1.Rollout) {
	began := metav1.NewMicroTime(fixture.Noon.Add(-2 * time.Minute))
	r.Spec.Steps, r.Spec.Analysis = []v1alpha1.Step{{Weight: ptr.To(intstr.FromInt32(5))}}, &v1alpha1.Analysis{}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 4, Stage: v1alpha1.StageProgressing, VerifiedAt: &began}
	r.Status.Canary.Revision = "w2"
	step := gate.Step{
		Terms: decide.Terms(r, 10, v1alpha1.ProviderGatewayAPI), Now: fixture.Noon, Since: began.Time,
		Verdict: &gate.Verdict{Step: v1alpha1.VerdictNoFailure, PassAt: fixture.Noon.Add(9 * time.Hour), SoonestPass: fixture.Noon.Add(9 * time.Hour)},
	}
	r.Status.Release.Gates = gate.Statuses(step.Evaluate().Gates)
	r.Status.Wait.Reason = v1alpha1.WaitAnalysis
	r.Status.Analysis.EstimatedTime = &metav1.Time{Time: fixture.Noon.Add(3 * time.Minute)}
}

// paragraph is a typical message of a failed analysis.
const paragraph = "errors 8/742 (1.1%) against 7/6690 (0.10%) of stable: 10 times as many, at least 1.4 times for certain, 1.25 times are tolerated. " +
	"Both canary pods. Evidence 397:1, rolled back at 100:1. About 7 failed requests too many."

func TestWhy(t *testing.T) {
	cases := map[string]struct {
		reason  string
		rollout *v1alpha1.Rollout
		want    []string
		not     []string
	}{
		"Stable": {
			reason: "a stable Rollout waits for a template, and shows nothing of the release before",
			rollout: fixture.Rollout(v1alpha1.ReasonStable, "Revision w1 serves.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageIdle
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass}}
			}),
			want: []string{"shop/web  Stable\n", "A new template of Deployment web starts a release."},
			not:  []string{"Traffic", "Gates", "errors"},
		},
		"Watched": {
			reason: "the text says that a promoted version is still monitored",
			rollout: fixture.Rollout(v1alpha1.ReasonStable, "Revision w1 serves.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageIdle
				r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionFalse, Message: "Weir compares the metrics"})
			}),
			want: []string{"Weir compares the metrics.", "A new template of Deployment web starts a release."},
		},
		"Approval": {
			reason:  "an approval gate shows the command to approve and the time left",
			rollout: fixture.Rollout(v1alpha1.ReasonWaitingForApproval, "Two approvals are needed.", waitingForApproval),
			want: []string{
				"release 4, step 3/5", "set to 25% of the traffic", "It got 24.8% of 8120 requests",
				"kubectl weir approve web sre-leads", "times out in 7h",
				"kubectl weir abort web",
			},
		},
		"RolledBack": {
			reason: "after a rollback, the text lists the user's options",
			rollout: fixture.Rollout(v1alpha1.ReasonRolledBack, "Errors.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Images = v1alpha1.Images{Stable: "web:v1", Canary: "web:v2"}
				r.Status.Release.Stage = v1alpha1.StageAborted
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictFail, CanaryValue: "5%", StableValue: "0.1%", Canary: "8/160", Message: "5% of requests failed"}}
			}),
			want: []string{"Metric  v2          v1    Result\n", "errors  5% (8/160)  0.1%  Fail\n", "abort web -n shop --revert", "retry web"},
			not:  []string{"Traffic", "5% of requests failed"},
		},
		"Paragraph": {
			reason: "the message of an older controller is printed whole, in wrapped lines",
			rollout: fixture.Rollout(v1alpha1.ReasonRolledBack, "Revision w7 was rolled back: the analysis failed: "+paragraph+" Its pods are gone.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageAborted
				r.Status.Analysis.Message = paragraph
				r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictFail, Canary: "8/742", Stable: "7/6690", Message: "errors 8/742 (1.1%) against 7/6690 (0.10%) of stable"}}
			}),
			want: []string{"\n          (0.10%) of stable: 10 times as many", "too many. Its pods are gone.\n"},
		},
		"Estimate": {
			reason: "an estimate is relative to now",
			rollout: fixture.Rollout(v1alpha1.ReasonWaitingForEvidence, "Waits.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageProgressing
				r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Message: "needs more evidence"}}
				r.Status.Wait.Reason = v1alpha1.WaitAnalysis
				r.Status.Analysis.EstimatedTime = &metav1.Time{Time: fixture.Noon.Add(4*time.Minute + 20*time.Second)}
			}),
			want: []string{"Analysis: needs more evidence", "(expected to end in 4m)"},
		},
		"Unproven": {
			reason:  "a step that advances without a verdict is not shown as passing",
			rollout: fixture.Rollout(v1alpha1.ReasonWaitingForEvidence, "Waits.", withoutRequests),
			want:    []string{"Analysis: goes on without a verdict at", "(expected to end in 3m)"},
			not:     []string{"it passes"},
		},
		"Unanswered": {
			reason: "a report-only analysis explains why it has no metrics",
			rollout: fixture.Rollout(v1alpha1.ReasonReleasing, "Release 7 is at step 1/3.", func(r *v1alpha1.Rollout) {
				r.Status.Release.Stage = v1alpha1.StageProgressing
				r.Status.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictNoData, Message: `AnalysisTemplate "errors" does not exist: create it, or correct the name`}
			}),
			want: []string{"Evidence  AnalysisTemplate \"errors\" does not exist: create it, or correct the name\n"},
		},
		"NoStaleSlices": {
			reason: "the findings of a version that is gone are not shown",
			rollout: fixture.Rollout(v1alpha1.ReasonStable, "Stable.", func(r *v1alpha1.Rollout) {
				r.Status.Analysis = fixture.FailedSlice("/cart")
			}),
			want: []string{"Status    Stable.\n\nNext"},
		},
		"SourceDown": {
			reason: "missing metrics explain why the share is not measured",
			rollout: fixture.Rollout(v1alpha1.ReasonHeld, "Held.", func(r *v1alpha1.Rollout) {
				waitingForApproval(r)
				r.Status.Exposure.MeasuredRequests, r.Status.Exposure.NotMeasured = 0, "no counter shows requests"
				r.Status.Analysis.Verdict = v1alpha1.VerdictNoData
			}),
			want: []string{"25% of the traffic.\n"},
		},
		"Invalid": {
			reason:  "with an invalid spec, the text says that Weir changes nothing",
			rollout: fixture.Rollout(v1alpha1.ReasonInvalidSpec, "spec.traffic: no.", nil),
			want:    []string{"spec.traffic: no.", "Weir releases no new version"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			text := whyText(t, tc.rollout)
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
			r := fixture.Rollout(tc.state, "Waits.", func(r *v1alpha1.Rollout) {
				r.Status.WaitingFor = "analysis Pass"
				r.Status.Analysis.EstimatedTime = &metav1.Time{Time: fixture.Noon.Add(tc.left)}
			})
			if diff := cmp.Diff(tc.want, explain.WaitingFor(r, fixture.Noon)); diff != "" {
				t.Errorf("%s: -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestWhyOfRing(t *testing.T) {
	want := `shop/shop  Needs approval  a person must act  release 7, us-1 1/2

Status    c-r2-0 has received nothing from c-r1-0.
Users     Unknown: a new version may serve them, and Weir has too little data to judge it.
Gates     ! Approval next

Checks    Warn drain-hook: StatefulSet c has no preStop hook.

Next      To approve, run:
kubectl weir approve wcr/shop next -n shop --release 7
          To roll back the updated nodes of this datacenter, run:
kubectl weir abort wcr/shop -n shop --release 7
          For the statistics and all options, add --details.
`
	if diff := cmp.Diff(want, whyText(t, fixture.Ring())); diff != "" {
		t.Errorf("the explanation: -want, +got:\n%s", diff)
	}
}

func TestFinishedDatacenterInAllViews(t *testing.T) {
	const fared = "eu-1 finished in an earlier release 2h ago and took 35m. Crashes: 1. Load: 60.0 GiB before, 59.0 GiB after. Verdict: Pass."
	const crashed = "Updated nodes have crashed 1 time in this release"
	v := explain.SubjectOf(fixture.LateRing()).View(fixture.Noon)
	var why, status strings.Builder
	if err := errors.Join(Why(&why, &inspect.Report{View: v}, " --context x", false, fixture.Noon), Status(&status, v, fixture.Noon)); err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, why.String(), "Finished "+fared, crashed, "controllerrevision $r -n shop --context x -o")
	fixture.WantTexts(t, status.String(), fared)
	fixture.WantTexts(t, watchText(fixture.LateRing()), fared, crashed, "3.0 GiB")
}

// whyText returns what why prints about o, if the cluster adds nothing.
func whyText(t *testing.T, o explain.Object) string {
	t.Helper()
	var b strings.Builder
	s := explain.SubjectOf(o)
	if err := Why(&b, &inspect.Report{View: s.View(fixture.Noon), Facts: s.Explain(fixture.Noon)}, "", false, fixture.Noon); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestUserFacingText(t *testing.T) {
	ended := func(r *v1alpha1.Rollout, stage v1alpha1.Stage, state string, h ...v1alpha1.HistoryEntry) {
		in(r, state, "Message.")
		r.Status.Release.Stage, r.Status.History = stage, h
	}
	rolledBack := func(tool v1alpha1.Tool) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) {
			ended(r, v1alpha1.StageAborted, v1alpha1.ReasonRolledBack)
			r.Status.Workload.ManagedBy = tool
		}
	}
	rollingBack := func(released string) func(*v1alpha1.Rollout) {
		return func(r *v1alpha1.Rollout) {
			r.Status.Release.Stage, r.Status.Release.Message = v1alpha1.StageRollingBack, "see 'kubectl logs job/smoke', or try weir.dev/rollout=off"
			r.Status.Wait.Reason = v1alpha1.WaitDrain
			in(r, v1alpha1.ReasonRollingBack, "Release 7 is rolled back: "+r.Status.Release.Message)
			r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionReleased, Reason: released})
		}
	}
	for name, tc := range map[string]struct {
		change func(*v1alpha1.Rollout)
		event  v1alpha1.ReleaseEvent
		want   []string
		not    string
	}{
		"ByHand": {change: rolledBack(""), want: []string{"abort pay -n shop --revert --release 7 --uid u'", "retry pay -n shop --release 7 --uid u'"}},
		"ArgoCD": {change: rolledBack(v1alpha1.ToolArgoCD), want: []string{"revert the change in Git: Argo CD"}, not: "--revert"},
		"Helm":   {change: rolledBack(v1alpha1.ToolHelm), want: []string{"helm rollback"}, not: "--revert"},
		"Blind":  {change: func(r *v1alpha1.Rollout) { r.Status.Release.Blind = true }, want: []string{"Release 7 is unproven: no metric shows", "needs a Ratio"}},
		"Unproven": {
			change: func(r *v1alpha1.Rollout) {
				ended(r, v1alpha1.StageIdle, v1alpha1.ReasonStable, v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultPromoted})
				r.Status.Analysis.Verdict = v1alpha1.VerdictUnproven
			},
			want: []string{"Release 7 is unproven: it had too few requests"},
		},
		"Skipped": {
			change: func(r *v1alpha1.Rollout) {
				ended(r, v1alpha1.StageIdle, v1alpha1.ReasonStable, v1alpha1.HistoryEntry{Number: 7, SkippedApprovals: []string{"sre-leads"}})
				r.Status.Release.Command = v1alpha1.CommandStatus{Action: v1alpha1.ActionPromote, Username: "bob"}
			},
			event: v1alpha1.EventPromoted, want: []string{"Warnings [Approvals that were removed or skipped in release 7: sre-leads.]", "(skipped: sre-leads)", "sre-leads. Promoted by bob"},
		},
		"Bypassed": {
			change: func(r *v1alpha1.Rollout) {
				ended(r, v1alpha1.StageIdle, v1alpha1.ReasonStable, v1alpha1.HistoryEntry{Number: 7, Result: v1alpha1.ResultPromoted, Bypassed: true, Message: "it was resumed"})
			},
			event: v1alpha1.EventPromoted, want: []string{"Warnings [Release 7", "unchecked: it was resumed.", "Promoted (bypassed)", "shop/pay was bypassed"}, not: "has promoted",
		},
		"FailedBefore": {
			change: func(r *v1alpha1.Rollout) {
				ended(r, v1alpha1.StageAborted, v1alpha1.ReasonRolledBack, v1alpha1.HistoryEntry{Number: 7, Revision: "w1", Result: v1alpha1.ResultAborted, Refused: true})
			},
			event: v1alpha1.EventRolledBack, want: []string{"has refused release 7"},
		},
		"Down": {
			change: func(r *v1alpha1.Rollout) { ended(r, v1alpha1.StageAborted, v1alpha1.ReasonServiceDown) },
			event:  v1alpha1.EventHeld, want: []string{"Next steps [To restart the stable pods, run 'kubectl weir restart pay -n shop'", "is down", "[{To restart the stable pods", "again kubectl weir retry"},
		},
		"Pods": {
			change: func(r *v1alpha1.Rollout) {
				r.Status.Release.PodFailures = v1alpha1.PodFailures{Count: 2, Message: "OOMKilled"}
				r.Status.Release.RestartAt, r.Status.Record.RestartDeferred = &metav1.Time{Time: noon}, true
			},
			want: []string{"failed 2 times in this release: OOMKilled.", "has not reached all stable pods", "has not passed the steps"},
		},
		"RollbackGoesOn":        {change: rollingBack(v1alpha1.ReasonRollingBack), want: []string{"Weir removes the canary's traffic"}, not: "Nothing to do"},
		"RollbackWithoutReason": {change: rollingBack(""), want: []string{"kubectl weir watch"}, not: "Nothing to do"},
		"RollbackNeedsPerson":   {change: rollingBack(v1alpha1.ReasonUnsupported), want: []string{"kubectl weir watch"}, not: "Nothing to do"},
		"UnknownWeight": {
			change: func(r *v1alpha1.Rollout) { r.Status.Exposure.Configured = "unknown" },
			event:  v1alpha1.EventWaiting, not: "unknown of the traffic",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := pay(tc.change)
			r.UID = "u"
			e := New(r, noon)
			got := fmt.Sprintln(e.Message, e.Parts(), History(r.Status.History, noon), SubjectOf(r).Notice(tc.event, "", noon))
			for _, want := range tc.want {
				if !strings.Contains(got, want) {
					t.Errorf("%q is missing in %s", want, got)
				}
			}
			if tc.not != "" && strings.Contains(got, tc.not) {
				t.Errorf("%q is in %s", tc.not, got)
			}
		})
	}
}

func TestNoticedDifferences(t *testing.T) {
	r := &v1alpha1.Rollout{}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing, Notices: []v1alpha1.Notice{
		{Subject: "cache", Message: "neighbors: calls cache 9 times"}, {Subject: "audit", Message: "neighbors: calls audit"},
	}}
	r.Status.Analysis.Metrics = []v1alpha1.MetricStatus{{Name: "neighbors", Verdict: v1alpha1.VerdictPass, Message: "calls audit"}}
	if got, want := strings.Join(Evidence(r), "|"), "neighbors: Pass, calls audit|Noticed: neighbors: calls cache 9 times|Noticed: neighbors: calls audit"; got != want {
		t.Errorf("the evidence is %q, want %q", got, want)
	}
	for _, event := range []v1alpha1.ReleaseEvent{v1alpha1.EventWaiting, v1alpha1.EventHeld, v1alpha1.EventPromoted} {
		got := strings.Join(SubjectOf(r).Notice(event, "sre", time.Time{}).Details, "|")
		if want := "Noticed: neighbors: calls cache 9 times|Noticed: neighbors: calls audit"; !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want it to end with %q", event, got, want)
		}
	}
}

func TestText(t *testing.T) {
	got := SubjectOf(pay(nil)).Text("'kubectl weir promote pay -n shop' or 'kubectl weir abort other -n shop'")
	expectLines(t, []string{"'kubectl weir promote pay -n shop --release 7' or 'kubectl weir abort other -n shop'"}, []string{got})
}

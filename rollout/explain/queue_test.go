package explain

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestStableBehind checks that two or more superseded releases in a row produce a warning with remedies.
func TestStableBehind(t *testing.T) {
	const superseded, reverted = v1alpha1.CauseSuperseded, v1alpha1.CauseReverted
	at := time.Unix(1e9, 0)
	for name, tc := range map[string]struct {
		// causes lists why past releases ended, newest first. They began 20 minutes apart.
		causes []v1alpha1.Cause
		want   string
	}{
		"Once":        {[]v1alpha1.Cause{superseded, ""}, ""},
		"Interrupted": {[]v1alpha1.Cause{superseded, reverted, superseded}, ""},
		"Twice":       {[]v1alpha1.Cause{superseded, superseded, "", superseded}, "2 releases in a row, so stable revision s1 has been behind for 40m. Set spec.onNewVersion to Queue"},
		"Forgotten":   {[]v1alpha1.Cause{superseded, superseded, superseded}, "behind for at least 1h"},
	} {
		r := &v1alpha1.Rollout{}
		r.Status.Stable.Revision, r.Status.Release.Stage = "s1", v1alpha1.StageProgressing
		for i, cause := range tc.causes {
			start := metav1.NewTime(at.Add(-time.Duration(i+1) * 20 * time.Minute))
			r.Status.History = append(r.Status.History, v1alpha1.HistoryEntry{Number: int64(20 - i), Cause: cause, StartTime: &start})
		}
		if got := strings.Join(New(r, at).Warnings, "\n"); !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// TestAdviceWhileWaiting checks that advice does not lead away from the version that users want.
func TestAdviceWhileWaiting(t *testing.T) {
	const running, idle = v1alpha1.StageProgressing, v1alpha1.StageIdle
	for name, tc := range map[string]struct {
		stage                        v1alpha1.Stage
		next, behind, want, unwanted string
	}{
		"NewVersion": {idle, "v3", "", "--revert", "stable before"},
		"WayBack":    {idle, "v1", "", "stable before", "--revert"},
		"LostSlot":   {running, "", "", "continues by itself", "promote"},
		"Behind":     {running, "", "v4", "--release 3 --revision v4'", "To go on to it now"},
	} {
		r := &v1alpha1.Rollout{}
		r.Name, r.Status.Next.Revision, r.Status.Canary.AvailableReplicas = "web", tc.next, 1
		r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonQueued}}
		r.Status.Release = v1alpha1.ReleaseStatus{Number: 2, Stage: tc.stage, QueuedRevision: tc.behind}
		r.Status.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, Revision: "v2", Replaced: "v1"}}
		e := New(r, time.Unix(1e9, 0))
		if got := strings.Join(append(e.Next, e.Warnings...), "\n"); !strings.Contains(got, tc.want) || strings.Contains(got, tc.unwanted) {
			t.Errorf("%s: want %q and not %q in:\n%s", name, tc.want, tc.unwanted, got)
		}
	}
}

func TestReplaceWithoutItsTemplate(t *testing.T) {
	r := &v1alpha1.Rollout{}
	r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonHeld}}
	r.Status.Release = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, QueuedRevision: "v3"}
	for capacity, want := range map[v1alpha1.CapacityType]bool{v1alpha1.CapacityReplace: true, v1alpha1.CapacitySurge: false} {
		r.Status.Record.Capacity = capacity
		advice, err := strings.Join(New(r, time.Unix(1e9, 0)).Next, " "), Applicable(r, v1alpha1.ActionPromote, "")
		if strings.Contains(advice, "withdraw revision v3") != want || (err != nil) != want {
			t.Errorf("%s: got advice %q, and %v for a promotion", capacity, advice, err)
		}
	}
}

func TestRestartBehindHeldVersion(t *testing.T) {
	r := &v1alpha1.Rollout{}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing, QueuedRevision: "v3"}
	r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Name: "harm"}}
	if got := strings.Join(SubjectOf(r).queueNotes(r, time.Unix(1e9, 0)), " "); !strings.Contains(got, "the held version") {
		t.Errorf("got %q, want it to say that this may be the held version", got)
	}
	r.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonHeld}}
	if got := strings.Join(New(r, time.Unix(1e9, 0)).Next, " "); strings.Contains(got, "expedite") || !strings.Contains(got, "abort") {
		t.Errorf("got advice %q, want abort and not expedite", got)
	}
}

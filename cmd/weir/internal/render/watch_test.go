package render

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func snapshotOf(o explain.Object) (shot inspect.Snapshot) {
	shot.Subject = explain.SubjectOf(o)
	return shot
}

// watchText returns what watch prints about o in a pipe.
func watchText(o explain.Object) string {
	return strings.Join(logSections(snapshotOf(o), "", fixture.Noon), "\n")
}

// crowdedSnapshot returns a release that waits for an approval, with 200 canary pods of which one crashes.
func crowdedSnapshot(now time.Time) inspect.Snapshot {
	r := fixture.Rollout(v1alpha1.ReasonWaitingForApproval, "Release 2 is at step 1/2; waiting for approval sre 0/1; the weights are not confirmed", nil)
	r.Status.WaitingFor = "approval sre 0/1"
	r.Status.Release = v1alpha1.ReleaseStatus{
		Number: 2, Stage: v1alpha1.StageProgressing, ChangeAuthor: "山田太郎", Notices: []v1alpha1.Notice{{Message: "more calls to db"}},
		Gates: []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "sre", State: v1alpha1.GateWaiting, Deadline: &metav1.Time{Time: now.Add(time.Hour)}}},
	}
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "5%", Configured: "1%"}
	r.Status.Analysis = v1alpha1.AnalysisStatus{
		WindowEnd: &metav1.Time{Time: now.Add(-time.Minute)},
		Metrics:   []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass, CanaryValue: "0.1%", StableValue: "0.2%", Canary: "1/700", Stable: "9/6300"}},
	}
	pods := []inspect.Pod{{Name: "web-b-bad", Status: "CrashLoopBackOff", Health: inspect.Failing, Restarts: 3, Created: now}}
	for i := range 199 {
		pods = append(pods, inspect.Pod{Name: fmt.Sprint("web-b-", i), Status: "Running", Health: inspect.Ready, Created: now})
	}
	return inspect.Snapshot{
		State: snapshotOf(r).State, ReadAt: now,
		Versions: []inspect.Version{{Role: inspect.Canary, Revision: "b", Desired: 200, Ready: 199, Restarts: 3, Listed: true, Pods: pods}},
	}
}

func TestWatchFitsAnySize(t *testing.T) {
	ring, stale := fixture.Ring(), crowdedSnapshot(fixture.Noon.Add(-time.Minute))
	ring.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c-r1", From: "a"}}}}
	ring.Status.Restarting, stale.Err = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "d-1"}, errors.New("the API server has not answered")
	for name, tc := range map[string]struct {
		shot inspect.Snapshot
		// small is shown from 40 by 10 cells, and large from 60 by 24.
		small string
		large []string
	}{
		"Rollout": {crowdedSnapshot(fixture.Noon), "kubectl weir approve web sre -n shop --release 2", []string{
			"✕ web-b-bad CrashLoopBackOff 3 restarts", "199/200 ready", "Traffic █░", "canary 1%", "the release allows 5%", "not confirmed yet",
			"errors 0.1% (1/700) 0.2% (9/6300) Pass", "before this step", "more calls to db", "the weights are not confirmed",
		}},
		"Ring": {snapshotOf(ring), "kubectl weir approve wcr/shop next", []string{
			"us-1 · 1/2 up", "1 updated ✕ c-r2-0 down old 5.0.4", "↻ d-1 restarting", "? d-0 unknown", "has received nothing", "no preStop hook",
		}},
		"Stale": {stale, "Not live: last read 60s ago", []string{"has not answered", "199/200 ready"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, width := range []int{1, 11, 40, 60, 80, 200} {
				for _, height := range []int{1, 3, 10, 24, 70} {
					lines := Picture(tc.shot, "", terminal.Palette{}, fixture.Noon)(width, height)
					got := strings.Join(lines, "\n")
					if rows := terminal.Height(lines, width); rows == 0 || rows > height {
						t.Errorf("%d rows on a terminal of %d by %d:\n%s", rows, width, height, got)
					}
					if tc.shot.Err != nil && strings.Contains(got, "kubectl weir approve") {
						t.Errorf("old data asks for an approval:\n%s", got)
					}
					if width >= 40 && height >= 10 {
						fixture.WantTexts(t, got, tc.small)
					}
					if width >= 60 && height >= 24 {
						fixture.WantTexts(t, got, tc.large...)
					}
				}
			}
		})
	}
}

// TestWatchMissedWrites checks that a node that is up, but lacks data, does not look healthy.
func TestWatchMissedWrites(t *testing.T) {
	ring := fixture.Ring()
	ring.Status.Ill = []v1alpha1.DownNode{{Datacenter: "us-1", Pod: "c-r1-0", MissedWrites: true}}
	fixture.WantTexts(t, watchText(ring), "! c-r1-0 missed writes")
}

func TestWatchStuckRing(t *testing.T) {
	ring := fixture.Ring()
	ring.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitRing, Obstacle: v1alpha1.RingObstacle{Broken: true, From: v1alpha1.PodReference{Name: "c-r1-0", Datacenter: "us-1"}}}
	ring.Status.Release.Gates, ring.Status.CheckedAt = nil, &metav1.Time{Time: fixture.Noon.Add(-time.Hour)}
	fixture.WantTexts(t, watchText(ring), "Stuck", "x c-r1-0 up, broken connection current", "as of 60m ago", "kubectl weir abort")
}

func TestWatchStuckPromotion(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonPromoting, "", nil)
	r.Status.Release, r.Status.Wait = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StagePromoting}, v1alpha1.WaitStatus{Reason: v1alpha1.WaitStuck, Summary: "v2 cannot start"}
	fixture.WantTexts(t, watchText(r), "Stuck", "v2 cannot start", "kubectl weir abort")
}

func TestWatchKeepsFailure(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonRolledBack, "Revision w47g82kgb8 was rolled back: the analysis failed: errors: 9 bad of 179 (5%), limit 1%", nil)
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StageAborted, ChangeAuthor: "alice", ReleaseChange: v1alpha1.ReleaseChange{Change: "web 1.4.2 to 1.5.0, proxy 2.0.0 to 2.1.0"}}
	fixture.WantTexts(t, strings.Join(Picture(snapshotOf(r), "", terminal.Palette{}, fixture.Noon)(50, 9), "\n"), "limit 1%")
}

func TestWatchClusterFlags(t *testing.T) {
	shot := crowdedSnapshot(fixture.Noon)
	fixture.WantTexts(t, strings.Join(logSections(shot, " --context prod", fixture.Noon), "\n"), "--context prod")
}

func TestWatchGates(t *testing.T) {
	r, deadline := fixture.Rollout(v1alpha1.ReasonReleasing, "", nil), &metav1.Time{Time: fixture.Noon.Add(90 * time.Second)}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StageProgressing, Gates: []v1alpha1.GateStatus{
		{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: deadline, Message: "until " + deadline.UTC().Format(time.RFC3339)},
		{Type: v1alpha1.GateApproval, Name: "sre", State: v1alpha1.GateWaiting, Deadline: deadline, Message: "1 of 2", Approvers: []string{"bob"}},
		{Type: v1alpha1.GateJob, Name: "smoke", State: v1alpha1.GateWaiting, Job: "web-2", Deadline: deadline, Message: "runs"},
		{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData, Message: "needs metrics"},
	}}
	fixture.WantTexts(t, watchText(r), "o Soak time: 1m30s left", "! Approval sre: 1 of 2 (bob), times out in 2m", "o Job smoke: runs as job/web-2", "! Analysis: needs metrics")
}

func TestWatchShowsTheWaitingVersion(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonQueued, "", nil)
	r.Status.Release.Number = 2
	r.Status.Next.Revision = "fix"
	if view := watchText(r); !strings.Contains(view, "Waiting   fix") || strings.Contains(view, " release 2") {
		t.Errorf("want the next version instead of the last release, got:\n%s", view)
	}
}

// TestUserTextGetsNoPreconditions checks that precondition flags are added only to Weir's own commands, not to
// text from users.
func TestUserTextGetsNoPreconditions(t *testing.T) {
	r := fixture.Rollout(v1alpha1.ReasonHeld, "", func(r *v1alpha1.Rollout) {
		reference := words.Reference(r.Namespace, r.Name)
		r.Status.Release = v1alpha1.ReleaseStatus{
			Number: 1, Stage: v1alpha1.StageProgressing, ReleaseChange: v1alpha1.ReleaseChange{ChangeRef: "run " + words.Command("promote", reference)},
			Gates: []v1alpha1.GateStatus{{Message: "run " + words.Command("abort", reference)}},
		}
	})
	if notice := explain.SubjectOf(r).Notice(v1alpha1.EventStarted, "", fixture.Noon); strings.Contains(notice.Details[0], "--release") {
		t.Errorf("the chat says %q", notice.Details[0])
	}
	if view := watchText(r); strings.Count(view, "--release 1") != 1 {
		t.Errorf("watch shows %q", view)
	}
}

func TestChangeLogPrintsWhatHasChanged(t *testing.T) {
	var out strings.Builder
	log := ChangeLog(&out, "")
	for _, tc := range []struct{ state, measured, want, not string }{
		{v1alpha1.ReasonWaitingForApproval, "24%", "kubectl weir approve", "26%"},
		{v1alpha1.ReasonWaitingForApproval, "24%", "", "shop/web"},
		{v1alpha1.ReasonWaitingForApproval, "26%", "measured 26%", "kubectl weir approve"},
		{v1alpha1.ReasonHeld, "26%", "measured 26%", "24%"},
	} {
		r := fixture.Rollout(tc.state, "It waits.", waitingForApproval)
		r.Status.Exposure.Measured = tc.measured
		out.Reset()
		if err := log(snapshotOf(r), fixture.Noon); err != nil || !strings.Contains(out.String(), tc.want) || strings.Contains(out.String(), tc.not) {
			t.Errorf("%+v: got %v and:\n%s", tc, err, &out)
		}
	}
}

func TestListShowsNoOutdatedShare(t *testing.T) {
	for stage, want := range map[v1alpha1.Stage]string{v1alpha1.StageProgressing: "0%,1%", v1alpha1.StageAborted: "0%,", v1alpha1.StageAdopting: ","} {
		r := fixture.Rollout(v1alpha1.ReasonReleasing, "", nil)
		r.Status.Release.Stage, r.Status.Exposure = stage, v1alpha1.ExposureStatus{Configured: "0%", Measured: "1%"}
		if _, rows := (List{}).States([]*explain.Subject{explain.SubjectOf(r)}, fixture.Noon); strings.Join(rows[0][3:5], ",") != want {
			t.Errorf("%s: got %q, want the weight and share %q", stage, rows[0], want)
		}
	}
}

// TestWatchDropsLogsFirst checks that the command for the logs never displaces the state of the pods.
func TestWatchDropsLogsFirst(t *testing.T) {
	shot := crowdedSnapshot(fixture.Noon)
	shot.Subject.Object.(*v1alpha1.Rollout).Status.Canary = v1alpha1.RevisionStatus{Revision: "b", Replicas: 200}
	picture := Picture(shot, "", terminal.Palette{}, fixture.Noon)
	for height := 1; height < 40; height++ {
		if got := strings.Join(picture(60, height), "\n"); strings.Contains(got, "kubectl logs") && !strings.Contains(got, "CrashLoopBackOff") {
			t.Errorf("%d rows have room for the logs, but not for the pod that crashes:\n%s", height, got)
		}
	}
	fixture.WantTexts(t, strings.Join(picture(60, 40), "\n"), "kubectl logs")
	fixture.WantTexts(t, watchText(shot.Subject.Object), "kubectl logs")
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/cli/terminal"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// watchText returns what watch prints about r in a pipe.
func watchText(r *v1alpha1.Rollout) string { return snapshot{subject: explain.SubjectOf(r)}.text(noon) }

// crowdedSnapshot returns a release that waits for an approval, with 200 canary pods of which one crashes.
func crowdedSnapshot(now time.Time) snapshot {
	r := rolloutIn(v1alpha1.ReasonWaitingForApproval, "Release 2 is at step 1/2; waiting for approval sre 0/1; the weights are not confirmed", nil)
	r.Status.WaitingFor = "approval sre 0/1"
	r.Status.Release = v1alpha1.ReleaseStatus{
		Number: 2, Stage: v1alpha1.StageProgressing, ChangeAuthor: "山田太郎", Notices: []v1alpha1.Notice{{Message: "more calls to db"}},
		Gates: []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: "sre", State: v1alpha1.GateWaiting, Deadline: &metav1.Time{Time: now.Add(time.Hour)}}},
	}
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "5%", Configured: "1%"}
	r.Status.Analysis = v1alpha1.AnalysisStatus{
		WindowEnd: &metav1.Time{Time: now.Add(-time.Minute)},
		Metrics:   []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass, Canary: "1/700", Stable: "9/6300"}},
	}
	pods := []inspect.Pod{{Name: "web-b-bad", Status: "CrashLoopBackOff", Health: inspect.Failing, Restarts: 3, Created: now}}
	for i := range 199 {
		pods = append(pods, inspect.Pod{Name: fmt.Sprint("web-b-", i), Status: "Running", Health: inspect.Ready, Created: now})
	}
	return snapshot{
		subject: explain.SubjectOf(r), state: releaseState{outcome: outcomeWaiting}, readAt: now,
		versions: []inspect.Version{{Role: inspect.Canary, Revision: "b", Desired: 200, Ready: 199, Restarts: 3, Listed: true, Pods: pods}},
	}
}

func TestWatchFitsAnySize(t *testing.T) {
	ring, stale := shopRing(), crowdedSnapshot(noon.Add(-time.Minute))
	ring.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "c-r1", From: "a"}}}}
	ring.Status.Restarting, stale.err = &v1alpha1.RestartingNode{Datacenter: "eu-1", Pod: "d-1"}, errSilent
	for name, tc := range map[string]struct {
		shot snapshot
		// small is shown from 40 by 10 cells, and large from 60 by 24.
		small string
		large []string
	}{
		"Rollout": {crowdedSnapshot(noon), "kubectl weir approve web sre -n shop --release 2", []string{
			"✕ web-b-bad CrashLoopBackOff 3 restarts", "199/200 ready", "Traffic █░", "canary 1% · allowed 5%", "accepted unknown",
			"canary 1/700 stable 9/6300", "before this step", "more calls to db", "the weights are not confirmed",
		}},
		"Ring": {snapshot{subject: explain.SubjectOf(ring)}, "kubectl weir approve wcr/shop next", []string{
			"us-1 · 1/2 up", "1 updated ✕ c-r2-0 down old 5.0.4", "↻ d-1 restarting", "? d-0 unknown", "has received nothing", "no preStop hook",
		}},
		"Stale": {stale, "Not live: last read 60s ago", []string{"has not answered", "199/200 ready"}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, width := range []int{1, 11, 40, 60, 80, 200} {
				for _, height := range []int{1, 3, 10, 24, 70} {
					lines := tc.shot.picture(terminal.Palette{}, noon)(width, height)
					got := strings.Join(lines, "\n")
					if rows := terminal.Height(lines, width); rows == 0 || rows > height {
						t.Errorf("%d rows on a terminal of %d by %d:\n%s", rows, width, height, got)
					}
					if tc.shot.err != nil && strings.Contains(got, "kubectl weir approve") {
						t.Errorf("old data asks for an approval:\n%s", got)
					}
					if width >= 40 && height >= 10 {
						wantTexts(t, got, tc.small)
					}
					if width >= 60 && height >= 24 {
						wantTexts(t, got, tc.large...)
					}
				}
			}
		})
	}
}

// TestWatchMissedWrites checks that a node that is up, but lacks data, does not look healthy.
func TestWatchMissedWrites(t *testing.T) {
	ring := shopRing()
	ring.Status.Ill = []v1alpha1.DownNode{{Datacenter: "us-1", Pod: "c-r1-0", MissedWrites: true}}
	wantTexts(t, snapshot{subject: explain.SubjectOf(ring)}.text(noon), "! c-r1-0 missed writes")
}

func TestWatchStuckRing(t *testing.T) {
	ring := shopRing()
	ring.Status.Conditions[0].Message = "d-0 (eu-1) has received nothing from c-r1-0 (us-1)."
	ring.Status.Release.Gates, ring.Status.CheckedAt = nil, &metav1.Time{Time: noon.Add(-time.Hour)}
	wantTexts(t, snapshot{subject: explain.SubjectOf(ring)}.text(noon), "Stuck", "x c-r1-0 up, broken connection current", "as of 60m ago", "kubectl weir abort")
}

func TestWatchStuckPromotion(t *testing.T) {
	r := rolloutIn(v1alpha1.ReasonPromoting, "", nil)
	r.Status.Release, r.Status.WaitingFor = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StagePromoting}, "canary pods to be available: exceeded quota"
	wantTexts(t, watchText(r), "Stuck", "continues when its pods can start", "kubectl weir abort")
}

func TestWatchKeepsFailure(t *testing.T) {
	r := rolloutIn(v1alpha1.ReasonRolledBack, "Revision w47g82kgb8 was rolled back: the analysis failed: errors: 9 bad of 179 (5%), limit 1%", nil)
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StageAborted, ChangeAuthor: "alice", ReleaseChange: v1alpha1.ReleaseChange{Change: "web 1.4.2 to 1.5.0, proxy 2.0.0 to 2.1.0"}}
	wantTexts(t, strings.Join(snapshot{subject: explain.SubjectOf(r)}.picture(terminal.Palette{}, noon)(50, 9), "\n"), "limit 1%")
}

func TestWatchClusterFlags(t *testing.T) {
	shot := crowdedSnapshot(noon)
	shot.clusterFlags = " --context prod"
	wantTexts(t, shot.text(noon), "--context prod")
}

func TestWatchGates(t *testing.T) {
	r, deadline := rolloutIn(v1alpha1.ReasonReleasing, "", nil), &metav1.Time{Time: noon.Add(90 * time.Second)}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 2, Stage: v1alpha1.StageProgressing, Gates: []v1alpha1.GateStatus{
		{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: deadline, Message: "until " + deadline.UTC().Format(time.RFC3339)},
		{Type: v1alpha1.GateApproval, Name: "sre", State: v1alpha1.GateWaiting, Deadline: deadline, Message: "1 of 2", Approvers: []string{"bob"}},
		{Type: v1alpha1.GateJob, Name: "smoke", State: v1alpha1.GateWaiting, Job: "web-2", Message: "runs"},
		{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData, Message: "needs metrics"},
	}}
	wantTexts(t, watchText(r), "o Soak time: 1m30s left", "! Approval sre: 1 of 2 (bob), times out in 1m", "o Job smoke: runs (job/web-2)", "! Analysis: needs metrics")
}

func TestWatchPrintsChangesAndErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		shot := crowdedSnapshot(began)
		ctx, cancel := context.WithTimeout(t.Context(), 7*time.Minute)
		defer cancel()
		var out strings.Builder
		var hung bool
		err := (&session{out: &out}).follow(ctx, withLeader(stoppedLeader), true, func(ctx context.Context) snapshot {
			switch minute := int(time.Since(began).Minutes()); {
			case minute == 2:
				return snapshot{err: errors.New("connection refused")}
			case minute == 4 && !hung:
				hung = true
				<-ctx.Done()
			case minute == 5:
				return snapshot{err: apierrors.NewNotFound(schema.GroupResource{Resource: "rollouts"}, "web")}
			}
			return shot
		})
		if !apierrors.IsNotFound(err) {
			t.Errorf("--until-end returned %v for a deleted Rollout", err)
		}
		got := strings.Split(strings.TrimSpace(out.String()), "\n\n")
		want := []string{"The controller is down", "connection refused", "199/200", "has not answered", "199/200", "not found"}
		if len(got) != len(want) {
			t.Fatalf("printed %d times, want %d:\n%s", len(got), len(want), &out)
		}
		for i := range want {
			wantTexts(t, got[i], want[i])
		}
	})
}

func TestWatchReadsManyPodsLessOften(t *testing.T) {
	for pods, want := range map[int]int{10: 30, 100: 10, 5000: 6} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute-time.Millisecond)
			defer cancel()
			shot := crowdedSnapshot(time.Now())
			shot.versions[0].Pods = make([]inspect.Pod, pods)
			var out strings.Builder
			var reads atomic.Int32
			err := (&session{out: &out}).follow(ctx, withLeader(runningLeader), false, func(ctx context.Context) snapshot {
				reads.Add(1)
				slow, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				<-slow.Done()
				return shot
			})
			if got := int(reads.Load()); err != nil || got != want || strings.Contains(out.String(), "Not live") {
				t.Errorf("%d pods: got %d reads in a minute and error %v, want %d and a live view:\n%s", pods, got, err, want, &out)
			}
		})
	}
}

package gate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// TestJobGate checks the state of a Job gate, and whether approval is requested in that state.
func TestJobGate(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	job := func(state gate.JobState, age time.Duration, why string) gate.Job {
		return gate.Job{Name: "web-smoke-1", State: state, Created: now.Add(-age), Why: why}
	}
	passed := []v1alpha1.GateStatus{{Type: v1alpha1.GateJob, Name: "smoke", State: v1alpha1.GatePassed}}
	until := func(at time.Time) *metav1.Time { return gate.Second(at) }
	cases := map[string]struct {
		reason   string
		job      gate.Job
		recorded []v1alpha1.GateStatus
		want     v1alpha1.GateStatus
		asked    bool
		again    time.Time
	}{
		"Missing": {reason: "A missing Job is about to be created.", job: job("", 0, ""),
			want: v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Message: "is about to begin"}},
		"Barred": {reason: "A barred Job is polled, because CronJobs are not watched.", job: job(gate.JobBarred, 0, `CronJob "x" to exist`),
			want:  v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Reason: v1alpha1.GateCannotRun, Message: `waits for CronJob "x" to exist`},
			again: now.Add(15 * time.Second)},
		"Running": {reason: "A Job may run until the gate's timeout.", job: job(gate.JobRunning, time.Minute, ""),
			want:  v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Message: "runs, until 2026-01-01T12:14:00Z at the latest", Deadline: until(now.Add(14 * time.Minute))},
			again: now.Add(14 * time.Minute)},
		"Late": {reason: "A Job that exceeds the gate's timeout has failed.", job: job(gate.JobRunning, 15*time.Minute, "none of its pods runs"),
			want: v1alpha1.GateStatus{State: v1alpha1.GateFailed, Deadline: until(now),
				Message: "job smoke was not complete within 15m: none of its pods runs; 'kubectl describe job/web-smoke-1 -n shop' shows its events"}},
		"OwnDeadline": {reason: "The Job's template may set a shorter deadline. The log is saved.",
			job: gate.Job{Name: "web-smoke-1", State: gate.JobRunning, Created: now.Add(-time.Minute), Timeout: time.Minute, Log: "job/web-smoke-1"},
			want: v1alpha1.GateStatus{State: v1alpha1.GateFailed, Deadline: until(now),
				Message: "job smoke was not complete within 1m; 'kubectl describe job/web-smoke-1 -n shop' shows the last lines of its log"}},
		"Pending": {reason: "A newly created pod may be pending.", job: gate.Job{Name: "web-smoke-1", State: gate.JobRunning, Created: now, Pending: true},
			want: v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Message: "is about to begin"}, again: now.Add(15 * time.Second)},
		"NeverStarted": {reason: "A test that has not run says nothing about the version.",
			job:   gate.Job{Name: "web-smoke-1", State: gate.JobRunning, Created: now.Add(-time.Hour), Pending: true, Why: "none of its pods runs"},
			want:  v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Reason: v1alpha1.GateCannotRun, Message: "cannot run: none of its pods runs"},
			again: now.Add(15 * time.Second)},
		"StartedLate": {reason: "The timeout counts from the start of the test.",
			job:   gate.Job{Name: "web-smoke-1", State: gate.JobRunning, Created: now.Add(-time.Hour), Started: now.Add(-time.Minute)},
			want:  v1alpha1.GateStatus{State: v1alpha1.GateWaiting, Message: "runs, until 2026-01-01T12:14:00Z at the latest", Deadline: until(now.Add(14 * time.Minute))},
			again: now.Add(14 * time.Minute)},
		"FailedWithoutLog": {reason: "No log command is suggested if there is no log.", job: job(gate.JobFailed, time.Minute, "BackoffLimitExceeded"),
			want: v1alpha1.GateStatus{State: v1alpha1.GateFailed, Message: "job smoke has failed: BackoffLimitExceeded; 'kubectl describe job/web-smoke-1 -n shop' shows its events"}},
		"Failed": {reason: "Users get the command that shows the Job's log.", job: gate.Job{Name: "web-smoke-1", State: gate.JobFailed, Why: "BackoffLimitExceeded", Log: "job/web-smoke-1"},
			want: v1alpha1.GateStatus{State: v1alpha1.GateFailed, Message: "job smoke has failed: BackoffLimitExceeded; 'kubectl logs job/web-smoke-1 -n shop' shows its log"}},
		"Complete": {reason: "Approval is requested after the Job has passed.", job: job(gate.JobComplete, time.Hour, ""),
			want: v1alpha1.GateStatus{State: v1alpha1.GatePassed}, asked: true},
		"PassedAndGone": {reason: "A Job that has passed need not run again.", job: job("", 0, ""), recorded: passed,
			want: v1alpha1.GateStatus{State: v1alpha1.GatePassed}, asked: true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			terms := gate.TermsOf(&v1alpha1.Gates{
				Jobs:      []v1alpha1.JobGate{{Name: "smoke", Timeout: "15m"}},
				Approvals: []v1alpha1.ApprovalGate{{Name: "qa"}},
			}, nil, gate.Partial)
			step := gate.Step{Terms: terms, Now: now, Since: now.Add(-time.Hour), Recorded: tc.recorded, Namespace: "shop", Jobs: []gate.Job{tc.job}}
			standing := step.Evaluate()
			tc.want.Type, tc.want.Name, tc.want.Job = v1alpha1.GateJob, "smoke", "web-smoke-1"
			if diff := cmp.Diff(tc.want, standing.Gates[0].GateStatus); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			if asked := standing.Gates[1].AskedAt != nil; asked != tc.asked {
				t.Errorf("%s approval is requested: %t", tc.reason, asked)
			}
			if !standing.LookAgain.Equal(tc.again) {
				t.Errorf("%s is evaluated again at %s, not %s", tc.reason, standing.LookAgain, tc.again)
			}
		})
	}
}

// TestJobName checks that Job names are unique per release and gate, and are valid label values.
func TestJobName(t *testing.T) {
	r := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "u1"}}
	name := func(release int64, revision, of string) string {
		return gate.JobName(r, &v1alpha1.RolloutStatus{Release: v1alpha1.ReleaseStatus{Number: release}, Canary: v1alpha1.RevisionStatus{Revision: revision}}, of)
	}
	names := map[string]bool{name(1, "a", "x"): true, name(2, "a", "x"): true, name(1, "b", "x"): true, name(1, "a", "y"): true}
	if len(names) != 4 || !strings.HasPrefix(name(1, "a", "x"), "web-x-") {
		t.Errorf("the names do not tell Jobs apart: %v", names)
	}
	r.Name = strings.Repeat("a", 45) + ".b"
	if long := name(1, "a", strings.Repeat("x", 63)); len(long) > 63 || strings.Contains(long, ".-") {
		t.Errorf("%s is not a valid Job name", long)
	}
}

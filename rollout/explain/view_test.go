package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func ready(state string) []metav1.Condition {
	return []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state}}
}

// edit modifies the Rollout of a test case.
type edit func(*v1alpha1.RolloutSpec, *v1alpha1.RolloutStatus)

// check applies each edit to a Rollout at the second default step, and compares the result of show with its key.
func check(t *testing.T, show func(*Subject, time.Time) string, cases map[string]edit) {
	t.Helper()
	for want, apply := range cases {
		r := &v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{
			Conditions: ready(v1alpha1.ReasonReleasing), Record: v1alpha1.Record{Replicas: 8},
			Stable: v1alpha1.RevisionStatus{Revision: "w6", Replicas: 4}, Canary: v1alpha1.RevisionStatus{Revision: "w7"},
			Release: v1alpha1.ReleaseStatus{Number: 7, Stage: v1alpha1.StageProgressing, StepIndex: 1},
		}}
		r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
		apply(&r.Spec, &r.Status)
		if got := show(SubjectOf(r), noon); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func inState(state string) edit {
	return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Conditions = ready(state) }
}

func fails(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
	st.Conditions, st.Release.Stage = ready(v1alpha1.ReasonRolledBack), v1alpha1.StageAborted
}

func stepsText(s *Subject, now time.Time) string {
	marks := map[StepState]string{StepDone: "+", StepCurrent: ">", StepWaiting: "!", StepFailed: "x", StepPending: ""}
	var all []string
	for _, step := range s.View(now).Steps {
		all = append(all, strings.TrimSpace(marks[step.State]+step.Label+" "+step.Name))
	}
	return strings.Join(all, ", ")
}

func TestSteps(t *testing.T) {
	check(t, stepsText, map[string]edit{
		"+1%, !5%, 25%, 50%, 100%":    inState(v1alpha1.ReasonHeld),
		"+1%, x5%, 25%, 50%, 100%":    fails,
		"+1%, +5%, +25%, +50%, +100%": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Release.Stage = v1alpha1.StagePromoting },
		"+1%, +5%, +25%, +50%, >100%": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Revert, st.Release.StepIndex = true, 4
		},
		"": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Class.Name = "unreadable" },
		"+1%, >5%, 25%, 50%, 100%": func(spec *v1alpha1.RolloutSpec, _ *v1alpha1.RolloutStatus) {
			spec.Capacity = &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}
		},
		"+1 of 8 pods, >2 of 8 pods, 4 of 8 pods, 8 of 8 pods": func(spec *v1alpha1.RolloutSpec, _ *v1alpha1.RolloutStatus) {
			spec.Traffic, spec.WorkloadRef.Kind = nil, v1alpha1.KindStatefulSet
		},
		"+1 of 8 pods, >2 of 8 pods, rolling update": func(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			spec.Traffic, st.Record.Capacity = nil, v1alpha1.CapacityReplace
		},
		"+1%, +5%, +25%, xrolling update": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Stage, st.Record.Capacity, st.Record.RollingUpdate = v1alpha1.StageRollingBack, v1alpha1.CapacityReplace, true
		},
	})
}

func TestRingWithoutMetrics(t *testing.T) {
	r := &v1alpha1.CassandraRollout{}
	r.Status.Conditions, r.Status.Release.Stage = ready(v1alpha1.ReasonWaitingForEvidence), v1alpha1.StageProgressing
	r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
	if got := SubjectOf(r).Standing(noon).Badge.Text; got != "Stuck" {
		t.Errorf("got the state %s, want Stuck", got)
	}
}

func TestVerdict(t *testing.T) {
	passed := func(stage v1alpha1.Stage, sinceStep time.Duration) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Stage, st.Release.VerifiedAt = stage, &metav1.MicroTime{Time: noon}
			st.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictPass, WindowEnd: &metav1.Time{Time: noon.Add(sinceStep)}}
		}
	}
	check(t, func(s *Subject, _ time.Time) string { return s.View(noon).Evidence.Verdict.Text }, map[string]edit{
		"Pass": passed(v1alpha1.StageProgressing, time.Minute), "Earlier pass": passed(v1alpha1.StageProgressing, -time.Minute), "": passed(v1alpha1.StageIdle, 0),
	})
}

func TestTimeLeft(t *testing.T) {
	check(t, func(s *Subject, now time.Time) string { return s.View(now).TimeLeft }, map[string]edit{
		"":             inState(v1alpha1.ReasonPaused),
		"at least 20m": inState(v1alpha1.ReasonReleasing),
		"at least 40s": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.StepIndex, st.Release.Gates = 4, []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, Deadline: &metav1.Time{Time: noon.Add(47 * time.Second)}}}
		},
	})
}

func TestPlannedTimeLeft(t *testing.T) {
	after := func(d time.Duration) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.VerifiedAt = &metav1.MicroTime{Time: noon.Add(-d)}
			st.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, Name: "counters", Deadline: &metav1.Time{Time: noon.Add(time.Hour)}}}
		}
	}
	check(t, func(s *Subject, now time.Time) string {
		v := s.View(now)
		v.SetPlan([]time.Duration{time.Hour, 6 * time.Minute, 4 * time.Minute})
		return v.TimeLeft
	}, map[string]edit{"about 10m": after(time.Second), "about 4m": after(6 * time.Minute), "at least 4m": after(time.Hour)})
}

func TestDeadline(t *testing.T) {
	waits := func(reason v1alpha1.WaitReason, estimate time.Duration) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Wait = v1alpha1.WaitStatus{Reason: reason, Until: &metav1.Time{Time: noon.Add(6*time.Minute - time.Second)}}
			st.Analysis.EstimatedTime = &metav1.Time{Time: noon.Add(estimate)}
		}
	}
	check(t, func(s *Subject, now time.Time) string { return s.View(now).Deadline.Relative(now) }, map[string]edit{
		"ends in 6m": waits(v1alpha1.WaitHold, 0), "expected to end in 2m": waits(v1alpha1.WaitAnalysis, 2*time.Minute), "times out in 6m": waits(v1alpha1.WaitAnalysis, time.Hour),
	})
}

func TestApproverSeesSuspicion(t *testing.T) {
	r := pay(func(r *v1alpha1.Rollout) { r.Status.Analysis.Reason = evidence.ReasonLooksWorse })
	if got := SubjectOf(r).View(noon).Detail; !strings.Contains(got, "signs of a fault") {
		t.Errorf("got the detail %q", got)
	}
}

func TestLooksWorse(t *testing.T) {
	found := func(verdict v1alpha1.VerdictValue, reason string) edit {
		return func(spec *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions = append(st.Conditions, metav1.Condition{Type: v1alpha1.ConditionReleased, Reason: v1alpha1.ReasonReleasing})
			st.Wait.Reason, st.Analysis.Verdict, st.Analysis.Reason = v1alpha1.WaitHold, verdict, reason
			if verdict == v1alpha1.VerdictFail {
				spec.Analysis = &v1alpha1.Analysis{Enforcement: v1alpha1.EnforcementReport}
			}
		}
	}
	check(t, func(s *Subject, now time.Time) string {
		v := s.View(now)
		return fmt.Sprintf("%s, %.40s", v.Badge.Text, v.Actions[0].Note)
	}, map[string]edit{
		"Releasing, Nothing to do: Weir continues by itself.":   found(v1alpha1.VerdictPass, ""),
		"Looks worse, Check the evidence. Weir keeps comparing": found(v1alpha1.VerdictPass, evidence.ReasonLooksWorse),
		"Looks worse, Check the evidence. The analysis only re": found(v1alpha1.VerdictFail, ""),
	})
}

func TestAge(t *testing.T) {
	asked := func(gate v1alpha1.GateType) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.StartTime = &metav1.Time{Time: noon.Add(-time.Hour)}
			st.Release.Gates = []v1alpha1.GateStatus{{Type: gate, State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: noon.Add(-time.Minute)}}}
		}
	}
	check(t, func(s *Subject, now time.Time) string { return s.View(now).Age.Relative(now) }, map[string]edit{"asked 1m ago": asked(v1alpha1.GateApproval), "began 1h ago": asked(v1alpha1.GateAnalysis)})
}

func TestVersions(t *testing.T) {
	pod := func(image string) *corev1.PodSpec {
		return &corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: image}}}
	}
	release := func(image string, result v1alpha1.ReleaseResult, next string) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Images, st.Next.Revision = template.Images(pod("a/web:1"), pod(image)), next
			if result != "" {
				st.Release.Stage, st.History = v1alpha1.StageIdle, []v1alpha1.HistoryEntry{{Number: 7, Revision: "w7", Result: result}}
			}
			if result == v1alpha1.ResultPromoted {
				st.Stable.Revision = "w7"
			}
		}
	}
	check(t, func(s *Subject, _ time.Time) string { return strings.TrimSpace(fmt.Sprintln(s.versions())) }, map[string]edit{
		"1 2": release("a/web:2", "", ""), "w6 w7": release("a/web:1", "", ""),
		"web:1 app:1": release("a/app:1", "", ""), "a/web:1 b/web:1": release("b/web:1", "", ""),
		"2": release("a/web:2", v1alpha1.ResultPromoted, ""), "1 w8": release("a/web:2", v1alpha1.ResultRolledBack, "w8"),
	})
}

func TestRingSteps(t *testing.T) {
	r := &v1alpha1.CassandraRollout{Status: v1alpha1.CassandraRolloutStatus{
		Conditions: ready(v1alpha1.ReasonReleasing), Datacenter: "b", Updated: "0/1",
		Nodes: []v1alpha1.CassandraNodeStatus{{Datacenter: "a", Updated: true}, {Datacenter: "b"}, {Datacenter: "c"}, {Datacenter: "d", Updated: true}},
	}}
	r.Status.Release.Stage = v1alpha1.StageProgressing
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}, {Name: "e"}}
	r.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "7m"}}}
	s := SubjectOf(r)
	if got, want := stepsText(s, noon)+"; "+s.View(noon).TimeLeft, "+a 1/1, >b 0/1, c 0/1, d no change, e unknown; at least 14m"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestNextStep checks the status, the badge and the first action.
func TestNextStep(t *testing.T) {
	const idle, running = v1alpha1.StageIdle, v1alpha1.StageProgressing
	degraded := func(r *v1alpha1.Rollout) {
		r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue})
	}
	promoted := func(r *v1alpha1.Rollout) {
		degraded(r)
		r.Status.History = []v1alpha1.HistoryEntry{{Number: 7, Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "w0", EndTime: &metav1.Time{Time: noon.Add(-24 * time.Hour)}}}
	}
	crashes := func(r *v1alpha1.Rollout) {
		promoted(r)
		r.Status.Wait.Remedy = "Read the logs."
		r.Status.Release.PodFailures.LastTime = &metav1.Time{Time: noon.Add(time.Minute)}
	}
	asks := func(r *v1alpha1.Rollout) { r.Status.Release.Gates = pay(nil).Status.Release.Gates }
	for name, tc := range map[string]struct {
		state       string
		stage       v1alpha1.Stage
		reason      v1alpha1.WaitReason
		edit        func(*v1alpha1.Rollout)
		badge, next string
		needsPerson bool
	}{
		"Routine":           {"Releasing", running, v1alpha1.WaitPods, nil, "Releasing", "Nothing to do", false},
		"TooLong":           {"Releasing", running, v1alpha1.WaitPods, func(r *v1alpha1.Rollout) { r.Status.Wait.Until = &metav1.Time{Time: noon.Add(-time.Hour)} }, "Releasing", "weir watch", false},
		"UnknownReason":     {"Releasing", running, "Future", nil, "Releasing", "weir watch", false},
		"Stuck":             {"Releasing", running, v1alpha1.WaitStuck, nil, "Stuck", "Push a fix", false},
		"ShortGap":          {"WaitingForEvidence", running, v1alpha1.WaitMissingData, nil, "No metrics", "continues by itself", false},
		"TimedOut":          {"Held", running, v1alpha1.WaitTimedOut, nil, "Held", "weir abort", true},
		"Crashes":           {"Stable", idle, v1alpha1.WaitNothing, crashes, "Degraded", "weir undo pay -n shop --release 7", true},
		"DownLongAfter":     {"ServiceDown", idle, v1alpha1.WaitNothing, promoted, "Service down", "get pods -n shop", true},
		"StuckAndAsks":      {"Releasing", running, v1alpha1.WaitStuck, asks, "Needs approval", "Push a fix", true},
		"DownAndAsks":       {"ServiceDown", running, v1alpha1.WaitApproval, asks, "Service down", "weir approve", true},
		"DownAndPaused":     {"ServiceDown", running, v1alpha1.WaitPaused, func(r *v1alpha1.Rollout) { r.Spec.Paused = true }, "Service down", "weir resume", true},
		"DegradedAndAsks":   {"WaitingForApproval", running, v1alpha1.WaitApproval, func(r *v1alpha1.Rollout) { asks(r); degraded(r) }, "Degraded", "get pods", true},
		"DegradedAndFrozen": {"Frozen", running, v1alpha1.WaitFrozen, degraded, "Degraded", "get pods", true},
		"DegradedInRelease": {"Releasing", running, v1alpha1.WaitHold, degraded, "Degraded", "get pods -n shop", true},
	} {
		r := waitsIn(pay(nil), tc.state, tc.stage, tc.reason)
		if tc.edit != nil {
			tc.edit(r)
		}
		if v := SubjectOf(r).View(noon); v.Badge.Text != tc.badge || v.NeedsPerson != tc.needsPerson || !strings.Contains(v.Actions[0].String(), tc.next) {
			t.Errorf("%s: got %+v and %q", name, v.Standing, v.Actions)
		}
	}
}

func TestApprovalHidesNoFault(t *testing.T) {
	for _, w := range []v1alpha1.WaitStatus{
		{Reason: v1alpha1.WaitRegion, Summary: "A region is lost"},
		{Reason: v1alpha1.WaitRing, Summary: "A connection is cut", Obstacle: v1alpha1.RingObstacle{Broken: true}},
		{Reason: v1alpha1.WaitRing, Summary: "A node is down", Obstacle: v1alpha1.RingObstacle{Type: "NodeDown"}},
	} {
		r := &v1alpha1.CassandraRollout{}
		r.Status.Conditions, r.Status.Wait, r.Status.Release.ReleaseStatus = ready(v1alpha1.ReasonReleasing), w, pay(nil).Status.Release
		if v := SubjectOf(r).View(noon); v.Headline != w.Summary || v.Actions[1].Decision != v1alpha1.ActionApprove {
			t.Errorf("%s: got %q and %q", w.Summary, v.Headline, v.Actions)
		}
	}
}

func TestHarmOffersBothDecisions(t *testing.T) {
	r := waitsIn(pay(nil), v1alpha1.ReasonHeld, v1alpha1.StageProgressing, v1alpha1.WaitTimedOut)
	st := &r.Status
	st.Release.VerifiedAt, st.Canary.Replicas, st.Canary.AvailableReplicas = nil, 1, 1
	st.Release.Gates = append(st.Release.Gates, gate.HarmGate("requests are missing", "pay").GateStatus)
	v := SubjectOf(r).View(noon)
	for _, action := range []v1alpha1.ApprovalAction{v1alpha1.ActionPromote, v1alpha1.ActionAbort} {
		if !slices.ContainsFunc(v.Actions, func(a Action) bool { return a.Decision == action }) || !slices.ContainsFunc(v.Buttons(), func(d Decision) bool { return d.Action == action }) {
			t.Errorf("%s is missing from %q or %v", action, v.Actions, v.Buttons())
		}
	}
	summary, _ := v.Summary(noon)
	if v.NothingToDo || v.Headline != st.Wait.Summary || strings.Contains(summary, "approval") {
		t.Errorf("got %q and %q, and nothing to do: %t", v.Headline, summary, v.NothingToDo)
	}
}

func TestFindingPrecedesRoutineWait(t *testing.T) {
	r := waitsIn(pay(nil), v1alpha1.ReasonReleasing, v1alpha1.StageProgressing, v1alpha1.WaitHold)
	r.Status.Conditions = append(r.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Message: "Pods crash"})
	v := SubjectOf(r).View(noon)
	expectLines(t, []string{"Pods crash", "Summary.", "Pods crash."}, append([]string{v.Headline, v.Detail}, New(r, noon).Warnings...))
}

func TestNoticeKeepsRisks(t *testing.T) {
	r := waitsIn(pay(nil), v1alpha1.ReasonHeld, v1alpha1.StageProgressing, v1alpha1.WaitTimedOut)
	r.Spec.WorkloadRef.Kind = v1alpha1.KindStatefulSet
	if got := SubjectOf(r).Notice(v1alpha1.EventHeld, "", noon).Commands[0]; !strings.Contains(got.Purpose, "data is not restored") {
		t.Errorf("got %q, without the risk of a rollback", got)
	}
}

func TestLostRegionIsNotOverdue(t *testing.T) {
	for reason, node := range map[v1alpha1.WaitReason]string{v1alpha1.WaitRegion: "UN", "": "?N"} {
		r := &v1alpha1.CassandraRollout{}
		r.Status.Conditions, r.Status.Wait.Reason, r.Status.Nodes = ready(v1alpha1.ReasonReleasing), reason, []v1alpha1.CassandraNodeStatus{{State: node}}
		r.Status.Release.ReleaseStatus = pay(nil).Status.Release
		r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: &metav1.Time{Time: noon}}}
		if SubjectOf(r).IsOverdue(noon.Add(time.Hour)) {
			t.Errorf("with the reason %q, the controller is blamed", reason)
		}
	}
}

func TestUntouchedNodeIsNotNew(t *testing.T) {
	r := &v1alpha1.CassandraRollout{}
	r.Status.Nodes = []v1alpha1.CassandraNodeStatus{{Name: "db-0", Datacenter: "eu", Updated: true}}
	expectLines(t, []string{"current"}, Nodes(r, "eu")[0][6:7])
}

func TestOutageAfterPromotion(t *testing.T) {
	promoted := func(ago time.Duration, tool v1alpha1.WorkloadStatus) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions, st.Release.Stage, st.Workload = ready(v1alpha1.ReasonServiceDown), v1alpha1.StageIdle, tool
			st.History = []v1alpha1.HistoryEntry{{Number: 7, Result: v1alpha1.ResultPromoted, Replaced: "w5", Core: "c6", EndTime: &metav1.Time{Time: noon.Add(-ago)}}}
		}
	}
	check(t, func(s *Subject, now time.Time) string { a := s.View(now).Actions[0]; return a.Purpose + a.Note }, map[string]edit{
		"To go back to the version before w6":      promoted(2*time.Minute, v1alpha1.WorkloadStatus{}),
		"If w6 is the cause, run 'helm rollback'.": promoted(time.Second, v1alpha1.WorkloadStatus{ManagedBy: v1alpha1.ToolHelm}),
		"To see the state of the pods":             promoted(24*time.Hour, v1alpha1.WorkloadStatus{}),
	})
}

func TestStuckRestart(t *testing.T) {
	restarting := func(trouble string) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions = append(st.Conditions, metav1.Condition{Type: v1alpha1.ConditionReleased, Reason: v1alpha1.ReasonReleasing})
			st.Wait.Reason = v1alpha1.WaitWorkload
			st.Release.RestartAt, st.Stable.Trouble = &metav1.Time{Time: noon}, trouble
		}
	}
	check(t, func(s *Subject, now time.Time) string { return s.View(now).Actions[0].Note }, map[string]edit{
		"Nothing to do: Weir continues by itself.":                                         restarting(""),
		"Fix what keeps the stable pods from starting, and the restart goes on by itself.": restarting("a Secret is missing"),
	})
}

func TestFixBehindPausedRelease(t *testing.T) {
	for pushed, want := range map[string]string{"web:v3": "Version v3 waits", "web:v2": "Revision w3 waits"} {
		r := pay(nil)
		r.Spec.Paused, r.Status.Conditions, r.Status.Release.QueuedRevision = true, ready(v1alpha1.ReasonServiceDown), "w3"
		r.Status.Release.Images, r.Status.Wait.Images = v1alpha1.Images{Stable: "web:v1", Canary: "web:v2"}, v1alpha1.Images{Stable: "web:v1", Canary: pushed}
		e := New(r, noon)
		if got := fmt.Sprint(e.Warnings, e.Next); !strings.Contains(got, want) || strings.Contains(got, "weir promote") {
			t.Errorf("got %s, want %q and no promote", got, want)
		}
	}
}

func TestOptionsBehindPredecessor(t *testing.T) {
	waits := func(reason v1alpha1.WaitReason) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions, st.Wait.Reason = ready(v1alpha1.ReasonHeld), reason
			st.Release.VerifiedAt, st.Canary.AvailableReplicas = &metav1.MicroTime{Time: noon}, 1
		}
	}
	check(t, func(s *Subject, now time.Time) (labels string) {
		for _, b := range s.View(now).Buttons() {
			labels += b.Label
		}
		return labels
	}, map[string]edit{"Promote...Abort...": waits(v1alpha1.WaitTimedOut), "Expedite...Abort...": waits(v1alpha1.WaitPredecessor)})
}

func TestMetricsWithoutRequests(t *testing.T) {
	heldAt := func(weight int32) edit {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions, st.Record.DesiredWeight = ready(v1alpha1.ReasonHeld), weight
			st.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
		}
	}
	check(t, func(s *Subject, now time.Time) string { return fmt.Sprintf("%.40s", s.View(now).Actions[0]) }, map[string]edit{
		"At weight 0, the canary gets no requests": heldAt(0),
		"To find out why metrics are missing, run": heldAt(500),
	})
}

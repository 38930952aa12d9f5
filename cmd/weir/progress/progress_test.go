package progress

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload/template"
)

var noon = time.Date(2030, 1, 7, 12, 0, 0, 0, time.UTC)

func ready(state, message string) []metav1.Condition {
	return []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: state, Message: message}}
}

// change modifies the Rollout of a test case.
type change func(*v1alpha1.RolloutSpec, *v1alpha1.RolloutStatus)

// check applies each change to a Rollout at the second default step, and compares the result of show with its key.
func check(t *testing.T, show func(*explain.Subject, time.Time) string, cases map[string]change) {
	t.Helper()
	for want, apply := range cases {
		r := &v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{
			Conditions: ready(v1alpha1.ReasonReleasing, ""), Record: v1alpha1.Record{Replicas: 8},
			Stable: v1alpha1.RevisionStatus{Revision: "w6", Replicas: 4}, Canary: v1alpha1.RevisionStatus{Revision: "w7"},
			Release: v1alpha1.ReleaseStatus{Number: 7, Stage: v1alpha1.StageProgressing, StepIndex: 1},
		}}
		r.Spec.Traffic = &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
		apply(&r.Spec, &r.Status)
		if got := show(explain.SubjectOf(r), noon); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func waits(state, what, message string) change {
	return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
		st.Conditions, st.WaitingFor = ready(state, message), what
	}
}

func fails(message string) change {
	return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
		st.Conditions, st.Release.Stage, st.Release.Message = ready(v1alpha1.ReasonRolledBack, ""), v1alpha1.StageAborted, message
	}
}

func stepsText(s *explain.Subject, now time.Time) string {
	marks := map[StepState]string{StepDone: "+", StepCurrent: ">", StepWaiting: "!", StepFailed: "x", StepPending: ""}
	var all []string
	for _, step := range Steps(s, now) {
		all = append(all, strings.TrimSpace(marks[step.State]+step.Label+" "+step.Name))
	}
	return strings.Join(all, ", ")
}

func TestSteps(t *testing.T) {
	check(t, stepsText, map[string]change{
		"+1%, !5%, 25%, 50%, 100%":    waits(v1alpha1.ReasonHeld, "", ""),
		"+1%, x5%, 25%, 50%, 100%":    fails(""),
		"+1%, +5%, +25%, +50%, +100%": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Release.Stage = v1alpha1.StagePromoting },
		">100% revert":                func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Release.Revert = true },
		"":                            func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) { st.Class.Name = "unreadable" },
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

func TestStateAndPhrase(t *testing.T) {
	const commands = "a verdict, 'kubectl weir promote web' or 'kubectl weir abort web'"
	check(t, func(s *explain.Subject, now time.Time) string { return State(s, now).Text + ": " + Phrase(s, now) }, map[string]change{
		"Releasing: soak time is over":                waits(v1alpha1.ReasonReleasing, "hold until 2030-01-07T11:59:59Z", ""),
		"Held: waits for metrics, missing for 5m":     waits(v1alpha1.ReasonHeld, "metrics, missing since 2030-01-07T11:55:00Z", ""),
		"Held: no verdict within 30m":                 waits(v1alpha1.ReasonHeld, commands+": no…", "Release 7; waiting for "+commands+": no verdict within 30m"),
		"Stuck: container web does not stay up":       waits(v1alpha1.ReasonReleasing, "canary pods to be available: container web of pod web-1 does not stay up", ""),
		"Invalid spec: no such class":                 waits(v1alpha1.ReasonInvalidSpec, "", "no such class; create it"),
		"Rolled back: errors: 9 bad of 179, limit 1%": fails("the analysis failed: errors: 9 bad of 179, limit 1%, at least 2%"),
		"Rolled back: container web does not stay up": fails("container web of canary pod web-1 does not stay up"),
		"Rolled back: aborted by bob: a b":            fails("aborted by bob: a\x1b\nb"),
		"Service down: no stable pod is available": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Conditions, st.Release.Gates = ready(v1alpha1.ReasonServiceDown, ""), []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, State: v1alpha1.GateWaiting}}
		},
	})
}

func TestFault(t *testing.T) {
	show := func(s *explain.Subject, now time.Time) string {
		return fmt.Sprint(State(s, now).Tone, ": ", Phrase(s, now))
	}
	check(t, show, map[string]change{
		"canary: waits for canary pods to be available": waits(v1alpha1.ReasonReleasing, "canary pods to be available", ""),
		"bad: container web does not stay up":           waits(v1alpha1.ReasonReleasing, "canary pods to be available: container web does not stay up", ""),
	})
	for message, want := range map[string]string{
		"b-0 (us) has received nothing from a-0 (eu).":                       "bad: broken connection from a-0 (eu) to b-0 (us)",
		"It is not known yet whether messages from a-0 (eu) reach b-0 (us).": "canary: waits for a-0 (eu) and b-0 (us) to connect",
	} {
		r := &v1alpha1.CassandraRollout{}
		r.Status.Conditions, r.Status.WaitingFor = ready(v1alpha1.ReasonReleasing, message), "a-0 (eu) and b-0 (us) to connect"
		if got := show(explain.SubjectOf(r), noon); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRingWithoutMetrics(t *testing.T) {
	r := &v1alpha1.CassandraRollout{}
	r.Status.Conditions, r.Status.Release.Stage = ready(v1alpha1.ReasonWaitingForEvidence, ""), v1alpha1.StageProgressing
	r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateAnalysis, State: v1alpha1.GateWaiting, Reason: v1alpha1.GateNoData}}
	if got := State(explain.SubjectOf(r), noon).Text; got != "Stuck" {
		t.Errorf("got the state %s, want Stuck", got)
	}
}

func TestVerdict(t *testing.T) {
	passed := func(stage v1alpha1.Stage, sinceStep time.Duration) change {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Stage, st.Release.VerifiedAt = stage, &metav1.MicroTime{Time: noon}
			st.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictPass, WindowEnd: &metav1.Time{Time: noon.Add(sinceStep)}}
		}
	}
	check(t, func(s *explain.Subject, _ time.Time) string { return Verdict(s).Text }, map[string]change{
		"Pass": passed(v1alpha1.StageProgressing, time.Minute), "Earlier pass": passed(v1alpha1.StageProgressing, -time.Minute), "": passed(v1alpha1.StageIdle, 0),
	})
}

func TestTimeLeft(t *testing.T) {
	check(t, TimeLeft, map[string]change{
		"":             waits(v1alpha1.ReasonPaused, "", ""),
		"at least 20m": waits(v1alpha1.ReasonReleasing, "canary pods to be available", ""),
		"at least 40s": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.StepIndex, st.Release.Gates = 4, []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, Deadline: &metav1.Time{Time: noon.Add(47 * time.Second)}}}
		},
		"about 24m+": func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Analysis.EstimatedTime = &metav1.Time{Time: noon.Add(9 * time.Minute)}
		},
	})
}

func TestAge(t *testing.T) {
	asked := func(gate v1alpha1.GateType) change {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.StartTime = &metav1.Time{Time: noon.Add(-time.Hour)}
			st.Release.Gates = []v1alpha1.GateStatus{{Type: gate, State: v1alpha1.GateWaiting, AskedAt: &metav1.Time{Time: noon.Add(-time.Minute)}}}
		}
	}
	check(t, Age, map[string]change{"for 1m": asked(v1alpha1.GateApproval), "began 1h ago": asked(v1alpha1.GateAnalysis)})
}

func TestVersions(t *testing.T) {
	pod := func(image string) *corev1.PodSpec {
		return &corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: image}}}
	}
	release := func(image string, result v1alpha1.ReleaseResult, next string) change {
		return func(_ *v1alpha1.RolloutSpec, st *v1alpha1.RolloutStatus) {
			st.Release.Change, st.Next.Revision = template.ImageChanges(pod("a/web:1"), pod(image)), next
			if result != "" {
				st.Release.Stage, st.History = v1alpha1.StageIdle, []v1alpha1.HistoryEntry{{Number: 7, Revision: "w7", Result: result}}
			}
			if result == v1alpha1.ResultPromoted {
				st.Stable.Revision = "w7"
			}
		}
	}
	check(t, func(s *explain.Subject, _ time.Time) string { return strings.TrimSpace(fmt.Sprintln(Versions(s))) }, map[string]change{
		"1 2": release("a/web:2", "", ""), "w6 w7": release("a/web:1", "", ""),
		"web:1 app:1": release("a/app:1", "", ""), "a/web:1 b/web:1": release("b/web:1", "", ""),
		"2": release("a/web:2", v1alpha1.ResultPromoted, ""), "1 w8": release("a/web:2", v1alpha1.ResultRolledBack, "w8"),
	})
}

func TestRing(t *testing.T) {
	r := &v1alpha1.CassandraRollout{Status: v1alpha1.CassandraRolloutStatus{
		Conditions: ready(v1alpha1.ReasonReleasing, ""), Datacenter: "b", Updated: "0/1",
		Nodes: []v1alpha1.CassandraNodeStatus{{Datacenter: "a", Updated: true}, {Datacenter: "b"}, {Datacenter: "c"}, {Datacenter: "d", Updated: true}},
	}}
	r.Status.Release.Stage = v1alpha1.StageProgressing
	r.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}, {Name: "e"}}
	r.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "7m"}}}
	s := explain.SubjectOf(r)
	if got, want := stepsText(s, noon)+"; "+TimeLeft(s, noon), "+a 1/1, >b 0/1, c 0/1, d no change, e unknown; at least 14m"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRelativeTimes(t *testing.T) {
	for text, want := range map[string]string{
		"to end at 2030-01-07T14:10Z":      "to end in 2h10m",
		"until about 2030-01-07T12:05:00Z": "for about 5m more",
		"drain until 2030-01-07T12:00:20Z": "drain for <1m more",
		"until 2030-01-07T11:59:50Z":       "until just now",
		"from 2030-01-04T12:00:00Z, twice": "from 3d ago, twice",
		"at 2030-13-07T12:00Z":             "at 2030-13-07T12:00Z",
	} {
		if got := RelativeTimes(text, noon); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

package decide

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// historyOf returns the history of releases, which are listed oldest first. Each is the letter of a version. "<"
// marks a revert, and "!" a version that was rolled back.
func historyOf(releases string) []v1alpha1.HistoryEntry {
	var history []v1alpha1.HistoryEntry

	words := strings.Fields(releases)
	stable := words[0]
	for i, word := range words[1:] {
		h := v1alpha1.HistoryEntry{Number: int64(i + 1), Core: word[:1], GoesBack: strings.Contains(word, "<")}
		if strings.Contains(word, "!") {
			h.Result, h.Cause = v1alpha1.ResultRolledBack, v1alpha1.CauseFailed
		} else {
			h.Result, h.ReplacedCore = v1alpha1.ResultPromoted, stable
			stable = h.Core
		}
		history = append([]v1alpha1.HistoryEntry{h}, history...)
	}

	return history
}

func TestGoesBack(t *testing.T) {
	for name, tc := range map[string]struct {
		releases, pushed string
		want             bool
	}{
		"the previous version":             {"a b", "a", true},
		"an earlier version":               {"a b c", "a", true},
		"after a failed fix":               {"a b c!", "a", true},
		"after a restart":                  {"a b b", "a", true},
		"one revert after the other":       {"a b c b<", "a", true},
		"a version that was landed again":  {"a b a< b", "a", true},
		"the second landing is left again": {"a b a< b c", "b", true},
		"a new version":                    {"a b", "c", false},
		"a version that was reverted":      {"a b a<", "b", false},
		"before reverts were recorded":     {"a b a", "b", false},
		"reverted along with a later one":  {"a b c a<", "b", false},
		"reverted to a skipped version":    {"a c b<", "c", false},
		"a revert that has failed":         {"a b a<!", "a", false},
	} {
		r := &v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{History: historyOf(tc.releases)}}
		if got := GoesBack(r, tc.pushed); got != tc.want {
			t.Errorf("%s: after %s, %s is a revert: %t", name, tc.releases, tc.pushed, got)
		}
	}
}

// TestFixTakesShortcut checks that a version leaves its step once only stable fails, unless anything speaks against it.
func TestFixTakesShortcut(t *testing.T) {
	for name, tc := range map[string]struct {
		edit     func(*Input)
		advances bool
	}{
		"only stable fails":       {func(*Input) {}, true},
		"no proof":                {func(in *Input) { in.Verdict.StableFails = "" }, false},
		"it looks worse":          {func(in *Input) { in.Verdict.LooksWorse = true }, false},
		"it is idle":              {func(in *Input) { in.Verdict.Reason = evidence.ReasonNoWork }, false},
		"a metric lacks samples":  {func(in *Input) { in.Verdict.Samples = evidence.SamplesMissing }, false},
		"the analysis reports":    {func(in *Input) { in.Rollout.Spec.Analysis.Enforcement = v1alpha1.EnforcementReport }, false},
		"a Freeze stops progress": {func(in *Input) { in.Fleet.NoGrowth = &gate.Freeze{WaitingFor: "a Freeze"} }, false},
	} {
		in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictNoFailure, StableFails: "errors"})
		in.Rollout.Spec.Steps[0].Gates = &v1alpha1.Gates{Hold: "10m"}
		tc.edit(&in)

		if st := settled(in); st.Record.DesiredWeight == v1alpha1.FullWeight != tc.advances {
			t.Errorf("%s: the weight is %d, and the release waits for %s", name, st.Record.DesiredWeight, st.WaitingFor)
		}
	}
}

// TestRevertStopsBeforeClassApproval checks that a revert gets the most traffic that its class allows.
func TestRevertStopsBeforeClassApproval(t *testing.T) {
	in := release(func(in *Input) {
		in.Rollout.Spec.Steps = []v1alpha1.Step{{Weight: percent(20)}, {Weight: percent(30)}, {Weight: percent(40)}, {Weight: percent(60)}}
		in.Rollout.Status.Release.GoesBack = true
		in.Fleet.Approvals = []v1alpha1.ClassApproval{{ApprovalGate: v1alpha1.ApprovalGate{Name: "security"}, BeforeWeight: 50}}
	})

	if st := settled(in); st.Release.StepIndex != 2 || st.Record.DesiredWeight != 4000 {
		t.Errorf("the release is at step %d with the weight %d, want the step with 40%%", st.Release.StepIndex, st.Record.DesiredWeight)
	}
}

// TestDegradedOutlastsPush checks that the release of another version does not hide that users are affected.
func TestDegradedOutlastsPush(t *testing.T) {
	in := atRest("wc", "cc", func(in *Input) {
		in.Rollout.Spec.Analysis = &v1alpha1.Analysis{}
		in.Rollout.Status.Release.Watch = v1alpha1.WatchStatus{StartTime: micro(now.Add(-time.Minute)), Degraded: "errors: 50% fail"}
	})

	st := settled(in)

	degraded := conditionOf(st, v1alpha1.ConditionDegraded)
	if st.Release.Stage != v1alpha1.StageProgressing || degraded.Status != metav1.ConditionTrue || !strings.Contains(degraded.Message, "50% fail") {
		t.Errorf("in stage %s, the condition is %+v", st.Release.Stage, degraded)
	}
	if st.Release.Watch.StartTime != nil {
		t.Error("the analysis would go on following the stable version")
	}
}

// TestDegradedEndsWithAllTraffic checks the condition while a revert has all traffic.
func TestDegradedEndsWithAllTraffic(t *testing.T) {
	for _, isFailing := range []bool{false, true} {
		in := analyzed(time.Minute, v1alpha1.Analysis{}, gate.Verdict{Step: v1alpha1.VerdictNoFailure, IsFailing: isFailing})
		st := &in.Rollout.Status
		st.Release.GoesBack, st.Release.StepIndex, st.Record.DesiredWeight = true, 1, v1alpha1.FullWeight
		st.Release.Watch.Degraded = "errors: 50% fail"
		in.Route.Weight, in.Route.LowestWeight = v1alpha1.FullWeight, v1alpha1.FullWeight
		in.Sets[1].Size, in.Sets[1].Pods, in.Sets[1].Available = 10, 10, 10

		degraded := conditionOf(settled(in), v1alpha1.ConditionDegraded)
		if degraded.Status == metav1.ConditionTrue != isFailing {
			t.Errorf("the revert fails too: %t, and the condition is %+v", isFailing, degraded)
		}
	}
}

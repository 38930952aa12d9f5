package explain_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/statustest"
)

func TestScrambledView(t *testing.T) { statustest.Unchanged(t, statustest.ViewValues) }

// TestRealStatuses checks what every view has to say, and that the samples have the states that matter.
func TestRealStatuses(t *testing.T) {
	badges := map[string]bool{}
	for _, s := range statustest.Samples(t) {
		subject := explain.SubjectOf(s.Object())
		v := subject.View(s.Now)
		badges[v.Kind+" "+v.Badge.Text] = true
		if v.Headline == "" || v.NeedsPerson && len(v.Actions) == 0 {
			t.Errorf("%s: got the headline %q and the actions %q", s, v.Headline, v.Actions)
		}
		for _, a := range v.Actions {
			if a.Decision != "" && (v.Applicable(a.Decision, a.Gate) != nil || !strings.Contains(a.Command, " --release ")) {
				t.Errorf("%s: %q is refused, or is not tied to its release", s, a.Command)
			}
		}
		*subject.Wait = v1alpha1.WaitStatus{}
		if old := subject.View(s.Now); old.NothingToDo || old.Status != v1alpha1.ConditionDegraded && old.Headline != old.Message {
			t.Errorf("%s: an older controller's %q is shown as %q, %+v", s, old.Message, old.Headline, old.Standing)
		}
	}
	want := []string{"Rollout Service down", "Rollout Degraded", "Rollout Rolled back", "CassandraRollout Stopped"}
	for _, badge := range []string{"Stable", "Releasing", "Needs approval", "Held", "Stuck", "Paused", "Frozen", "Rolling back"} {
		want = append(want, "Rollout "+badge, "CassandraRollout "+badge)
	}
	for _, badge := range want {
		if !badges[badge] {
			t.Errorf("no sample is a %s", badge)
		}
	}
}

// TestImpact checks that no sample reassures its reader while pods or metrics are in doubt.
func TestImpact(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range statustest.Samples(t) {
		v := explain.SubjectOf(s.Object()).View(s.Now)
		answer, _, _ := strings.Cut(v.Impact, " ")
		seen[answer] = true
		hasShare := v.Release.Stage.UnderWay() && v.Weight != "" && v.Weight != "0%"
		switch isCalm := answer == "No" || answer == "Not"; {
		case answer == "" && v.HasRelease() && !v.IsLetGo,
			isCalm && (v.Health != explain.Healthy || v.KeepsUpdatedPods),
			answer == "Not" && hasShare,
			answer == "No" && (v.LooksWorse() || v.Analysis.Verdict == ""):
			t.Errorf("%s: got %q for %q", s, v.Impact, v.Message)
		}
		if v.SetControllerDown(); answer != "" && !strings.HasPrefix(v.Impact, "Unknown") {
			t.Errorf("%s: got %q without a controller", s, v.Impact)
		}
	}
	if len(seen) < 5 {
		t.Errorf("the samples have only the answers %v", seen)
	}
}

// TestNothingToDo checks that each fault of a version, and each delay, takes those words out of every sample.
func TestNothingToDo(t *testing.T) {
	says := func(o explain.Object, now time.Time) bool {
		return strings.Contains(fmt.Sprint(explain.SubjectOf(o).View(now).Actions), "Nothing to do")
	}
	for name, fault := range map[string]func(*explain.Subject, time.Time){
		"Crash":      func(s *explain.Subject, _ time.Time) { s.Release.PodFailures.Count = 1 },
		"LooksWorse": func(s *explain.Subject, _ time.Time) { s.Analysis.Reason = evidence.ReasonLooksWorse },
		"BothFail":   func(s *explain.Subject, _ time.Time) { s.Analysis.Reason = evidence.ReasonStableFailsToo },
		"NoWork":     func(s *explain.Subject, _ time.Time) { s.Analysis.Reason = evidence.ReasonNoWork },
		"NoData":     func(s *explain.Subject, _ time.Time) { s.Analysis.Verdict = v1alpha1.VerdictNoData },
		"LateFailure": func(s *explain.Subject, _ time.Time) {
			s.Release.Stage, s.Analysis.Verdict = v1alpha1.StageAdopting, v1alpha1.VerdictFail
		},
		"Rollback": func(s *explain.Subject, _ time.Time) { s.Release.Stage = v1alpha1.StageRollingBack },
		"Overdue":  func(s *explain.Subject, now time.Time) { s.Wait.Until = &metav1.Time{Time: now.Add(-time.Hour)} },
		"LateVerdict": func(s *explain.Subject, now time.Time) {
			s.Wait.Reason, s.Wait.Until, s.Analysis.EstimatedTime = v1alpha1.WaitAnalysis, &metav1.Time{Time: now}, &metav1.Time{Time: now.Add(time.Hour)}
		},
	} {
		tried := 0
		for _, sample := range statustest.Samples(t) {
			s := explain.SubjectOf(sample.Object())
			if !says(s.Object, sample.Now) {
				continue
			}
			if len(s.Alerts()) > 0 || sample.Rollout != nil && sample.Rollout.Status.Stable.Trouble != "" {
				t.Errorf("%s: there is nothing to do for an unhealthy service", sample)
			}
			if s.Release.Stage.GoesUp() {
				tried++
				if fault(s, sample.Now); says(s.Object, sample.Now) {
					t.Errorf("%s: there is nothing to do despite %s", sample, name)
				}
			}
		}
		if tried < 10 {
			t.Fatalf("only %d samples have nothing to do", tried)
		}
	}
}

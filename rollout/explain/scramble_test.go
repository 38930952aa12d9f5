package explain_test

import (
	"strings"
	"testing"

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

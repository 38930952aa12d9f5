package alltraffic

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestWatchAndUndo checks that a fault after the promotion is only reported. The command in the report
// restores the old version without gates, but the undone version cannot skip them.
func TestWatchAndUndo(t *testing.T) {
	t.Parallel()
	s := open(t, "undo", v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(100, "1s")}, Expedite: &v1alpha1.Expedite{RevertsWithin: "1h"},
	})
	s.push("v2")
	s.Await("the promotion", framework.Promoted(1))
	s.HoldStep(0)
	s.startOutage()
	r := s.Await("the report", func(r *v1alpha1.Rollout) bool {
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionDegraded)
	})
	if !framework.Promoted(1)(r) {
		t.Errorf("Weir has acted by itself: %s", framework.Describe(r))
	}
	s.AwaitEvent(v1alpha1.ConditionDegraded, "kubectl weir undo")
	if why := s.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(why, "stable before") || !strings.Contains(why, "kubectl weir undo") {
		t.Errorf("why lacks the numbers or the way back:\n%s", why)
	}

	s.Weir(0, framework.Admin, "undo", framework.Name)
	if r = s.Await("the revert", framework.Promoted(2)); !r.Status.History[0].Revert {
		t.Errorf("the history does not say that it was a revert: %+v", r.Status.History[0])
	}
	from, to := s.Sample(scrape)
	s.ShareIs(s.load, "v1", 1, from, to)

	s.push("v2")
	if r = s.Await("the first step", framework.ReleaseAtStep(3, 0)); r.Status.Release.Revert {
		t.Error("the version that a revert took away skips its steps")
	}
}

// TestOutdatedSyncAfterUndo pushes the failing version again while its revert has all traffic.
func TestOutdatedSyncAfterUndo(t *testing.T) {
	t.Parallel()

	s := open(t, "outdated-sync", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{framework.Hold(100, "1s")}})
	ownOutage := filepath.Join(t.TempDir(), "outage")

	s.push("v2", "OUTAGE_FILE", ownOutage)
	s.Await("the promotion", framework.Promoted(1))
	s.Must(os.WriteFile(ownOutage, nil, 0o600))
	s.Await("the report", func(r *v1alpha1.Rollout) bool {
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionDegraded)
	})

	s.Weir(0, framework.Admin, "undo", framework.Name)
	s.Await("the revert to have all traffic", framework.ReleaseAtStep(2, 0))

	s.push("v2", "OUTAGE_FILE", ownOutage)
	s.Scale(replicas + 1)
	s.Await("the hold", framework.InState(v1alpha1.ReasonHeld))

	from, to := s.Sample(scrape)
	s.ShareIs(s.load, "v1", 1, from, to)

	why := s.Weir(0, framework.Admin, "why", framework.Name)
	if !strings.Contains(why, "kubectl weir abort") {
		t.Errorf("why lacks the way back to the stable version:\n%s", why)
	}
	t.Log(why)

	s.Weir(0, framework.Admin, "abort", framework.Name)
	s.AwaitAnswer(s.load, "v2", time.Now())
}

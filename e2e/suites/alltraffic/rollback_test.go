package alltraffic

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// blueGreen gives the new version all traffic at once, for three minutes.
func blueGreen(traffic *v1alpha1.Traffic) v1alpha1.RolloutSpec {
	preview := v1alpha1.Step{Replicas: new(intstr.FromString("100%")), Gates: &v1alpha1.Gates{Hold: "10s"}}
	return v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{preview, framework.Hold(100, "3m")}}
}

// expectWorseThanBefore checks that a release was rolled back for being worse than stable was.
func expectWorseThanBefore(s shop, r *v1alpha1.Rollout) {
	s.T.Helper()
	if r.Status.Analysis.Reason != v1alpha1.ReasonWorseThanBefore || !strings.Contains(r.Status.Release.Message, "stable before") {
		s.T.Errorf("the reason is %s: %s", r.Status.Analysis.Reason, r.Status.Release.Message)
	}
}

// TestBlueGreen checks that a version that fails half of its requests is rolled back within three scrapes.
func TestBlueGreen(t *testing.T) {
	t.Parallel()
	for name, traffic := range map[string]*v1alpha1.Traffic{
		"route": framework.RouteRefs(), "service": {ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := open(t, "bluegreen-"+name, blueGreen(traffic))
			s.push("v2", "ERROR_RATE", "0.5")
			r := s.Await("the rollback", framework.RolledBack(1))
			expectWorseThanBefore(s, r)
			first, _ := s.Log(s.load).First(time.Time{}, func(r load.Response) bool { return r.Version == "v2" })
			took := r.Status.Analysis.WindowEnd.Sub(first.At)
			if t.Logf("the verdict rests on %s of traffic: %s", took, r.Status.Release.Message); took > 3*scrape {
				t.Errorf("the verdict took the scrapes of %s, want at most three", took)
			}
		})
	}
}

// TestFullLoad releases a version that passes with 10% of the traffic but fails 5% of its requests under
// full load. It must be rolled back in the step that Weir appends.
func TestFullLoad(t *testing.T) {
	t.Parallel()
	s := open(t, "full-load", v1alpha1.RolloutSpec{Traffic: framework.RouteRefs(), Steps: []v1alpha1.Step{{
		Weight: new(intstr.FromInt32(10)), Gates: &v1alpha1.Gates{Hold: "20s", Analysis: &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}},
	}}})
	s.push("v2", "ERROR_RATE", "0.05", "ERRORS_ABOVE", "12")
	r := s.Await("the rollback", framework.RolledBack(1))
	if expectWorseThanBefore(s, r); r.Status.Release.StepIndex != 1 {
		t.Errorf("it failed at step %s, want the last", r.Status.Release.Position)
	}
}

// TestSharedOutage checks that a good version is not marked as failed if an outage hits while it has all
// traffic, and is released again afterward.
func TestSharedOutage(t *testing.T) {
	t.Parallel()
	s := open(t, "shared-outage", blueGreen(framework.RouteRefs()))
	s.push("v2")
	s.Await("all traffic", framework.ReleaseAtStep(1, 1))
	endOutage := s.startOutage()
	r := s.Await("the version to be cleared", func(r *v1alpha1.Rollout) bool { return len(r.Status.History) > 0 && r.Status.History[0].Outage })
	if text := framework.Message(r); framework.State(r) != v1alpha1.ReasonHeld || !strings.Contains(text, "fails as much") {
		t.Errorf("the state is %s: %s", framework.State(r), text)
	}
	s.SetHold(1, "1s")
	s.Consistently("the version waits for the end of the outage", 3*scrape, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 1 })
	endOutage()
	s.Await("the promotion", framework.Promoted(2))
}

package analysis

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestOutages kills processes that all tests share, so it runs alone.
func TestOutages(t *testing.T) {
	f := open(t, "outages", rate, "0.001", holdAt(50), errorRate(""))
	part(t, f, "Controller", testControllerKilled)
	part(t, f, "Prometheus", testPrometheusKilled)
}

// testControllerKilled checks that a verdict depends only on the data in Prometheus. The test's own
// evaluator, a restarted controller and a later evaluation must all agree.
func testControllerKilled(f *framework.Fixture) {
	n := release(f, map[string]string{"ERROR_RATE": "0.01"})
	f.Await("the first step", framework.ReleaseAtStep(n, 0))
	restart := f.KillLeader(framework.ControllerName)
	r, err := f.Rollout(f.T.Context())
	f.Must(err)
	if !framework.ReleaseAtStep(n, 0)(r) {
		// One request fails per second, and the verdict needs twenty failures.
		f.T.Fatalf("the controller was killed too late: %s", framework.Describe(r))
	}
	asked, outside := awaitFailVerdict(f, request(f, r))
	restart()

	r = f.Await("the rollback", framework.RolledBack(n))
	expectFailedMetric(f, r, "errors")
	if r.Status.Analysis.Reason != outside.Reason {
		f.T.Errorf("the controller says %s, and from outside it was %s: %s", r.Status.Analysis.Reason, outside.Reason, outside.Message)
	}
	again, err := judge(f.T.Context(), asked)
	f.Must(err)
	if diff := cmp.Diff(outside, again); diff != "" {
		f.T.Errorf("as of the same moment the verdict is another one now: -then +now:\n%s", diff)
	}
}

// testPrometheusKilled shows that a good release waits while Prometheus is down, and no longer.
func testPrometheusKilled(f *framework.Fixture) {
	n := release(f, nil)
	f.Await("the first step", framework.ReleaseAtStep(n, 0))
	restart := f.Suspend("kill", "start", "prometheus")
	f.Await("the verdict NoData", func(r *v1alpha1.Rollout) bool { return r.Status.Analysis.Verdict == v1alpha1.VerdictNoData })
	f.EndStep(0)
	waits := func(r *v1alpha1.Rollout) bool { // A short gap is not Held.
		return framework.ReleaseAtStep(n, 0)(r) && r.Status.Wait.Reason == v1alpha1.WaitMissingData && framework.State(r) == v1alpha1.ReasonWaitingForEvidence
	}
	if text := framework.Message(f.Await("the release to wait for data", waits)); !strings.Contains(text, "metrics, missing since") {
		f.T.Errorf("the message does not say what is missing: %s", text)
	}
	f.Consistently("the release waits for data", 5*time.Second, waits)
	restart()
	f.Await("the promotion", framework.Promoted(n))
}

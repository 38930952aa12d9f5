package analysis

import (
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestSourceDown checks that a version gets no request while its MetricSource is down, that promote lets a fix
// through, and that a release begins by itself when the source answers. It stops Prometheus, so it runs alone.
func TestSourceDown(t *testing.T) {
	f := open(t, "source-down", rate, "0.001", holdAt(50), errorRate(""))
	waitsAfter := func(release int64) framework.Condition {
		return func(r *v1alpha1.Rollout) bool {
			st := &r.Status
			return st.Release.Number == release && st.Next.Reason == v1alpha1.ReasonWaitingForEvidence && st.Wait.Reason == v1alpha1.WaitMissingData
		}
	}
	restart := f.Suspend("kill", "start", "prometheus")
	f.MustKubectl(framework.Admin, "", "wait", "metricsource/default", "--for=condition=Ready=False", "--timeout", f.Timeout.String())

	f.Push("broken", podEnv(map[string]string{"ERROR_RATE": "1"}))
	broken := f.Await("the version to wait", waitsAfter(0)).Status.Next.Revision
	f.Consistently("the version waits", 10*time.Second, waitsAfter(0))
	out := f.Weir(0, framework.Admin, "why", framework.Name)
	if !strings.Contains(strings.Join(strings.Fields(out), " "), "waits for MetricSource default to answer") {
		t.Errorf("why does not name the source:\n%s", out)
	}

	release(f, nil)
	f.Await("the fix to wait", func(r *v1alpha1.Rollout) bool { return waitsAfter(0)(r) && r.Status.Next.Revision != broken })
	f.Weir(0, framework.Admin, "promote", framework.Name)
	f.Await("the promotion of the fix", framework.Promoted(1))
	f.NeverServed(framework.ViaGateway, "broken")

	n := release(f, nil)
	f.Await("the next version to wait", waitsAfter(1))
	restart()
	f.Await("the first step", framework.ReleaseAtStep(n, 0))
	f.Abort()
}

package analysis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// TestBad checks that versions that are slightly or much worse than stable are rolled back, with both
// versions' measurements in the message.
func TestBad(t *testing.T) {
	t.Parallel()
	f := open(t, "bad", rate, "0.001", holdAt(50), health()...)
	part(t, f, "FivePercentFail", func(f *framework.Fixture) { rolledBack(f, "errors", map[string]string{"ERROR_RATE": "0.05"}) })
	part(t, f, "Slower", func(f *framework.Fixture) { rolledBack(f, "latency", map[string]string{"LATENCY": "120ms*/2"}) })
}

// rolledBack releases a version that has to be rolled back for a metric.
func rolledBack(f *framework.Fixture, metric string, env map[string]string) {
	f.T.Helper()
	n := release(f, env)
	expectFailedMetric(f, f.Await("the rollback", framework.RolledBack(n)), metric)
}

// expectFailedMetric checks that a release was rolled back for a metric.
func expectFailedMetric(f *framework.Fixture, r *v1alpha1.Rollout, metric string) {
	f.T.Helper()
	logCost(f, r)
	analysis := r.Status.Analysis
	if r.Status.Release.Cause != v1alpha1.CauseFailed || analysis.Verdict != v1alpha1.VerdictFail {
		f.T.Errorf("want a release that failed its analysis, got cause %s, verdict %s", r.Status.Release.Cause, analysis.Verdict)
	}
	i := slices.IndexFunc(analysis.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Name == metric && m.Verdict == v1alpha1.VerdictFail })
	if i < 0 || !strings.Contains(r.Status.Release.Message, metric+": ") {
		f.T.Fatalf("metric %s is not to blame: %+v", metric, analysis.Metrics)
	}
	if analysis.Reason == evaluate.ReasonWorseThanStable {
		expectBothVersions(f, r.Status.Release.Message, analysis.Metrics[i])
	}
}

// expectBothVersions checks that a message contains the measurements of both versions.
func expectBothVersions(f *framework.Fixture, message string, m v1alpha1.MetricStatus) {
	f.T.Helper()
	for _, seen := range []string{m.Canary, m.Stable} {
		bad, total, ok := strings.Cut(seen, "/")
		if !ok || !strings.Contains(message, bad+" of "+total) {
			f.T.Errorf("the message does not say %q", seen)
		}
	}
}

// logCost logs for how long a bad version served, and what that cost.
func logCost(f *framework.Fixture, r *v1alpha1.Rollout) {
	f.T.Helper()
	version := versionOf(r.Status.Release.Number)
	log := f.Log(framework.ViaGateway)
	served := func(r load.Response) bool { return r.Version == version }
	first, _ := log.First(log.Header.Started, served)
	last, _ := log.Last(time.Now(), served)
	of := log.All().Of(version)
	f.T.Logf("%s served for %.1f s and failed %d of %d requests: %s",
		version, last.At.Sub(first.At).Seconds(), of.Bad().Total(), of.Total(), r.Status.Release.Message)
}

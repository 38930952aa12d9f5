package analysis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/metrics/evaluate"
)

// TestBad: versions that are worse than the stable one in whatever way, by much or by
// little, are rolled back, and the message says what was seen of both.
func TestBad(t *testing.T) {
	t.Parallel()
	s := open(t, "bad", service{rate: rate, errorRate: "0.001", past: past}, v1alpha1.RolloutSpec{
		Analysis: template(t, "bad", health()...),
		Steps:    []v1alpha1.Step{framework.Hold(50, "1h"), framework.Weight(100)},
	})
	s.in("HalfFail", func(s *scene) { s.rolledBack("errors", map[string]string{"ERROR_RATE": "0.5"}) })
	s.in("FivePercentFail", func(s *scene) { s.rolledBack("errors", map[string]string{"ERROR_RATE": "0.05"}) })
	s.in("Slower", func(s *scene) { s.rolledBack("latency", map[string]string{"LATENCY": "120ms*/2"}) })
	s.in("OnePercentFails", testControllerKilled)
}

// rolledBack releases a version that has to be rolled back for a metric.
func (s *scene) rolledBack(metric string, env map[string]string) {
	s.t.Helper()
	s.measure()
	n := s.release(env)
	s.blames(s.await("the rollback", framework.RolledBack(n)), metric)
}

// blames checks that a release was rolled back for a metric.
func (s *scene) blames(r *v1alpha1.Rollout, metric string) {
	s.t.Helper()
	s.logCost(r)
	analysis := r.Status.Analysis
	if r.Status.Release.Cause != v1alpha1.CauseFailed || analysis.Verdict != v1alpha1.VerdictFail {
		s.t.Errorf("want a release that failed its analysis, got cause %s, verdict %s", r.Status.Release.Cause, analysis.Verdict)
	}
	i := slices.IndexFunc(analysis.Metrics, func(m v1alpha1.MetricStatus) bool { return m.Name == metric && m.Verdict == v1alpha1.VerdictFail })
	if i < 0 || !strings.Contains(r.Status.Release.Message, metric+": ") {
		s.t.Fatalf("metric %s is not to blame: %+v", metric, analysis.Metrics)
	}
	if analysis.Reason == evaluate.ReasonWorseThanStable {
		s.compares(r.Status.Release.Message, analysis.Metrics[i])
	}
}

// compares checks that a message has what was seen of both versions.
func (s *scene) compares(message string, m v1alpha1.MetricStatus) {
	s.t.Helper()
	for _, seen := range []string{m.Canary, m.Stable} {
		bad, total, ok := strings.Cut(seen, "/")
		if !ok || !strings.Contains(message, bad+" of "+total) {
			s.t.Errorf("the message does not say %q", seen)
		}
	}
}

// logCost logs for how long a bad version served, and what that cost.
func (s *scene) logCost(r *v1alpha1.Rollout) {
	s.t.Helper()
	version := versionOf(r.Status.Release.Number)
	log, err := s.load.Log(s.t.Context())
	must(s.t, err)
	served := func(r load.Response) bool { return r.Version == version }
	first, _ := log.First(log.Header.Started, served)
	last, _ := log.Last(time.Now(), served)
	of := log.All().Of(version)
	s.t.Logf("%s served for %.1f s and failed %d of %d requests: %s",
		version, last.At.Sub(first.At).Seconds(), of.Bad().Total(), of.Total(), r.Status.Release.Message)
}

// testControllerKilled: the verdict on a version is in what Prometheus has, and not in the
// controller. Whoever looks comes to the same one: somebody from outside while there is no
// controller, one that was killed and begins anew, and somebody who asks again afterwards
// how it was.
func testControllerKilled(s *scene) {
	s.measure()
	n := s.release(map[string]string{"ERROR_RATE": "0.01"})
	s.await("the first step", atFirstStep(n))
	s.sandbox("kill", framework.ControllerName)
	r, err := s.Rollout(s.t.Context())
	must(s.t, err)
	if !atFirstStep(n)(r) {
		// One request a second fails, and a verdict on so few takes twenty of them.
		s.t.Fatalf("the controller was killed too late: %s", framework.Describe(r))
	}
	request, outside := s.judged(s.request(r))

	s.sandbox("start", framework.ControllerName)
	r = s.await("the rollback", framework.RolledBack(n))
	s.blames(r, "errors")
	if r.Status.Analysis.Reason != outside.Reason {
		s.t.Errorf("the controller says %s, and from outside it was %s: %s", r.Status.Analysis.Reason, outside.Reason, outside.Message)
	}
	again, err := s.judge(s.t.Context(), request)
	must(s.t, err)
	if diff := cmp.Diff(outside, again); diff != "" {
		s.t.Errorf("as of the same moment the verdict is another one now: -then +now:\n%s", diff)
	}
}

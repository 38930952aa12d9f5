package neighbors

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/prometheus"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// TestMoreCalls checks that three times the calls are reported within three minutes, at 5% of the traffic.
func TestMoreCalls(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]mesh{"istio": istio, "linkerd": linkerd} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, name)
			s.deployIn(m, goldenSignals, 2*rate, 5)
			exposedAt := s.release("CALLS", s.calls(3))
			s.Timeout = 3*time.Minute - time.Since(exposedAt)
			notice := s.awaitNotice()
			s.Timeout = timeout
			why := s.Weir(0, framework.Admin, "why", framework.Name)
			t.Logf("after %s:\n%s", time.Since(exposedAt).Round(time.Second), why)
			s.matches("why", why, `payments.* (2\.9|3\.0|3\.1) `)
			s.Weir(0, framework.Admin, "promote", framework.Name)
			s.awaitPromotion(notice)
		})
	}
}

// TestHarmless checks that the analysis promotes a version whose additional calls do no harm.
func TestHarmless(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]func(*shop){
		"more-calls": func(s *shop) { s.release("CALLS", s.calls(3)) },
		"cold-cache": func(s *shop) { s.release("CACHE_ITEMS", "1500") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, name)
			s.deployIn(istio, fixedLimit, rate, 25)
			release(s)
			notice := s.awaitNotice()
			s.EndStep(0)
			s.awaitPromotion(notice)
		})
	}
}

// TestOverload checks that a version is rolled back if its calls make the neighbor fail for both versions.
func TestOverload(t *testing.T) {
	t.Parallel()
	s := newShopWithCapacity(t, "overload", 5*rate/2)
	s.deployIn(istio, goldenSignals, rate, 25)
	exposedAt := s.release("CALLS", s.calls(15))
	r := s.awaitRollback(exposedAt, `neighbors: .*payments.*stable pods`)
	failed := fmt.Sprintf(`increase(istio_requests_total{namespace=%q,pod_template_hash=%q,destination_service_name="payments",response_code="500"}[2m]) > 20`,
		s.Namespace, r.Status.Stable.Revision)
	if pods := prometheus.Query(s.Fixture, failed); len(pods) != 2 {
		t.Errorf("want failed calls of both stable pods, got %v", pods)
	}
}

// TestClientMetrics runs the example without a mesh. The new version cancels a third of its calls too early.
func TestClientMetrics(t *testing.T) {
	t.Parallel()
	s := newShop(t, "client")
	s.Deploy(framework.ShopOptions{Replicas: 2, Template: s.setEnv})
	s.addLoad = func(name string) { s.LoadHost(name, s.Host(), load.HTTP, rate/2) }
	example, err := os.ReadFile("../../../../docs/examples/34-neighbors.yaml")
	s.Must(err)
	s.ApplyYAML(string(example))
	s.Await("the Rollout", framework.InState(v1alpha1.ReasonStable))
	s.AwaitObserved()
	s.awaitRollback(s.release("CALL_TIMEOUT", "120ms"), `neighbors: .*payments.* fail`)
}

// awaitPassing is like Await. It also checks that the metric passes once it has read the calls.
func (s *shop) awaitPassing(what string, ok framework.Condition) *v1alpha1.Rollout {
	s.T.Helper()
	return s.Await(what, func(r *v1alpha1.Rollout) bool {
		for _, m := range r.Status.Analysis.Metrics {
			if m.Name == "neighbors" && m.Verdict != v1alpha1.VerdictPass && m.Message != "the calls have not been read yet" {
				s.T.Fatalf("waiting for %s: the metric is %s: %s", what, m.Verdict, m.Message)
			}
		}
		return ok(r)
	})
}

// awaitNotice waits for a notice about the neighbor, and returns its message.
func (s *shop) awaitNotice() string {
	s.T.Helper()
	r := s.awaitPassing("a notice", func(r *v1alpha1.Rollout) bool { return len(r.Status.Release.Notices) > 0 })
	notice := r.Status.Release.Notices[0].Message
	s.matches("the notice", notice, `^neighbors: .*payments`)
	return notice
}

// awaitPromotion waits for the promotion, and checks that one event and the history have the notice.
func (s *shop) awaitPromotion(notice string) {
	s.T.Helper()
	s.awaitPassing("the promotion", framework.Promoted(1))
	if notes := s.Events("Noticed"); len(notes) != 1 || !strings.Contains(notes[0], notice) {
		s.T.Errorf("got the events %q, want one with %q", notes, notice)
	}
	history := s.Weir(0, framework.Admin, "history", framework.Name)
	s.T.Log(history)
	s.matches("the history", history, regexp.QuoteMeta(notice))
	s.NoneFailed()
}

// awaitRollback waits for the rollback, and checks its message and that the shop's callers saw no error.
func (s *shop) awaitRollback(exposedAt time.Time, pattern string) *v1alpha1.Rollout {
	s.T.Helper()
	r := s.Await("the rollback", framework.RolledBack(1))
	s.T.Logf("after %s: %s", time.Since(exposedAt).Round(time.Second), r.Status.History[0].Message)
	s.matches("the history", r.Status.History[0].Message, pattern)
	s.NoneFailed()
	return r
}

// matches checks a text against a regular expression, ignoring how its lines are wrapped.
func (s *shop) matches(what, text, pattern string) {
	s.T.Helper()
	if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(text), " ")) {
		s.T.Errorf("%s does not match %q:\n%s", what, pattern, text)
	}
}

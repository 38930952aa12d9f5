package apps

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/prometheus"
)

// jobRate is the number of jobs a second in a queue.
const jobRate = 5

// TestCounters releases versions whose fault shows in no status code, and unchanged ones.
func TestCounters(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		start func(*testing.T) *service
		fault []string
		// counter is what the message of the hold must name.
		counter    string
		countsLogs bool
	}{
		"spring":   {startSpring, []string{"FAULT=log"}, `logback_events_total{level="error"}`, true},
		"dramatiq": {startWorker, []string{"FAULT=fail", "SHARE=0.333"}, "dramatiq_message_errors_total", false},
	} {
		t.Run(name+"-unchanged", func(t *testing.T) {
			t.Parallel()
			s := tc.start(t)
			for range 1 + 3 { // The first release has no earlier one to learn from.
				s.expectPromotion()
			}
		})
		t.Run(name+"-bad", func(t *testing.T) {
			t.Parallel()
			s := tc.start(t)
			s.expectCheckWarning("logs", !tc.countsLogs)
			s.expectPromotion()
			s.expectHold(tc.fault, tc.counter)
		})
		t.Run(name+"-bad-first", func(t *testing.T) {
			t.Parallel()
			tc.start(t).expectHold(tc.fault, tc.counter)
		})
	}
}

// startSpring starts a service, whose rate init must have measured.
func startSpring(t *testing.T) *service {
	t.Helper()
	a := spring
	a.History = 3 * time.Minute // The rate includes the time in which the pods have waited for other tests.
	s := start(t, environment, a, usualRate)
	var rate float64
	_, text, _ := strings.Cut(s.warnings, "\nFor ")
	if _, err := fmt.Sscanf(text, "%g requests a second", &rate); err != nil || math.Abs(rate/usualRate-1) > 0.3 {
		t.Errorf("init has fitted the steps to %g requests a second (%v), want about %d", rate, err, usualRate)
	}
	return s
}

// startWorker deploys Dramatiq workers with a queue of their own, and applies what init prints for them.
func startWorker(t *testing.T) *service {
	t.Helper()
	s := newService(t, environment)
	values := map[string]any{"Name": "dramatiq", "Program": s.program("dramatiq"), "Rate": jobRate, "Dir": filepath.Join(s.Dir, s.Namespace)}
	throttled(func() {
		s.applyTemplate("testdata/queue.yaml", values)
		queue, err := framework.Await(t.Context(), s.Admin, &corev1.PodList{}, s.Key("queue"), startTimeout,
			func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning })
		s.Must(err)
		values["Redis"] = queue.Status.PodIP
		s.applyTemplate("testdata/worker.yaml", values)
		s.Eventually("both workers to have done jobs", func(context.Context) error {
			n := len(prometheus.Query(s.Fixture, `rate(dramatiq_messages_total{namespace="`+s.Namespace+`"}[1m]) > 0`))
			return framework.Expect(n == 2, "%d have", n)
		})
	})
	s.applyInit()
	return s
}

// expectHold releases a bad version, which must wait for a person with the name of a counter, until it is aborted.
func (s *service) expectHold(env []string, counter string) {
	s.T.Helper()
	checkStable := s.watchStable()
	held := framework.InState(v1alpha1.ReasonHeld)
	r := s.release(env, hasAllTraffic)
	if !held(r) {
		s.T.Fatalf("the version with %v is not held", env)
	}
	why := s.Weir(0, framework.Admin, "why", framework.Name)
	if s.T.Log(why); !strings.Contains(why, counter) || !strings.Contains(framework.Message(r), counter) {
		s.T.Errorf("the status or why does not name %s", counter)
	}
	s.Consistently("the hold", 3*sample, held)
	if len(s.Loads) > 0 {
		s.expectShare(0)
	} else {
		s.Await("the worker's canary to lose its pods", func(r *v1alpha1.Rollout) bool { return r.Status.Canary.Replicas == 0 })
	}
	checkStable()
	if r := s.Abort(); r.Status.History[0].Result != v1alpha1.ResultAborted {
		s.T.Errorf("the release has not ended by the abort: %s", framework.Describe(r))
	}
}

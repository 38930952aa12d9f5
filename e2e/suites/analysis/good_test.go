package analysis

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// TestLittleTraffic: a step whose canary gets next to no requests goes on without a
// verdict, and is recorded as Unproven. That takes five minutes, which no field shortens;
// other tests run meanwhile, and that they kill the controller and take Prometheus away
// for a while changes nothing.
func TestLittleTraffic(t *testing.T) {
	t.Parallel()
	analysis := template(t, "quiet", health()...)
	// The shop is new: by which durations answers are slow is known two minutes later.
	analysis.Timeout = "4m"
	// Of one request a second the canary gets 3 in five minutes. Twenty, which are the
	// fewest for any verdict, come with a probability of 1e-10.
	s := open(t, "quiet", service{rate: 1}, v1alpha1.RolloutSpec{
		Analysis: analysis, Steps: []v1alpha1.Step{framework.Weight(1), framework.Weight(100)},
	})
	records := s.records()
	n := s.release(nil)
	r, err := s.AwaitRollout(t.Context(), "the promotion", 4*timeout, framework.Promoted(n))
	must(t, err)
	if text := r.Status.History[0].Message; !strings.Contains(text, "1 step continued without a verdict") {
		t.Errorf("the history does not say that a step was not proven: %q", text)
	}
	// If Prometheus is away during the promotion, the last verdict from before that counts.
	last := r.Status.Analysis
	for _, status := range slices.Backward(records()) {
		if last.Verdict == v1alpha1.VerdictNoData {
			last = status.Analysis
		}
	}
	if last.Verdict != v1alpha1.VerdictUnproven {
		t.Errorf("the verdict is %s: %s", last.Verdict, last.Message)
	}
}

// TestGood: a version that is as good as the stable one is promoted, each step on the
// evidence. That Prometheus is away for a while holds it for as long, and no longer.
//
// That durations are alike takes more requests to prove than anything else, and with them
// about a minute in each step.
func TestGood(t *testing.T) {
	t.Parallel()
	s := open(t, "good", service{rate: rate, past: past / 3}, v1alpha1.RolloutSpec{
		Analysis: template(t, "good", health()...),
		Steps:    []v1alpha1.Step{framework.Weight(20), framework.Weight(50), framework.Weight(100)},
	})
	records := s.records()
	n := s.releaseWithoutPrometheus()
	r, err := s.AwaitRollout(t.Context(), "the promotion", 4*timeout, framework.Promoted(n))
	must(t, err)
	s.proven(r, records())
}

// proven checks that no step below 100 percent was left before its Pass.
func (s *scene) proven(r *v1alpha1.Rollout, records []v1alpha1.RolloutStatus) {
	s.t.Helper()
	began := map[int32]v1alpha1.AnalysisStatus{}
	for _, status := range records {
		if step := status.Release.StepIndex; began[step].Verdict == "" && status.Release.Number == r.Status.Release.Number {
			began[step] = status.Analysis
		}
	}
	for step := int32(1); int(step) < len(r.Spec.Steps); step++ {
		s.t.Logf("step %d began at %s with the verdict %s: %s", step+1, began[step].WindowEnd, began[step].Verdict, began[step].Message)
		if began[step].Verdict != v1alpha1.VerdictPass {
			s.t.Errorf("step %d began without a Pass of the one before", step+1)
		}
	}
	if text := r.Status.History[0].Message; text != "" {
		s.t.Errorf("want a promotion of which there is nothing to say, and the history has: %s", text)
	}
}

// releaseWithoutPrometheus begins a release and takes Prometheus away from it at the first
// step, until it holds and says why. It gives the number of the release.
func (s *scene) releaseWithoutPrometheus() int64 {
	s.t.Helper()
	measuring.Lock()
	defer measuring.Unlock()
	n := s.release(nil)
	s.await("the first step", atFirstStep(n))
	s.sandbox("kill", "prometheus")
	defer s.startPrometheus()
	r := s.await("the release to hold for want of data", framework.InState(v1alpha1.ReasonHeld))
	if !atFirstStep(n)(r) || r.Status.Analysis.Verdict != v1alpha1.VerdictNoData {
		s.t.Errorf("want the verdict NoData at the first step, got %s: %s", r.Status.Analysis.Verdict, framework.Describe(r))
	}
	if text := framework.Message(r); !strings.Contains(text, "metrics, missing since") {
		s.t.Errorf("the message does not say what is missing: %s", text)
	}
	r, err := s.AwaitRollout(s.t.Context(), "an end without data", 5*time.Second, func(r *v1alpha1.Rollout) bool { return framework.State(r) != v1alpha1.ReasonHeld })
	if err == nil {
		s.t.Errorf("without metrics the release holds no longer: %s", framework.Describe(r))
	}
	return n
}

// startPrometheus starts it again and waits until it answers queries, which it refuses while it
// reads its log.
func (s *scene) startPrometheus() {
	s.t.Helper()
	s.sandbox("start", "prometheus")
	source, err := prometheus.New(v1alpha1.PrometheusSource{URL: s.PrometheusURL}, nil, prometheus.Options{Dial: (&net.Dialer{}).DialContext})
	must(s.t, err)
	defer source.Close()
	framework.Eventually(s.t, timeout, "Prometheus to answer", func(ctx context.Context) error {
		_, err := source.Counters(ctx, "up", metrics.Owners{Namespace: s.Namespace, Names: []string{framework.Name}}, time.Now().Add(-time.Second), time.Now())
		return err
	})
}

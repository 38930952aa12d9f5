package evaluate

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
	"github.com/weir-dev/weir/metrics/tally"
)

const day = 24 * 3600.0

// TestLongReleaseInParts checks that an interrupted read of a long release resumes in the next evaluation.
func TestLongReleaseInParts(t *testing.T) {
	f := fixture{scrape: 60, pods: withPods(timed(fast, fleet(2, -4000, 1, 0)...), timed(fast, steady("canary-1", 0, 1, 0))...)}
	down := &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the evaluation timed out"}
	for i, metric := range []v1alpha1.Metric{errorRate("1%"), errorRate(""), slowness(), slowness()} {
		e, queries, evaluations := f.evaluator(), []int{16, 16, 16, 5}[i], 0
		for ; evaluations < 200; evaluations++ {
			f.err, f.after = down, len(f.queries)+queries
			got, err := e.Evaluate(t.Context(), f.request(2*day+float64(evaluations), template(metric)))
			if err != nil {
				t.Fatal(err)
			}
			if got.Value == pass {
				break
			}
		}
		if evaluations > 1000/queries {
			t.Errorf("%s: two days are not read after %d evaluations with %d queries", metric.Name, evaluations, queries)
		}
		f.err = nil
	}
}

// TestQueriesOfLongRelease checks that a long release is read only once, even with new, idle or
// uninstrumented pods.
func TestQueriesOfLongRelease(t *testing.T) {
	newcomer := timed(fast, steady("canary-2", 3*day, 1, 0))[0]
	cases := map[string]struct {
		reason string
		canary []pod
		most   int
	}{
		"Usual":   {reason: "an evaluation reads only new samples", canary: timed(fast, steady("canary-1", 0, 1, 0)), most: 2},
		"Idle":    {reason: "an evaluation of an idle canary reads only new samples, and at times its targets", canary: timed(fast, idle("canary-1")), most: 4},
		"NewPod":  {reason: "a new pod has no history to read", canary: withPods(timed(fast, steady("canary-1", 0, 1, 0)), newcomer), most: 16},
		"Nothing": {reason: "a pod without the histogram has no history to read", canary: []pod{steady("canary-1", 0, 1, 0)}, most: 4},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := fixture{scrape: 60, pods: withPods(timed(fast, fleet(2, -4000, 1, 0)...), tc.canary...)}
			e := f.evaluator()
			for _, at := range []float64{3*day - 60, 3*day - 45, 3*day + 20} {
				f.queries = nil
				if _, err := e.Evaluate(t.Context(), f.request(at, template(slowness()))); err != nil {
					t.Fatal(err)
				}
			}
			if len(f.queries) > tc.most {
				t.Errorf("%s: got %d queries, want at most %d", tc.reason, len(f.queries), tc.most)
			}
		})
	}
}

// blockingSource is a source that blocks queries for the namespace "slow" until wait is closed.
type blockingSource struct {
	*fixture
	wait chan struct{}
}

func (s blockingSource) Counters(ctx context.Context, selector v1alpha1.Selector, owners metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	if owners.Namespace == "slow" {
		<-s.wait
	}
	f := *s.fixture
	return f.Counters(ctx, selector, owners, start, end)
}

// TestEvaluationsDoNotBlock checks that a release with a slow query does not block other releases.
func TestEvaluationsDoNotBlock(t *testing.T) {
	f := fixture{scrape: 15, pods: withPods(fleet(3, -4000, 10, 0), steady("canary-1", 0, 10, 0))}
	s := blockingSource{fixture: &f, wait: make(chan struct{})}
	e := New(func(context.Context, string) (metrics.Source, error) { return s, nil })
	request := f.request(600, template(errorRate("")))
	stuck := request
	stuck.Namespace = "slow"
	done := make(chan error)
	go func() {
		_, err := e.Evaluate(t.Context(), stuck)
		done <- err
	}()
	for i := range 3 {
		request.Release = int64(i)
		if got, err := e.Evaluate(t.Context(), request); err != nil || got.Value != pass {
			t.Errorf("got %s, %v", got.Value, err)
		}
	}
	close(s.wait)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestCountedIsKept checks that a later evaluation does not modify counts that were already returned.
func TestCountedIsKept(t *testing.T) {
	f := fixture{scrape: 15, pods: []pod{steady("canary-1", 0, 10, 0.1), steady("canary-2", 0, 10, 0)}}
	e := f.evaluator()
	metric := errorRate("")
	metric.Ratio.Bad = "failures_total"
	count := func(at float64) tally.Counted { return canaryCounts(t, e, f.request(at, template(metric))) }
	first := count(100)
	before := fmt.Sprint(first)
	count(200)
	if after := fmt.Sprint(first); before != after {
		t.Errorf("before the next evaluation: %s, after it: %s", before, after)
	}
}

// canaryCounts returns the canary's counts in the first metric of a request.
func canaryCounts(t *testing.T, e *Evaluator, r metrics.Request) (counted tally.Counted) {
	t.Helper()
	reader := e.feed.NewReader(r)
	m := newAnalysis(reader, r).metrics[0]
	reader.Run(t.Context(), func() bool {
		if opened, err := m.open(); err == nil {
			parsed, _ := opened.withMetric(m.Metric)
			if refined, err := feed.Derive(parsed.evidence, endpointsKey, parsed.withEndpoints); err == nil {
				counted, _ = refined.evidence.Canary()
			}
		}
		return false
	})
	if counted.Totals == 0 {
		t.Fatal("the canary has no counts")
	}
	return counted
}

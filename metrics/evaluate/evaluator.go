package evaluate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/feed"
)

// Sources returns the client for the named MetricSource, or for the default source if name is empty. It
// must be safe for concurrent use.
type Sources func(ctx context.Context, name string) (metrics.Source, error)

// Evaluator evaluates releases. It is safe for concurrent use.
type Evaluator struct{ feed *feed.Feed }

// New returns an Evaluator. Sources are used as map keys, so they must be comparable.
func New(sources Sources) *Evaluator { return &Evaluator{feed.New(sources, feed.Concurrent)} }

// NewSequential is like New, but an evaluation sends one query at a time and waits for all. It suits replays and
// simulations, whose results must not depend on the clock.
func NewSequential(sources Sources) *Evaluator { return &Evaluator{feed.New(sources, feed.Sequential)} }

// NewAsync is like New, but Neighbors and Counters metrics are read in the background, so that they never delay a
// verdict. Evaluate uses the latest read that has ended. It also reuses counts for a third of a scrape interval, up
// to five seconds.
func NewAsync(sources Sources) *Evaluator { return &Evaluator{feed.New(sources, feed.Background)} }

// Evaluate returns the current verdict for a release. Data problems are reported in the verdict; an
// error means that ctx was canceled. A failure does not wait for slow queries that it does not depend on.
func (e *Evaluator) Evaluate(ctx context.Context, request metrics.Request) (metrics.Verdict, error) {
	for {
		reader := e.feed.NewReader(request)
		all := newAnalysis(reader, truncateTimes(request))
		reader.Run(ctx, all.judge)
		if errors.Is(ctx.Err(), context.Canceled) {
			return metrics.Verdict{}, fmt.Errorf("cannot evaluate %s/%s: %w", request.Namespace, request.Workload, ctx.Err())
		}
		if v := all.verdict(); reader.Finish(all.progress()) || v.Value == v1alpha1.VerdictFail {
			return v, nil
		}
	}
}

// Curves returns the data behind the verdict for request. It uses the same samples and cache as
// Evaluate. Data problems are reported in Curve.Missing; an error means that ctx was canceled.
func (e *Evaluator) Curves(ctx context.Context, request metrics.Request) ([]Curve, error) {
	return e.CurvesAt(ctx, request, nil)
}

// CurvesAt is like [Evaluator.Curves], but draws Latency metrics at the given [Thresholds]. A verdict names the
// threshold at which the canary does worst, and that changes from one evaluation to the next.
func (e *Evaluator) CurvesAt(ctx context.Context, request metrics.Request, thresholds map[string]string) (curves []Curve, err error) {
	reader := e.feed.NewReader(request)
	all := newAnalysis(reader, truncateTimes(request))
	reader.Run(ctx, func() bool {
		curves = all.curves(thresholds)
		return false
	})
	reader.Finish(feed.Progress{})
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, fmt.Errorf("cannot read the metrics of %s/%s: %w", request.Namespace, request.Workload, ctx.Err())
	}
	return curves, nil
}

// truncateTimes truncates the request's times to milliseconds, the resolution of the query API.
func truncateTimes(r metrics.Request) metrics.Request {
	r.Start = r.Start.Truncate(time.Millisecond)
	r.RollingSince = r.RollingSince.Truncate(time.Millisecond)
	r.Now = r.Now.Truncate(time.Millisecond)
	r.StepStart = r.StepStart.Truncate(time.Millisecond)
	return r
}

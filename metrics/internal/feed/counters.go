package feed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/counters"
)

// tooLargePause is how long pods are not read if they have too many series, or the source keeps refusing the query.
const tooLargePause = 10 * time.Minute

var errNoCounters = &metrics.Error{Failure: metrics.BadQuery, Message: "the source cannot list the counters of a pod"}

// AllCounters returns the comparison of all counters up to due, which is a result of counters.Due. ref identifies the template.
func (e *Evidence) AllCounters(ref string, config counters.Config, due time.Time) (Tracked[counters.Result], error) {
	return tracking[counters.Result]{
		key: fmt.Sprint(ref, config.Work, config.Ignore, config.Requests), due: due, interval: counters.Interval,
		start:      func() tracker[counters.Result] { return &countersTracker{Table: counters.NewTable(config)} },
		hasFinding: func(r counters.Result) bool { return slices.ContainsFunc(r.Findings, counters.Finding.IsHarm) },
	}.get(e)
}

type countersTracker struct {
	*counters.Table
	// isChecked is true if the pods had few enough series in the latest query.
	isChecked bool
	// hasFailed is true if the latest query for the counters has failed.
	hasFailed bool
	// pauseErr is the result of every read before pausedUntil.
	pauseErr    error
	pausedUntil time.Time
}

func (t *countersTracker) Result() counters.Result { return t.Compare() }

func (t *countersTracker) read(ctx context.Context, e *Evidence, due time.Time) error {
	if due.Before(t.pausedUntil) {
		return t.pauseErr
	}
	isRetry := t.hasFailed
	err := t.query(ctx, e, due)
	if t.isChecked = err == nil; metrics.AnswerTooLarge.Describes(err) || isRetry && metrics.BadQuery.Describes(err) {
		t.pauseErr, t.pausedUntil = err, due.Add(tooLargePause)
	}
	return err
}

func (t *countersTracker) query(ctx context.Context, e *Evidence, due time.Time) error {
	source, ok := e.source.(metrics.CounterReader)
	if !ok {
		return errNoCounters
	}
	pods := e.request.comparedPods()
	owners := metrics.Owners{Namespace: e.request.Namespace, Names: pods.Names()}
	if !t.isChecked {
		// The check takes the place of a release's first read, which would have nothing to compare.
		if err := source.CheckSeriesCount(ctx, owners, due); err != nil || due.Sub(e.request.Start) < counters.Interval {
			return err
		}
	}
	points := t.Missing(due)
	read, err := source.AllCounters(ctx, owners, points)
	switch {
	case err == nil:
		t.Add(points, pods, read)
	case t.hasFailed && !metrics.AnswerTooLarge.Describes(err) && !metrics.BadQuery.Describes(err): // The source is up, because it has just answered the check.
		err = &metrics.Error{Failure: metrics.AnswerTooLarge, Message: "the query for all counters keeps failing, maybe because the pods have too many series", Err: err}
	}
	t.hasFailed = err != nil
	return err
}

// comparedPods returns the pods whose counters are compared.
func (r *Request) comparedPods() counters.Pods {
	pods := counters.Pods{Canary: r.CanaryPods, Stable: r.StablePods, Load: 1}
	if weight := cmp.Or(r.Weight, r.SessionWeight); weight > 0 || r.IsUnexposed {
		canary, stable := cmp.Or(r.CanaryReplicas, len(r.CanaryPods), 1), cmp.Or(r.StableReplicas, len(r.StablePods))
		pods.Load = float64(weight) / float64(max(1, v1alpha1.FullWeight-weight)) * float64(stable) / float64(canary)
		pods.LoadSince = cmp.Or(r.StepStart, r.Now)
	}
	return pods
}

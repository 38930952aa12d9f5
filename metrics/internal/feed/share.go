package feed

import (
	"context"
	"fmt"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/tally"
)

// ShareQuery reads counters of the requests to the Services of both versions.
type ShareQuery struct {
	// Key identifies the counters in Source.
	Key    string
	Source metrics.Source
	// Canary names the canary's Services.
	Canary []string
	Read   func(ctx context.Context, from, to time.Time) ([]metrics.Series, error)
}

// Share returns the requests of the canary and of both versions between start and end. It reads only what is new
// since the last call for the step of r.
func (f *Feed) Share(ctx context.Context, r metrics.Request, q ShareQuery, start, end time.Time) (canary, total float64, err error) {
	ctx, done := allowance.Begin(ctx)
	defer done()
	e := f.NewReader(r).Evidence(r)
	e.source = q.Source
	s, entry := lock[tally.Share](e, fmt.Sprint(q.Key, q.Canary, r.StepStart.UnixNano()))
	defer entry.mutex.Unlock()
	canary, total, err = s.Count(ctx, func(from, to time.Time) ([]metrics.Series, error) { return q.Read(ctx, from, to) }, q.Canary, start, end)
	_ = e.charge(entry, s.Size(), ErrorsOnly) // The result is valid even if it is not kept.
	return canary, total, err
}

package feed

import (
	"context"
	"time"

	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// idleLookback is how far before a release to search for the workload's last events. idleChunk is
	// the range of each query.
	idleLookback, idleChunk = 3 * 24 * time.Hour, 2 * time.Hour
	// maxIdleQueries limits the queries per evaluation, so that it does not time out. The next
	// evaluation continues the search.
	maxIdleQueries = 6
	// idleTail is the period before the last sample that determines whether the workload was busy.
	idleTail = 30 * time.Minute
)

// idleSearch is the state of the search for a workload's last events.
type idleSearch struct {
	isIdle, isKnown bool
	// searched is how far before the release the search has gone.
	searched time.Duration
}

// IsIdle reports whether a workload without series is just idle: it once had the series, with almost no
// events at the end. Many counters have no series before their first event, so pods created at night may
// have none until morning. In contrast, a misspelled metric never had series, and a renamed metric was
// busy until its last sample. isKnown is false while the search is incomplete.
func (e *Evidence) IsIdle() (isIdle, isKnown bool, err error) {
	result, err := get(e, "idle", func(ctx context.Context) (idleSearch, error) {
		s, entry := lock[idleSearch](e, keyOf(e.measure, e.request.pods(tally.Stable)))
		defer entry.mutex.Unlock()
		for reads := 0; !s.isKnown && reads < maxIdleQueries; reads++ {
			found, isIdle, err := e.wasIdle(ctx, e.request.Start.Add(-s.searched))
			if err != nil {
				return idleSearch{}, err
			}
			s.searched += idleChunk
			s.isIdle, s.isKnown = isIdle, found || s.searched >= idleLookback // The past does not change.
		}
		return *s, nil
	})
	return result.isIdle, result.isKnown, err
}

// wasIdle searches one range that ends at to. found is true if the range has any series.
func (e *Evidence) wasIdle(ctx context.Context, to time.Time) (found, isIdle bool, err error) {
	allowance.Next(ctx, false)
	series, err := e.measure.Totals(ctx, e.source, e.request.workload(), to.Add(-idleChunk-idleTail), to)
	switch {
	case tally.TooLarge(err):
		return true, false, nil // A workload with that many series was busy.
	case err != nil || len(series) == 0:
		return false, false, err
	}
	events, end := 0.0, tally.Newest(series).Add(-idleTail)
	for _, s := range series {
		var counter judge.Counter
		for _, i := range counter.Increases(tally.Samples(s), end, judge.Unknown) {
			events += i.Count
		}
	}
	return true, events < judge.MinTotal, nil
}

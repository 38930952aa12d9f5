package evaluate

import (
	"context"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// idleLookback is how far before a release to search for the workload's last events. idleChunk is
	// the range of each query.
	idleLookback, idleChunk = 3 * 24 * time.Hour, 2 * time.Hour
	// maxIdleQueries limits the queries per evaluation, so that other metrics do not time out. The next
	// evaluation continues the search.
	maxIdleQueries = 6
	// idleTail is the period before the last sample that determines whether the workload was busy.
	idleTail = 30 * time.Minute
)

// isIdle reports whether a workload without series is just idle: it once had the series, with almost no
// events at the end. Many counters have no series before their first event, so pods created at night may
// have none until morning. In contrast, a misspelled metric never had series, and a renamed metric was
// busy until its last sample. known is false while the search is incomplete.
func (e *evaluation) isIdle(ctx context.Context, source metrics.Source, m measure) (isIdle, known bool, err error) {
	r := e.cacheEntry(source, m, e.versionSelector(m, tally.Stable))
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.searched.IsZero() {
		r.searched = e.request.Start
	}
	for reads := 0; r.isIdle == nil && reads < maxIdleQueries; reads++ {
		found, isIdle, err := e.wasIdle(ctx, source, m, r.searched)
		if err != nil {
			return false, false, err
		}
		r.searched = r.searched.Add(-idleChunk)
		if found || e.request.Start.Sub(r.searched) >= idleLookback {
			r.isIdle = &isIdle // The past does not change.
		}
	}
	return r.isIdle != nil && *r.isIdle, r.isIdle != nil, nil
}

// wasIdle searches one range that ends at to. found is true if the range has any series.
func (e *evaluation) wasIdle(ctx context.Context, source metrics.Source, m measure, to time.Time) (found, isIdle bool, err error) {
	series, err := m.Totals(ctx, source, e.workload(), to.Add(-idleChunk-idleTail), to)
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

package evaluate

import (
	"context"
	"maps"
	"sync"
	"time"
	"weak"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/tally"
)

// cacheTTL is how long an unused cache entry is kept.
const cacheTTL = 10 * time.Minute

// sweepInterval is the least time between two searches for unused entries.
const sweepInterval = time.Minute

// cache keeps counts between evaluations.
type cache struct {
	mutex   sync.Mutex
	entries map[cacheKey]*cacheEntry
	// maxCallsSize is the number of bytes that all Neighbors metrics may hold.
	maxCallsSize int64
	// swept is the time of the last search for unused entries. Like used, it comes from a request.
	swept time.Time
	// lastGet is by the real clock. It is zero while no call of clearIfIdle is scheduled.
	lastGet time.Time
}

// cacheKey identifies the counts of one measure, version, release and source.
type cacheKey struct {
	namespace, workload, revision string
	release                       int64
	start                         time.Time
	warmUp                        time.Duration
	source                        metrics.Source
	// query identifies the measure and the selected pods or Services.
	query string
	of    tally.Version
	// isPromoted marks the watch after a release.
	isPromoted bool
}

// cacheEntry holds the cached results for one key. Only one evaluation at a time may use it.
type cacheEntry struct {
	mutex   sync.Mutex
	history *tally.History
	// past holds the stable pods' pre-release counts. It is nil until they have been read.
	past *tally.Past
	// reading tracks an unfinished read of past.
	reading *tally.PastReading
	// pods names the pods of a replaced stable version. It is nil until they are found.
	pods []string
	// bounds holds the latency thresholds, once chosen, and buckets the histogram they came from.
	bounds  []float64
	buckets map[float64]float64
	// coarse explains that this histogram would hide a slowdown, if it would.
	coarse string
	// filter is the filter for probes. It is nil until the stable pods have been read.
	filter *probes.Filter
	probes []metrics.Probe
	// busiest is set together with filter.
	busiest []tally.SliceKey
	// levels holds the pods' gauge levels by comparison time.
	levels map[time.Time][]float64
	// lowest holds the pods' lowest gauge levels by the end of their period.
	lowest map[time.Time]map[string]float64
	// open holds the stable pods' open requests before the release. It is nil until they have been read.
	open map[string][]metrics.Sample
	// isJVM is true once the pods are known to run a JVM.
	isJVM bool
	// isIdle is true if the workload was nearly idle before the release, and nil if that is not known yet.
	isIdle *bool
	// searched is how far back the search for isIdle has gone. It is zero before the first search.
	searched time.Time
	// verified is true once the selector of bad events is known to be correct. checkedAt is the last check.
	verified  bool
	checkedAt time.Time
	// why is the cause of missing data found by the last check, if any.
	why string
	// requests holds the requests within the delay of the source, oldest first.
	requests []metrics.Request
	// neighbors has its own mutex.
	neighbors neighborsState
	// used is guarded by the cache's mutex.
	used time.Time
}

// get returns the entry for k, creating it if necessary. It also evicts unused entries.
func (m *cache) get(k cacheKey, now time.Time) *cacheEntry {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if now.Sub(m.swept).Abs() >= sweepInterval {
		m.swept = now
		maps.DeleteFunc(m.entries, func(_ cacheKey, old *cacheEntry) bool { return now.Sub(old.used) > cacheTTL })
	}
	if m.lastGet.IsZero() {
		m.clearLater(cacheTTL)
	}
	m.lastGet = time.Now()
	r, ok := m.entries[k]
	if !ok {
		if k.isPromoted { // The watch needs as much memory as the steps, whose counts are of no more use.
			maps.DeleteFunc(m.entries, func(old cacheKey, _ *cacheEntry) bool {
				return !old.isPromoted && old.namespace == k.namespace && old.workload == k.workload && old.revision == k.revision
			})
		}
		r = &cacheEntry{}
		m.entries[k] = r
	}
	r.used = now
	return r
}

// clearLater schedules clearIfIdle. The timer does not keep a discarded Evaluator in memory.
func (m *cache) clearLater(after time.Duration) {
	pointer := weak.Make(m)
	time.AfterFunc(after, func() {
		if m := pointer.Value(); m != nil {
			m.clearIfIdle()
		}
	})
}

// clearIfIdle frees the entries of the last releases, which no later call of get would evict.
func (m *cache) clearIfIdle() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if left := cacheTTL - time.Since(m.lastGet); left > 0 {
		m.clearLater(left)
		return
	}
	m.entries, m.lastGet = map[cacheKey]*cacheEntry{}, time.Time{}
}

// hasRoomForCalls reports whether another Neighbors metric may begin.
func (m *cache) hasRoomForCalls() bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	var size int64
	for _, entry := range m.entries {
		size += entry.neighbors.size.Load()
	}
	return size <= m.maxCallsSize
}

// count updates the cached history, or starts a new one, and returns its counts. sourceNewest is the
// time of the newest sample that the source is known to have for other owners.
func (r *cacheEntry) count(ctx context.Context, p tally.VersionSelector, ask tally.CounterQuery, request metrics.Request, sourceNewest time.Time) (tally.Counted, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.history == nil || request.Now.Before(r.history.Until) {
		r.history = p.History(request.Start, request.WarmUp)
	}
	r.history.Heard = tally.Later(r.history.Heard, sourceNewest)
	return r.history.Count(ctx, ask, p.Names, request.Now)
}

// noteSourceNewest records the time of the source's newest sample, for owners that have no counters.
func (r *cacheEntry) noteSourceNewest(newest time.Time) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.history != nil {
		r.history.Heard = tally.Later(r.history.Heard, newest)
	}
}

package feed

import (
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"sync"
	"time"
	"weak"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// cacheTTL is how long an unused cache entry is kept.
	cacheTTL = 10 * time.Minute
	// sweepInterval is the least time between two searches for unused entries.
	sweepInterval = time.Minute
)

// Sources returns the client for the named MetricSource. Clients are used as map keys, so they must be comparable.
type Sources = func(ctx context.Context, name string) (metrics.Source, error)

// Mode says what a Feed does about slow queries.
type Mode int

const (
	// Sequential waits for each query, so results do not depend on how long queries take.
	Sequential Mode = iota
	// Concurrent lets no slow query hold up the others, or a failure. It is the only mode in which each evaluation reads
	// everything; see pace.
	Concurrent
	// Background is like Concurrent, and never waits for what is [Tracked]. It does not repeat a read of the last
	// seconds, because the beginning of a step causes several evaluations in a row.
	Background
)

// Feed reads the evidence for all releases. It is safe for concurrent use.
type Feed struct {
	// MemoryLimit is that of the process, in bytes. See budgetShare.
	MemoryLimit int64

	sources Sources
	mode    Mode
	// maxAge is how long a read need not be repeated at most.
	maxAge time.Duration
	// background maps the name of each source to the *httpclient.FairQueue of its background reads.
	background sync.Map

	mutex   sync.Mutex
	entries map[cacheKey]*cacheEntry
	// room is what was left of the budget when it was last summed up, and grown what entries have gained since.
	room, grown int64
	// swept is the time of the last search for unused entries. Like cacheEntry.used, it comes from a request.
	swept time.Time
	// idle frees the entries of the last releases, which no later call of get would evict.
	idle *time.Timer
}

// New returns a Feed.
func New(sources Sources, mode Mode) *Feed {
	limit := debug.SetMemoryLimit(-1) // This only reads GOMEMLIMIT.
	f := &Feed{MemoryLimit: limit, sources: sources, mode: mode, entries: map[cacheKey]*cacheEntry{}}
	if mode == Background {
		f.maxAge = 5 * time.Second
	}
	pointer := weak.Make(f) // The timer does not keep a discarded Feed in memory.
	f.idle = time.AfterFunc(cacheTTL, func() {
		if f := pointer.Value(); f != nil {
			f.mutex.Lock()
			defer f.mutex.Unlock()
			f.entries = map[cacheKey]*cacheEntry{}
		}
	})
	return f
}

// cacheKey identifies the state of one kind of read, in one release and source.
type cacheKey struct {
	releaseKey
	start  time.Time
	warmUp time.Duration
	source metrics.Source
	// kind is a nil pointer to the type of the state.
	kind any
	// query identifies the measure and the selected pods or Services.
	query string
}

type cacheEntry struct {
	// mutex guards state. It is held during the queries that update it.
	mutex sync.Mutex
	state any
	// size is the number of bytes that state holds, if it can be large. The Feed's mutex guards it and the rest.
	size int64
	used time.Time
	// least is the least extent that keeps the entry.
	least     Extent
	isDropped bool
}

// lock returns the state of type T for a query in the release of e. The caller must unlock its entry.
func lock[T any](e *Evidence, query string) (*T, *cacheEntry) {
	entry := entryOf[T](e, query)
	entry.mutex.Lock()
	return stateOf[T](entry), entry
}

// entryOf returns the entry whose state has type T.
func entryOf[T any](e *Evidence, query string) *cacheEntry {
	r := &e.request
	k := cacheKey{releaseKey: keyOfRelease(&r.Request), start: r.Start, warmUp: r.WarmUp, source: e.source, kind: (*T)(nil), query: query}
	return e.reader.feed.get(k, r.Now.Add(r.Delay))
}

// stateOf returns the state of a locked entry.
func stateOf[T any](entry *cacheEntry) *T {
	state, ok := entry.state.(*T)
	if !ok {
		state = new(T)
		entry.state = state
	}
	return state
}

// keyOf returns the query of a cacheKey.
func keyOf(m tally.Measure, sel tally.VersionSelector) string {
	if sel.Version == tally.Stable {
		m.Least, m.Longer, m.FineUpTo = 0, 0, 0 // They move only the canary's thresholds.
	}
	return fmt.Sprint(sel.Version) + m.Key() + sel.Key()
}

// get returns the entry for k, creating it if necessary. It also evicts unused entries.
func (f *Feed) get(k cacheKey, now time.Time) *cacheEntry {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if now.Sub(f.swept).Abs() >= sweepInterval {
		f.swept = now
		f.evict(now, cacheTTL)
	}
	f.idle.Reset(cacheTTL)
	r, ok := f.entries[k]
	if !ok {
		if k.isPromoted { // The watch needs as much memory as the steps, whose counts are of no more use.
			maps.DeleteFunc(f.entries, func(old cacheKey, _ *cacheEntry) bool {
				return !old.isPromoted && old.namespace == k.namespace && old.workload == k.workload && old.revision == k.revision
			})
		}
		r = &cacheEntry{}
		f.entries[k] = r
	}
	r.used = now
	return r
}

// evict removes the entries that have been unused for longer than ttl. In the background, a release is evaluated each
// minute, so one that has not been for idleTime has ended. The caller holds the mutex.
func (f *Feed) evict(now time.Time, ttl time.Duration) {
	maps.DeleteFunc(f.entries, func(k cacheKey, old *cacheEntry) bool {
		account := f.entries[cacheKey{releaseKey: k.releaseKey}]
		return now.Sub(old.used) > ttl || f.mode == Background && (account == nil || now.Sub(account.used) > idleTime)
	})
}

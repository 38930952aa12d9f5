package evaluate

import (
	"context"
	"sync"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// forgotten is how long a history is kept that nobody asks for.
const forgotten = 10 * time.Minute

// memory keeps histories between looks.
type memory struct {
	mutex     sync.Mutex
	histories map[memoryKey]*remembered
}

// memoryKey is what is counted of a version in a release at a source. Whatever counts
// something else is read anew.
type memoryKey struct {
	namespace, workload, revision string
	release                       int64
	start                         time.Time
	warmUp                        time.Duration
	source                        metrics.Source
	// question is what is asked, and of whom.
	question string
	of       tally.Version
}

// remembered is a history that one look at a time may use.
type remembered struct {
	mutex   sync.Mutex
	history *tally.History
	// past is what the stable pods did before the release, nil while it is not known.
	past *tally.Past
	// reading is how that comes to be known.
	reading *tally.PastReading
	// pods of a stable version that was replaced, nil while they are not known.
	pods []string
	// bounds of durations, empty while they are not known, and the buckets that they are of.
	bounds  []float64
	buckets map[float64]float64
	// levels of pods by the time of the comparison.
	levels map[time.Time][]float64
	// quiet tells whether the workload had next to nothing to count before the release, nil while
	// nobody has asked.
	quiet *bool
	// searched is how far back that has been looked for, zero before the first time.
	searched time.Time
	// meant says that bad selects what it is meant to, and doubted when it was last looked
	// whether it does.
	meant   bool
	doubted time.Time
	// why a query had no value then, empty where that cannot be told.
	why string
	// used is guarded by the memory's mutex.
	used time.Time
}

// get gives what is remembered, and forgets what is no longer used.
func (m *memory) get(k memoryKey, now time.Time) *remembered {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for other, old := range m.histories {
		if now.Sub(old.used) > forgotten {
			delete(m.histories, other)
		}
	}
	r, ok := m.histories[k]
	if !ok {
		r = &remembered{}
		m.histories[k] = r
	}
	r.used = now
	return r
}

// count counts with the history, or with a new one from the beginning. Up to heard the
// source is known to have samples of others.
func (r *remembered) count(ctx context.Context, p tally.Party, ask tally.CounterQuery, request metrics.Request, heard time.Time) (tally.Counted, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.history == nil || request.Now.Before(r.history.Until) {
		r.history = p.History(request.Start, request.WarmUp)
	}
	r.history.Heard = tally.Later(r.history.Heard, heard)
	return r.history.Count(ctx, ask, p.Names, request.Now)
}

// hear notes up to when the source has samples of owners that have no counters.
func (r *remembered) hear(newest time.Time) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.history != nil {
		r.history.Heard = tally.Later(r.history.Heard, newest)
	}
}

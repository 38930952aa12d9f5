package feed

import (
	"context"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
	"github.com/weir-dev/weir/metrics/safe"
)

const (
	// MaxBackgroundReads limits the concurrent reads from one source, so that most of its query slots
	// remain for other metrics.
	MaxBackgroundReads = 2
	// BackgroundTimeout applies separately to a read and to its wait.
	BackgroundTimeout = 2 * time.Minute
)

// Tracked is the state of a comparison that is read at long intervals, and in the background if the mode allows.
type Tracked[R any] struct {
	// Result, Err and Done are from the latest read that has ended. Done is its time, or zero.
	Result R
	Err    error
	Done   time.Time
	// IsReading is true while a read is running.
	IsReading bool
}

// tracker holds what such a comparison has read.
type tracker[R any] interface {
	// read reads up to due from the source of e.
	read(ctx context.Context, e *Evidence, due time.Time) error
	Size() int64
	Result() R
}

// trackedState is the state of one metric in one release.
type trackedState[R any] struct {
	Tracked[R]
	// tracker belongs to the running read, if there is one.
	tracker tracker[R]
	// due is the time of the latest read that has begun.
	due time.Time
}

// tracking describes the reads of one metric.
type tracking[R any] struct {
	// key identifies the metric's settings.
	key string
	// due is the time of the latest read that is due, or zero for none. interval is the least time between two.
	due      time.Time
	interval time.Duration
	start    func() tracker[R]
	// hasFinding reports whether a result is worth an evaluation of its own.
	hasFinding func(R) bool
}

// get returns the state after the read that is due. If that runs in the background, it returns the state before.
func (t tracking[R]) get(e *Evidence) (Tracked[R], error) {
	if e.request.Extent == ErrorsOnly {
		return Tracked[R]{}, ErrNoRoom
	}
	return get(e, "tracked", func(ctx context.Context) (Tracked[R], error) {
		// The key lacks the source's client, so that a failure stands while there is none.
		entry := entryOf[trackedState[R]](&Evidence{reader: e.reader, request: e.request}, e.sourceName+" "+t.key)
		if tracker := t.claim(entry); tracker != nil {
			t.read(ctx, e, entry, tracker)
		}
		entry.mutex.Lock()
		defer entry.mutex.Unlock()
		return stateOf[trackedState[R]](entry).Tracked, nil
	})
}

// claim returns the tracker if the caller has to do the read that is due. A shift of the schedule adds no read.
func (t tracking[R]) claim(entry *cacheEntry) tracker[R] {
	entry.mutex.Lock()
	defer entry.mutex.Unlock()
	s := stateOf[trackedState[R]](entry)
	if t.due.IsZero() || s.IsReading || t.due.Sub(s.due).Abs() < t.interval {
		return nil
	}
	if s.tracker == nil || t.due.Before(s.due) {
		s.tracker = t.start()
	}
	s.IsReading, s.due = true, t.due
	return s.tracker
}

// track does a claimed read, and stores and returns its result. After a panic, the tracker starts over.
func track[R any](entry *cacheEntry, tracker tracker[R], read func() error) R {
	var err error
	result, panicked := safe.Value(func() (R, error) {
		err = read()
		return tracker.Result(), nil
	})
	entry.mutex.Lock()
	defer entry.mutex.Unlock()
	s := stateOf[trackedState[R]](entry)
	s.IsReading, s.Done = false, s.due
	if panicked != nil {
		s.tracker, s.Err = nil, panicked
	} else {
		s.Result, s.Err = result, err
	}
	return result
}

// read does a claimed read, or starts it in the background.
func (t tracking[R]) read(ctx context.Context, e *Evidence, entry *cacheEntry, tracker tracker[R]) {
	f := e.reader.feed
	read := func(ctx context.Context) error {
		if e.sourceErr != nil {
			return e.sourceErr
		}
		ctx, done := allowance.Begin(ctx)
		defer done()
		err := tracker.read(ctx, e, t.due)
		_ = e.charge(entry, tracker.Size(), FewerPods) // The result is valid even if it is not kept.
		return err
	}
	if f.mode != Background {
		track(entry, tracker, func() error { return read(ctx) })
		return
	}
	stored, _ := f.background.LoadOrStore(e.sourceName, httpclient.NewFairQueue(MaxBackgroundReads))
	slots, _ := stored.(*httpclient.FairQueue)
	readInSlot := func() error {
		wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), BackgroundTimeout)
		defer cancel()
		if err := slots.Enter(wait, e.request.Namespace); err != nil {
			return &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source is busy with other releases"}
		}
		defer slots.Leave()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), BackgroundTimeout)
		defer cancel()
		return read(ctx)
	}
	safe.Go(func() {
		if t.hasFinding(track(entry, tracker, readInSlot)) && e.request.OnFinding != nil {
			e.request.OnFinding()
		}
	})
}

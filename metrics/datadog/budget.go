package datadog

import (
	"slices"
	"sync"
	"time"

	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// A Budget spaces the requests of one MetricSource evenly, so that no hour has too many. It outlives
// the Source, which is replaced when the keys or settings change. The zero value is ready to use.
type Budget struct {
	mutex sync.Mutex
	// last is when the latest request began, and reset is when Datadog accepts requests again.
	last, reset time.Time
	// err is the result of the latest request, if hasResult is true.
	err       error
	hasResult bool
}

// take reports whether a request may begin now, and counts it if so.
func (b *Budget) take(now time.Time, spacing time.Duration) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if now.Before(b.reset) || now.Before(b.last.Add(spacing)) {
		return false
	}
	b.last = now
	return true
}

// next returns when the next request may begin, and whether Datadog's own limit is the reason.
func (b *Budget) next(spacing time.Duration) (at time.Time, isLimited bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	at = b.last.Add(spacing)
	return latest(at, b.reset), b.reset.After(at)
}

func (b *Budget) pause(until time.Time) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.reset = latest(b.reset, until)
}

// setResult records the result of a request, and reports whether the one before had failed.
func (b *Budget) setResult(err error) (wasFailing bool) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	wasFailing = b.err != nil
	b.err, b.hasResult = err, true
	return wasFailing
}

// result returns the error of the latest request.
func (b *Budget) result() error {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if !b.hasResult {
		return httpclient.Unavailable("Datadog has not responded yet")
	}
	return b.err
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

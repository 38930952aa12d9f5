package feed

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/safe"
)

// Patience is how long one read may keep the others waiting, and how long all of them may keep a decision waiting.
const Patience = time.Second

// ErrUnread is the error of a part that has not been read yet. Users see it only if [Reader.Run] has returned early.
var ErrUnread = errors.New("not read, because the source was slow and the release had already failed")

// Reader reads the evidence for one evaluation. It is not safe for concurrent use.
type Reader struct {
	feed *Feed
	// wanted lists the unread parts in the order in which the analysis has asked for them.
	wanted []*part

	stepStart time.Time
	// extent and maySkip are what the account allowed when the evaluation began.
	account    *account
	extent     Extent
	maySkip    bool
	hasSkipped atomic.Bool
}

// part is a piece of Evidence. The goroutine that reads it sets value and err, and only then is isRead set.
type part struct {
	read              func(context.Context) (any, error)
	isStarted, isRead bool
	value             any
	err               error
}

// NewReader returns a Reader for one evaluation.
func (f *Feed) NewReader(request metrics.Request) *Reader {
	entry := f.get(cacheKey{releaseKey: keyOfRelease(&request)}, request.Now)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	r := &Reader{feed: f, stepStart: request.StepStart, account: stateOf[account](entry)}
	f.restore(r.account, request.Now)
	r.extent, r.maySkip = r.account.extent, f.mode != Concurrent && !r.account.isUrgent
	return r
}

// Run calls analyze, and again after each read, until it asks for no unread part. Parts are read one at a time, in
// the order in which they are asked for.
//
// Unless the mode is Sequential, all are read at once after one has taken longer than Patience. analyze reports whether
// the unread parts can no longer change the decision. Run then waits for them for at most Patience.
func (r *Reader) Run(ctx context.Context, analyze func() (isDecided bool)) {
	if r.feed.mode == Sequential {
		for analyze(); len(r.wanted) > 0; analyze() {
			p := r.wanted[0]
			p.value, p.err = p.read(ctx)
			p.isRead, r.wanted = true, r.wanted[:0]
		}
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.feed.mutex.Lock()
	r.account.cancel = cancel
	r.feed.mutex.Unlock()
	results, returned := make(chan *part), make(chan struct{})
	defer close(returned)
	timer := time.NewTimer(Patience)
	defer timer.Stop()
	for isSlow := false; ; {
		r.wanted = r.wanted[:0]
		isDecided := analyze()
		if len(r.wanted) == 0 || isDecided && isSlow {
			return
		}
		if !isSlow {
			r.wanted = r.wanted[:1]
		}
		for _, p := range r.wanted {
			p.start(ctx, results, returned)
		}
		if !isSlow && !isDecided {
			timer.Reset(Patience)
		}
		select {
		case p := <-results:
			p.isRead = true
		case <-timer.C:
			isSlow = true
		}
	}
}

// start reads p in the background, unless that has begun. It sends p to results, unless returned is closed first.
func (p *part) start(ctx context.Context, results chan<- *part, returned <-chan struct{}) {
	if p.isStarted {
		return
	}
	p.isStarted = true
	safe.Go(func() {
		p.value, p.err = safe.Value(func() (any, error) { return p.read(ctx) })
		select {
		case results <- p:
		case <-returned:
		}
	})
}

// get returns the part of e with the given key, or asks for it to be read.
func get[T any](e *Evidence, key any, read func(context.Context) (T, error)) (value T, err error) {
	p := e.parts[key]
	if p == nil {
		p = &part{read: func(ctx context.Context) (any, error) {
			ctx, done := allowance.Begin(ctx)
			defer done()
			return read(ctx)
		}}
		e.parts[key] = p
	}
	if !p.isRead {
		e.reader.wanted = append(e.reader.wanted, p)
		return value, ErrUnread
	}
	value, _ = p.value.(T) // It is nil after a panic.
	return value, p.err
}

// Derive returns the result of f, which must depend only on the evidence. Once f has used no unread part, its result
// is kept under key, which must have a type of the caller's package.
func Derive[T any](e *Evidence, key any, f func() (T, error)) (value T, err error) {
	if p := e.parts[key]; p != nil {
		value, _ = p.value.(T) // Only this function uses the key.
		return value, p.err
	}
	wanted := len(e.reader.wanted)
	if value, err = f(); len(e.reader.wanted) == wanted {
		e.parts[key] = &part{isRead: true, value: value, err: err}
	}
	return value, err
}

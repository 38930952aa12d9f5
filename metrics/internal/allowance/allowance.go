// Package allowance limits the memory of the answers that the process reads at one time.
//
// A part is what a reader holds at once: the answers to one or more queries, until it has counted them. A small part is
// read at once. A larger one needs one of a few slots, for which namespaces take turns. Decoded, a part takes about four
// times its size on the wire.
package allowance

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

const (
	// smallSize is the size on the wire up to which a part needs no slot, and slotSize what a slot allows.
	smallSize, slotSize = 512 << 10, 4 << 20
	// SlotsPerSource is less than half of them, so that two sources that stall leave one to the others.
	SlotsPerSource = 2
	// longestWait is how long a reader waits for slots in all, which is half the time of an evaluation.
	longestWait = 15 * time.Second
)

var (
	slots = httpclient.NewFairQueue(2*SlotsPerSource + 1)
	// oversized admits one part at a time that exceeds its slot and cannot be split. The source limits its size.
	oversized = httpclient.NewFairQueue(1)

	// ErrSplit asks the reader of a part that can be split for a smaller one.
	ErrSplit = &metrics.Error{Failure: metrics.AnswerTooLarge, Message: "the answer does not fit into one part"}
	// ErrBusy is the error of a reader that has waited for longestWait, and errNoSlot that of one that gave up sooner.
	ErrBusy   = &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the controller is busy with the large answers of other releases"}
	errNoSlot = new(*ErrBusy)
	errFull   = errors.New("the part needs a slot")
)

// limits has the size of a part by the number of queues that it has entered.
var limits = [...]int64{smallSize, smallSize, slotSize, math.MaxInt64}

// part is the state of a reader, which sends one query at a time.
type part struct {
	size     int64
	canSplit bool
	// expected is the size for which the next query waits.
	expected int64
	// queues are those of the source, of the slots and of oversized parts, in the order of entry. held counts those entered.
	queues [3]*httpclient.FairQueue
	held   int
	waited time.Duration
}

type partKey struct{}

// Begin returns the context for one reader, which must call done when it has dropped its last answers.
func Begin(ctx context.Context) (_ context.Context, done func()) {
	p := &part{}
	return context.WithValue(ctx, partKey{}, p), p.free
}

// Next frees the current part of a reader, whose answers it must have dropped. If canSplit is true, the next one
// fails with ErrSplit if it exceeds a slot.
func Next(ctx context.Context, canSplit bool) {
	if p, ok := ctx.Value(partKey{}).(*part); ok {
		p.canSplit, p.expected = canSplit, min(max(p.size, p.expected), slotSize)
		p.free()
	}
}

func (p *part) free() {
	for p.size = 0; p.held > 0; p.held-- {
		p.queues[p.held-1].Leave()
	}
}

// Query calls send, whose response must be read through [Meter]. If that outgrows the part while no slot is free,
// Query waits for one and calls send again, so that it keeps no small query from the source meanwhile. source must have
// SlotsPerSource slots.
func Query(ctx context.Context, source *httpclient.FairQueue, namespace string, send func(context.Context) error) error {
	p, ok := ctx.Value(partKey{}).(*part)
	if !ok {
		ctx, done := Begin(ctx)
		defer done()
		return Query(ctx, source, namespace, send)
	}
	if p.held == 0 {
		p.queues = [...]*httpclient.FairQueue{source, slots, oversized}
	}
	for before := p.size; ; {
		if err := p.await(ctx, namespace); err != nil {
			return err
		}
		err := send(ctx)
		if err == nil {
			return nil
		}
		read := p.size
		if p.size = before; read <= limits[p.held] {
			return err
		}
		switch p.expected = read; {
		case read <= slotSize:
		case p.canSplit:
			return ErrSplit
		case before > smallSize: // It would keep a slot from others while it waits.
			return errNoSlot
		default:
			p.free()
			p.size, p.queues = before, [...]*httpclient.FairQueue{oversized, source, slots}
		}
	}
}

// await enters the queues that the expected size needs.
func (p *part) await(ctx context.Context, namespace string) error {
	if p.expected <= limits[p.held] {
		p.expected = 0
		return nil
	}
	began := time.Now()
	wait, cancel := context.WithTimeoutCause(ctx, longestWait-p.waited, ErrBusy)
	defer cancel()
	for ; p.expected > limits[p.held]; p.held++ {
		switch err := p.queues[p.held].Enter(wait, namespace); {
		case err == nil:
		case errors.Is(context.Cause(wait), ErrBusy):
			return ErrBusy
		default:
			return errNoSlot
		}
	}
	p.expected, p.waited = 0, p.waited+time.Since(began)
	return nil
}

// Meter returns a body that is charged to the part of ctx, if there is one.
func Meter(ctx context.Context, body io.Reader) io.Reader {
	if p, ok := ctx.Value(partKey{}).(*part); ok {
		return meter{body, p}
	}
	return body
}

type meter struct {
	body io.Reader
	*part
}

// Read implements io.Reader.
func (m meter) Read(b []byte) (int, error) {
	n, err := m.body.Read(b)
	for m.size += int64(n); m.size > limits[m.held]; m.held++ {
		if m.canSplit && m.size > slotSize || !m.queues[m.held].TryEnter() {
			return n, errFull
		}
	}
	return n, err //nolint:wrapcheck // Callers compare the error with io.EOF.
}

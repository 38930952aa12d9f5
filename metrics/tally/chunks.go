package tally

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weir-dev/weir/metrics/internal/allowance"
)

// shortPortion is the range below which the labels outweigh the samples of an answer.
const shortPortion = 5 * time.Minute

// chunks reads samples in parts: some owners over some time. It keeps their size from one read to the next.
type chunks struct {
	// length and owners are zero until a part has been too large.
	length time.Duration
	owners int
	// An interrupted read has the samples up to end of the first done owners, the last of which is last.
	end  time.Time
	done int
	last string
}

// read queries the owners' samples. It calls add with each part, and the time up to which all owners have been read.
func (k *chunks) read(ctx context.Context, query CounterQuery, owners []string, from, to time.Time, add func(c counters, end time.Time)) error {
	for len(owners) > 0 && from.Before(to) {
		end := Earlier(to, from.Add(cmp.Or(k.length, query.portion)))
		if !end.Equal(k.end) || k.done >= len(owners) || k.done > 0 && owners[k.done-1] != k.last {
			k.end, k.done = end, 0
		}
		if query.BeforePart != nil {
			if err := query.BeforePart(); err != nil {
				return err
			}
		}
		names, length := Some(owners[k.done:], cmp.Or(k.owners, len(owners))), end.Sub(from)
		allowance.Next(ctx, length > shortPortion || query.isOfPods && len(names) > 1)
		c, err := query.read(ctx, names, from, end)
		switch isFull := errors.Is(err, allowance.ErrSplit); {
		case isFull && length > shortPortion:
			k.length = max(length/4, shortPortion)
		case isFull:
			k.owners = len(names) / 2
		case TooLarge(err) && length > leastPortion:
			k.length = length / 2
		case err != nil:
			return err
		default:
			if k.done, k.last = k.done+len(names), names[len(names)-1]; k.done == len(owners) {
				from, k.done = end, 0
			}
			add(c, from)
		}
	}
	return nil
}

package allowance

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/metrics/internal/httpclient"
)

// hold reads an answer within a minute. It keeps the part until the test ends or free is called.
func hold(t *testing.T, source *httpclient.FairQueue, size int, canSplit bool) (free func(), err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ctx, free = Begin(ctx)
	t.Cleanup(free)
	Next(ctx, canSplit)
	return free, Query(ctx, source, "shop", func(ctx context.Context) error {
		_, err := io.Copy(io.Discard, Meter(ctx, bytes.NewReader(make([]byte, size))))
		return err
	})
}

func TestSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := httpclient.NewFairQueue(SlotsPerSource), httpclient.NewFairQueue(SlotsPerSource)
		for i, step := range []struct {
			source   *httpclient.FairQueue
			size     int
			canSplit bool
			want     error
		}{
			{a, slotSize + 1, true, ErrSplit},
			{a, slotSize + 1, false, nil}, {b, slotSize + 1, false, errBusy},
			{a, slotSize, true, nil}, {a, smallSize + 1, true, errBusy},
			{b, slotSize, true, nil}, {b, slotSize, true, errBusy},
			{a, smallSize, true, nil},
		} {
			free, err := hold(t, step.source, step.size, step.canSplit)
			if !errors.Is(err, step.want) {
				t.Errorf("step %d: got %v, want %v", i, err, step.want)
			}
			if err != nil {
				free()
			}
		}
	})
}

func TestQueryIsSentAgainInItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, start := httpclient.NewFairQueue(1), time.Now()
		source.TryEnter()
		time.AfterFunc(time.Second, source.Leave)
		if _, err := hold(t, source, slotSize, true); err != nil || time.Since(start) != time.Second {
			t.Errorf("got %v after %s", err, time.Since(start))
		}
	})
}

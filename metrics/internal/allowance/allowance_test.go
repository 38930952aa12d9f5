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
	return free, Query(ctx, source, "shop", answer(size))
}

// answer returns a query whose answer has the given size.
func answer(size int) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := io.Copy(io.Discard, Meter(ctx, bytes.NewReader(make([]byte, size))))
		return err
	}
}

func TestSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := httpclient.NewFairQueue(SlotsPerSource), httpclient.NewFairQueue(SlotsPerSource), httpclient.NewFairQueue(SlotsPerSource)
		for i, step := range []struct {
			source   *httpclient.FairQueue
			size     int
			canSplit bool
			want     error
		}{
			{a, slotSize + 1, true, ErrSplit},
			{a, slotSize + 1, false, nil}, {b, slotSize + 1, false, ErrBusy},
			{a, slotSize, true, nil}, {a, smallSize + 1, true, ErrBusy},
			{b, slotSize, true, nil}, {b, slotSize, true, nil},
			{c, slotSize, true, nil}, {c, slotSize, true, ErrBusy},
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

func TestOversizedPartsWaitWithoutASlot(t *testing.T) {
	for _, sizes := range [][]int{{slotSize + 1}, {slotSize, slotSize}} {
		synctest.Test(t, func(t *testing.T) {
			source, start := httpclient.NewFairQueue(SlotsPerSource), time.Now()
			free, _ := hold(t, source, slotSize+1, false)
			result := make(chan error, 1)
			go func() {
				ctx, done := Begin(t.Context())
				defer done()
				var err error
				for _, size := range sizes {
					err = Query(ctx, source, "shop", answer(size))
				}
				result <- err
			}()
			synctest.Wait()
			if _, err := hold(t, source, slotSize, true); err != nil || time.Since(start) > 0 {
				t.Errorf("%v: another part got %v after %s", sizes, err, time.Since(start))
			}
			free()
			// A part whose earlier answers need a slot cannot wait.
			if err := <-result; errors.Is(err, errNoSlot) != (len(sizes) > 1) {
				t.Errorf("%v: got %v", sizes, err)
			}
		})
	}
}

func TestCanceledPartHasNotWaitedInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), longestWait-time.Second)
		defer cancel()
		if err := Query(ctx, httpclient.NewFairQueue(0), "shop", answer(slotSize)); err == nil || errors.Is(err, ErrBusy) {
			t.Errorf("got %v, want an error other than ErrBusy", err)
		}
	})
}

func TestWaitsAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, done := Begin(t.Context())
		defer done()
		source := httpclient.NewFairQueue(1)
		for i, want := range []error{nil, ErrBusy} {
			Next(ctx, true)
			source.TryEnter()
			time.AfterFunc(longestWait*2/3, source.Leave)
			if err := Query(ctx, source, "shop", answer(slotSize)); !errors.Is(err, want) {
				t.Errorf("part %d: got %v, want %v", i, err, want)
			}
		}
	})
}

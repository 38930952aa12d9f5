package tally

import (
	"math"
	"slices"
	"testing"
)

func TestPackedEvents(t *testing.T) {
	for _, want := range []events{
		nil,
		{{-3, 1}, {0, 63}, {1, 64}, {100_000, 1 << 24}},
		{{2, 0.25}, {5, 1 << 32}, {6, 1e20}, {7, float32(math.Inf(1))}},
	} {
		if got := want.pack().unpack(); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if got := len(events{{3, 40}, {6, 750}}.pack()); got != 5 {
		t.Errorf("two usual events take %d bytes, want 5", got)
	}
}

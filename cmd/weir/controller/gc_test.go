package controller

import (
	"math"
	"testing"
)

func TestGCPercent(t *testing.T) {
	for name, tc := range map[string]struct {
		live, limit uint64
		want        int
	}{
		"BeforeFirstCollection": {0, math.MaxInt64, 100},
		"SmallHeap":             {32 << 20, 512 << 20, 100},
		"SmallLimit":            {32 << 20, 96 << 20, 50},
		"LimitOfChart":          {130 << 20, 448 << 20, 60},
		"LargeHeap":             {200 << 20, math.MaxInt64, 33},
	} {
		if got := gcPercent(tc.live, tc.limit); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}

func TestSoftLimit(t *testing.T) {
	for limit, want := range map[int64]int64{512 << 20: 448 << 20, math.MaxInt64: math.MaxInt64} {
		if got := softLimit(limit); got != want {
			t.Errorf("softLimit(%d) = %d, want %d", limit, got, want)
		}
	}
}

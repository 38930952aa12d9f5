package controller

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// gcGoal is the size to which a small heap may grow between two garbage collections.
	gcGoal = 176 << 20
	// minGCPercent and maxGCPercent bound that growth relative to the live heap.
	minGCPercent, maxGCPercent = 33, 100
)

// softLimit returns the garbage collector's limit for GOMEMLIMIT, which the chart sets to the container's limit. The
// heap can overshoot it, and the container is also charged for the program's code.
func softLimit(limit int64) int64 {
	if limit == math.MaxInt64 { // There is none.
		return limit
	}
	return limit - limit/8
}

// tuneGC adapts the garbage collector to the size of the heap after each collection, until ctx is done.
// By default the heap may double. That wastes memory on a large one, which
// is mostly caches. tuneGC does nothing if GOGC is set.
func tuneGC(ctx context.Context) {
	if ctx.Err() != nil || os.Getenv("GOGC") != "" {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(samples)
	debug.SetGCPercent(gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64()))
	// The next collection frees this object. It holds a pointer, so it shares its allocation with no other.
	runtime.AddCleanup(new(*byte), tuneGC, ctx)
}

// gcPercent returns the value of GOGC for a live heap and a memory limit, both in bytes.
func gcPercent(live, limit uint64) int {
	goal := min(gcGoal, limit/2)
	return min(max(int(100*goal/max(live, 1))-100, minGCPercent), maxGCPercent)
}

package controller

import (
	"context"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// gcGoal is the size to which a small heap and its stacks may grow between two garbage collections.
	gcGoal = 208 << 20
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

// tuneGC adapts the garbage collector to the size of the heap until ctx is done. By default the heap may double.
// That wastes memory on a large one, which is mostly caches. tuneGC does nothing if GOGC is set.
func tuneGC(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	last := 0
	// A cleanup would run up to a whole cycle after the collection, which is too late for a heap that grows fast.
	wait.UntilWithContext(ctx, func(context.Context) {
		metrics.Read(samples)
		if percent := gcPercent(samples[0].Value.Uint64()+samples[1].Value.Uint64(), samples[2].Value.Uint64()); percent != last {
			last = percent
			debug.SetGCPercent(percent)
		}
	}, 100*time.Millisecond)
}

// gcPercent returns the value of GOGC for the live heap with its stacks and a memory limit, both in bytes.
func gcPercent(live, limit uint64) int {
	goal := min(gcGoal, limit/2)
	return min(max(int(100*goal/max(live, 1))-100, minGCPercent), maxGCPercent)
}

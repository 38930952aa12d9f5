package feed

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/weir-dev/weir/metrics"
)

// sizedTracker holds so many bytes.
type sizedTracker int64

func (sizedTracker) read(context.Context, *Evidence, time.Time) error { return nil }
func (t sizedTracker) Size() int64                                    { return int64(t) }
func (sizedTracker) Result() bool                                     { return true }

// keep evaluates a release whose only metric keeps size bytes. It returns the release's extent, and the metric's error.
func keep(t *testing.T, f *Feed, r metrics.Request, size int64) (Extent, error) {
	t.Helper()
	for {
		reader := f.NewReader(r)
		e, metric := reader.Evidence(r), tracking[bool]{key: fmt.Sprint(size), due: r.Now, start: func() tracker[bool] { return sizedTracker(size) }}
		var result Tracked[bool]
		reader.Run(t.Context(), func() bool {
			result, _ = metric.get(e)
			return false
		})
		if reader.Finish(Progress{}) {
			return reader.extent, result.Err
		}
	}
}

func TestLargestNamespaceIsReadLess(t *testing.T) {
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = budgetShare * 10 << 20
	for i, step := range []struct {
		namespace, workload string
		megabytes           int64
		after               time.Duration
		want                Extent
	}{
		{"many", "a", 4, 0, Full}, {"many", "b", 3, 0, Full}, {"one", "c", 5, 0, Full},
		{"many", "b", 3, 0, Full}, {"many", "a", 1, 0, FewerPods}, {"many", "a", 4, 0, ErrorsOnly}, {"one", "c", 5, 0, Full},
		// The others have ended.
		{"many", "a", 1, 3 * time.Minute, FewerPods}, {"many", "a", 4, 3 * time.Minute, Full},
	} {
		got, err := keep(t, f, metrics.Request{Namespace: step.namespace, Workload: step.workload, Now: start.Add(step.after)}, step.megabytes<<20)
		if got != step.want || errors.Is(err, ErrNoRoom) != (got == ErrorsOnly) {
			t.Errorf("step %d: got extent %d and error %v, want %d", i, got, err, step.want)
		}
	}
}

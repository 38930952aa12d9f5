package feed

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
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
		var err error
		reader.Run(t.Context(), func() bool {
			_, err = metric.get(e)
			return false
		})
		if reader.Finish(Progress{}) {
			return reader.extent, err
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
		{"many", "b", 3, 0, Full}, {"many", "a", 4, 0, ErrorsOnly}, {"one", "c", 5, 0, Full},
		// The others have ended.
		{"many", "a", 1, 3 * time.Minute, FewerPods}, {"many", "a", 4, 3 * time.Minute, Full},
	} {
		got, err := keep(t, f, metrics.Request{Namespace: step.namespace, Workload: step.workload, Now: start.Add(step.after)}, step.megabytes<<20)
		if got != step.want || errors.Is(err, ErrNoRoom) != (got == ErrorsOnly) {
			t.Errorf("step %d: got extent %d and error %v, want %d", i, got, err, step.want)
		}
	}
}

// sizeOf returns what all releases keep.
func sizeOf(f *Feed) (size int64) {
	for _, entry := range f.entries {
		size += entry.size
	}
	return size
}

// pathSource has a counter for each path of each owner.
type pathSource struct {
	metrics.Source
	paths int
	// most, if set, is the number of owners above which an answer waits in vain for the allowance.
	most int
}

func (s pathSource) Counters(_ context.Context, _ v1alpha1.Selector, owners metrics.Owners, _, end time.Time) (all []metrics.Series, _ error) {
	if s.most > 0 && len(owners.Names) > s.most {
		return nil, allowance.ErrBusy
	}
	for _, owner := range owners.Names {
		for i := range s.paths {
			labels := map[string]string{"__name__": "requests_total", "pod": owner, "path": fmt.Sprint("/", i)}
			all = append(all, metrics.Series{Owner: owner, Labels: labels, Samples: []metrics.Sample{{Time: end, Value: 1}}})
		}
	}
	return all, nil
}

// countErrors reads the errors of both versions, of ten pods each. It returns the extent and the error.
func countErrors(t *testing.T, f *Feed, r metrics.Request, source pathSource) (Extent, error) {
	t.Helper()
	for i := range 10 {
		r.CanaryPods, r.StablePods = append(r.CanaryPods, fmt.Sprint("canary-", i)), append(r.StablePods, fmt.Sprint("stable-", i))
	}
	total := promql.Selector{}.Named("requests_total")
	for {
		reader := f.NewReader(r)
		e := reader.Evidence(r)
		e.source, e.measure = source, tally.Measure{Bad: []promql.Selector{total.With("code", "500")}, Total: []promql.Selector{total}}
		var err error
		reader.Run(t.Context(), func() bool {
			_, _, err = e.Stable()
			return false
		})
		if reader.Finish(Progress{}) {
			return reader.extent, err
		}
	}
}

// The chart's limit has room for the errors of 200 services with 1,000 paths.
func TestSizeOfErrors(t *testing.T) {
	const chartLimit, past = 512 << 20 * 7 / 8, 30 << 10
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = chartLimit / 200
	extent, err := countErrors(t, f, metrics.Request{Start: start, Now: start.Add(time.Minute)}, pathSource{paths: 1000})
	if size := sizeOf(f) + past; extent != ErrorsOnly || err != nil || size > f.MemoryLimit/budgetShare {
		t.Errorf("got extent %d with %d bytes and error %v, want only errors in %d", extent, size, err, f.MemoryLimit/budgetShare)
	}
}

func TestErrorsAreReadWhileTheAllowanceIsBusy(t *testing.T) {
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = budgetShare * 90 << 20
	r, busy := metrics.Request{Start: start, Now: start}, pathSource{paths: 1, most: 3}
	for range 10 {
		r.Now = r.Now.Add(shedTime)
		if extent, err := countErrors(t, f, r, busy); extent != ErrorsOnly || err != nil {
			t.Fatalf("got extent %d and error %v, want the errors of a few pods", extent, err)
		}
	}
	r.Now = r.Now.Add(shedTime)
	for _, want := range []Extent{FewerPods, Full} {
		if got, err := countErrors(t, f, r, pathSource{paths: 1}); got != want || err != nil {
			t.Errorf("afterward: got extent %d and error %v, want %d", got, err, want)
		}
	}
}

func TestAllRecoverOnceTheAllowanceIsFree(t *testing.T) {
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = budgetShare * 90 << 20
	r, extents := metrics.Request{Start: start, Now: start}, map[int64]Extent{}
	for _, most := range []int{3, 3, 0, 0, 0, 0, 0, 0, 0, 0} {
		r.Now = r.Now.Add(shedTime)
		for r.Release = range 30 {
			extents[r.Release], _ = countErrors(t, f, r, pathSource{paths: 1, most: most})
		}
	}
	for release, extent := range extents {
		if extent != Full {
			t.Errorf("release %d has extent %d", release, extent)
		}
	}
}

func TestErrorsHaveABudgetToo(t *testing.T) {
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = budgetShare * 1 << 20
	for _, namespace := range []string{"a", "b", "c"} {
		_, err := countErrors(t, f, metrics.Request{Namespace: namespace, Start: start, Now: start.Add(time.Minute)}, pathSource{paths: 1500})
		if err != nil || sizeOf(f) > 1<<20 {
			t.Errorf("%s: got %v with %d bytes", namespace, err, sizeOf(f))
		}
	}
}

func TestShareOutlastsAChangeOfExtent(t *testing.T) {
	f, start := New(nil, Sequential), time.Unix(1e9, 0)
	f.MemoryLimit = budgetShare * 1 << 20
	r := metrics.Request{Start: start, Now: start.Add(time.Hour)}
	var asked time.Duration
	query := ShareQuery{Read: func(ctx context.Context, from, to time.Time) ([]metrics.Series, error) {
		asked = to.Sub(from)
		return pathSource{paths: 1}.Counters(ctx, "", metrics.Owners{Names: []string{"web"}}, from, to)
	}}
	for i, want := range []Extent{ErrorsOnly, Full, Full} {
		if _, _, err := f.Share(t.Context(), r, query, start, r.Now); err != nil || i > 0 && asked > time.Minute {
			t.Errorf("step %d: got %v after a query for %s", i, err, asked)
		}
		if got, _ := countErrors(t, f, r, pathSource{paths: 1000}); got != want {
			t.Errorf("step %d: got extent %d, want %d", i, got, want)
		}
		f.MemoryLimit = 1 << 30
	}
}

func TestEndedReleaseIsFreed(t *testing.T) {
	f, start := New(nil, Background), time.Unix(1e9, 0)
	for _, workload := range []string{"ended", "running"} {
		_, _ = countErrors(t, f, metrics.Request{Workload: workload, Start: start, Now: start}, pathSource{paths: 10})
	}
	both := sizeOf(f)
	for now := start; now.Sub(start) <= idleTime+sweepInterval; now = now.Add(time.Minute) {
		f.NewReader(metrics.Request{Workload: "running", Now: now}) // Its source is down, so it does not use its counts.
	}
	if size := sizeOf(f); size != both/2 {
		t.Errorf("got %d of %d bytes, want half", size, both)
	}
}

package feed

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/metrics"
)

func TestIdleCacheIsFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(nil, Sequential)
		for range 2 {
			first := m.get(cacheKey{}, time.Now())
			for range 3 {
				if time.Sleep(cacheTTL - time.Second); m.get(cacheKey{}, time.Now()) != first {
					t.Fatal("an entry in use was evicted")
				}
			}
			time.Sleep(cacheTTL)
			if synctest.Wait(); len(m.entries) > 0 {
				t.Fatal("an entry outlasts the last analysis")
			}
		}
	})
}

func TestLookupsShareOneSweep(t *testing.T) {
	m := New(nil, Sequential)
	begin := time.Now()
	m.get(cacheKey{query: "1"}, begin)
	for _, step := range []struct {
		overdue time.Duration
		entries int
	}{{0, 2}, {time.Second, 2}, {sweepInterval, 1}} {
		if m.get(cacheKey{query: "2"}, begin.Add(cacheTTL+step.overdue)); len(m.entries) != step.entries {
			t.Errorf("got %d entries, want %+v", len(m.entries), step)
		}
	}
}

func TestPromotionEvictsTheSteps(t *testing.T) {
	reader := New(nil, Sequential).NewReader(metrics.Request{})
	get := func(workload string, isPromoted bool, warmUp time.Duration) *cacheEntry {
		r := metrics.Request{Workload: workload, IsPromoted: isPromoted, WarmUp: warmUp}
		return entryOf[counts](reader.Evidence(r), "")
	}
	steps, other, watch := get("web", false, 0), get("api", false, 0), get("web", true, time.Second)
	get("web", true, time.Minute)
	if get("web", false, 0) == steps {
		t.Error("the entry of the steps is kept")
	}
	if get("api", false, 0) != other || get("web", true, time.Second) != watch {
		t.Error("an entry in use was evicted")
	}
}

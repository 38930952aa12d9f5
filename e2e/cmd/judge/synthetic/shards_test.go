package synthetic

import (
	"math"
	"testing"
)

// TestHotShard checks that the highest ordinal is updated first, and is as hot as before.
func TestHotShard(t *testing.T) {
	r := Scenario{Rate: 30000, StablePods: 3, Baseline: 0.01, Canary: 0.01, Shards: &Shards{Hot: true}}.Release(1)
	now, _ := r.Next(0)
	if len(now.Stable) != 2 || len(now.Canary) != 1 {
		t.Fatalf("got %+v, want two stable pods and an updated one", now)
	}
	for _, hot := range []Counts{r.History(0)[0].Stable[2], now.Canary[0]} {
		if math.Abs(hot.Total/now.Stable[0].Total-3) > 0.1 || math.Abs(hot.Bad/hot.Total-0.05) > 0.005 {
			t.Errorf("got %+v beside %+v, want three times the load and 5%% errors", hot, now.Stable[0])
		}
	}
}

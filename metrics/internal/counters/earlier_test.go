package counters

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestEarlier(t *testing.T) {
	for _, tc := range []struct {
		// perSecond has the newest release first.
		perSecond []int64
		want      float64
	}{{nil, 0}, {[]int64{5}, 5}, {[]int64{1, 5}, 1}, {[]int64{1, 5, 3}, 3}, {[]int64{9, 5, 3}, 9}} {
		var c Config
		for _, rate := range tc.perSecond {
			c.Promoted = append(c.Promoted, v1alpha1.CanaryCounters{Differences: []v1alpha1.CounterDifference{{Name: "errors", PeakPerHour: 3600 * rate}}})
		}
		if got, _ := c.earlier(Counter{Name: "errors"}); got != tc.want {
			t.Errorf("after %v: got %v, want %v", tc.perSecond, got, tc.want)
		}
	}
}

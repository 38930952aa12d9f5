package evaluate

import (
	"testing"

	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

func TestPercentiles(t *testing.T) {
	for name, tc := range map[string]struct {
		histogram      string
		least, total   float64
		slower         [3]float64
		canary, stable string
	}{
		"Between":        {"d_seconds", 0, 100, [3]float64{50, 9, 1}, "150ms", "50ms"},
		"BelowAll":       {"d_seconds", 0, 100, [3]float64{2, 1, 0}, "<10ms", "50ms"},
		"AboveAll":       {"d_seconds", 0, 100, [3]float64{90, 80, 70}, ">250ms", "50ms"},
		"MovedThreshold": {"d_seconds", 0.005, 100, [3]float64{2, 1, 0}, "<50ms", "<50ms"},
		"Milliseconds":   {"d_milliseconds", 0, 100, [3]float64{50, 9, 1}, "0.15ms", "0.05ms"},
		"UnknownUnit":    {"d", 0, 100, [3]float64{50, 9, 1}, "", ""},
		"FewRequests":    {"d_seconds", 0, 5, [3]float64{3, 1, 0}, "", ""},
	} {
		var c comparison
		c.Total, c.Bounds, c.Least = []promql.Selector{promql.Selector{}.Named(tc.histogram)}, []float64{0.01, 0.05, 0.25}, tc.least
		canary, stable := c.percentiles(func(i int) sides {
			return sides{canary: judge.Counts{Bad: tc.slower[i], Total: tc.total}, stable: judge.Counts{Bad: []float64{500, 50, 2}[i], Total: 1000}}
		})
		if canary != tc.canary || stable != tc.stable {
			t.Errorf("%s: got %q and %q, want %q and %q", name, canary, stable, tc.canary, tc.stable)
		}
	}
}

package judge

import (
	"math"
	"testing"
)

// TestInterval checks the confidence intervals against tabulated values.
func TestInterval(t *testing.T) {
	cases := map[string]struct {
		kind      Kind
		counts    Counts
		low, high float64
	}{
		"None":     {Errors, Counts{0, 100}, 0, 0.0362},
		"Few":      {Errors, Counts{5, 100}, 0.0164, 0.1128},
		"All":      {Durations, Counts{10, 10}, 0.6915, 1},
		"TooMany":  {Errors, Counts{11, 10}, 0.6915, 1},
		"Nothing":  {Errors, Counts{0, 0}, 0, 1},
		"NoEvent":  {Events, Counts{0, 10}, 0, 0.3689},
		"Events":   {Events, Counts{10, 100}, 0.0480, 0.1839},
		"NoTime":   {Events, Counts{0, 0}, 0, math.Inf(1)},
		"NoTimeAt": {Events, Counts{1, 0}, 0, math.Inf(1)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			low, high := tc.counts.Interval(tc.kind)
			if math.Abs(low-tc.low) > 5e-5 || high != tc.high && !(math.Abs(high-tc.high) <= 5e-5) {
				t.Errorf("%+v is between %.4f and %.4f, want %.4f and %.4f", tc.counts, low, high, tc.low, tc.high)
			}
		})
	}
}

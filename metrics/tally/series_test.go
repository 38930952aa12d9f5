package tally

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/metrics"
)

func TestSpellings(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	// Each answer has the values of its series by path, and comes a minute after the last.
	for name, tc := range map[string]struct {
		answers []map[string]float64
		want    float64
	}{
		"CaseChanges": {[]map[string]float64{{"/A": 10}, {"/a": 20}, {"/A": 30}}, 30},
		"BothAtOnce":  {[]map[string]float64{{"/A": 10, "/a": 1}, {"/A": 20, "/a": 2}, {"/a": 3}}, 23},
		"SecondLater": {[]map[string]float64{{"/A": 10}, {"/A": 20, "/a": 15}, {"/A": 30, "/a": 16}}, 46},
	} {
		h := newHistory(start, 0)
		for i, values := range tc.answers {
			var c counters
			for path, value := range values {
				sample := metrics.Sample{Time: start.Add(time.Duration(i+1) * time.Minute), Value: value}
				c.total = append(c.total, metrics.Series{Owner: "a", Labels: map[string]string{"path": path}, Samples: []metrics.Sample{sample}})
			}
			c.bad = [][]metrics.Series{nil}
			h.add(c)
		}
		if _, got := h.Counted().Of(0).Since(start); got != tc.want {
			t.Errorf("%s: got %g events, want %g", name, got, tc.want)
		}
	}
}

package skew

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/metrics/judge"
)

func TestResult(t *testing.T) {
	of := func(refused float64) judge.Counts { return judge.Counts{Bad: refused, Total: 10000} }
	past := func(a, b float64) []judge.Counts { return slices.Repeat([]judge.Counts{of(a), of(b)}, 6) }
	for name, tc := range map[string]struct {
		canary, stable, scale float64
		past                  []judge.Counts
		want                  Result
	}{
		"AsMany":          {100, 100, 1, past(0, 0), Likely},
		"OnSomePods":      {100, 20, 5, past(0, 0), Likely},
		"None":            {100, 0, 1, past(0, 0), RuledOut},
		"NoneYet":         {20, 0, 1, past(0, 0), Possible},
		"Flood":           {100, 5000, 1, past(0, 0), RuledOut},
		"AsBefore":        {200, 200, 1, past(200, 200), RuledOut},
		"AboveSteadyPast": {100, 300, 1, past(200, 200), Likely},
		"WithinTheDrift":  {100, 300, 1, past(150, 250), Possible},
		"WithoutAPast":    {100, 100, 1, nil, Likely},
	} {
		test := Test{Canary: judge.Counts{Bad: tc.canary, Total: 2 * tc.canary}, Stable: of(tc.stable), Scale: tc.scale, Past: tc.past}
		if got := test.Result(); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}

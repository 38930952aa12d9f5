package rival

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// points returns n copies of value, followed by others.
func points(value float64, n int, others ...float64) []float64 {
	return append(slices.Repeat([]float64{value}, n), others...)
}

// TestHigh checks that high matches Kayenta, including cases that its users reported.
func TestHigh(t *testing.T) {
	cases := map[string]struct {
		canary, stable []float64
		want           bool
		reason         string
	}{
		"SevenOfTen":   {points(1, 3, points(100, 7)...), points(1, 10), false, "spinnaker#6278: 7 of 10 points a hundred times as high pass"},
		"EightOfTen":   {points(1, 2, points(100, 8)...), points(1, 10), true, "spinnaker#6278: 8 of them do not"},
		"HalfHasError": {points(0, 5, 3, 1, 4, 1, 5), points(0, 10), false, "spinnaker#5622: errors in half of the points pass when there were none"},
		"Equal":        {points(2, 10), points(2, 20), false, "one value in all points"},
		"Constant":     {points(2, 10), points(1, 10), true, "each side is constant, and they differ"},
		"Lower":        {points(1, 10), points(2, 10), false, "fewer errors are no failure"},
		"NoErrors":     {points(0, 60), points(0, 60), false, "nothing happened"},
	}
	for name, c := range cases {
		if got := high(c.canary, c.stable); got != c.want {
			t.Errorf("%s: high is %t: %s", name, got, c.reason)
		}
	}
}

// TestHighHasNoMargin checks that even a tiny difference is High once it is statistically significant.
func TestHighHasNoMargin(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	n := 0
	for range 200 {
		canary, stable := make([]float64, 60), make([]float64, 60)
		for i := range canary {
			canary[i], stable[i] = 100.5+0.3*rng.NormFloat64(), 100+0.3*rng.NormFloat64()
		}
		if high(canary, stable) {
			n++
		}
	}
	if n != 200 {
		t.Errorf("half a percent more is High %d times of 200", n)
	}
}

// TestShift checks that the estimate is the median of all pairwise differences. The continuity
// correction lets it deviate as far as the adjacent differences.
func TestShift(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 100 {
		x, y := make([]float64, 15), make([]float64, 21)
		for i := range x {
			x[i] = 3 + rng.NormFloat64()
		}
		for i := range y {
			y[i] = rng.NormFloat64()
		}
		var differences []float64
		for _, a := range x {
			for _, b := range y {
				differences = append(differences, a-b)
			}
		}
		slices.Sort(differences)
		slices.Sort(x)
		slices.Sort(y)
		lower, estimate := shift(x, y)
		mid := len(differences) / 2
		if least, most := differences[mid-1], differences[mid+1]; estimate < least-accuracy || estimate > most+accuracy {
			t.Errorf("the estimate is %g, want %g to %g", estimate, least, most)
		}
		if lower >= estimate {
			t.Errorf("the lower bound %g is not below the estimate %g", lower, estimate)
		}
	}
}

// TestThreshold checks that each rule decides in the expected minute. Each character is a minute: g is
// good, b is bad, and - has no requests.
func TestThreshold(t *testing.T) {
	cases := map[string]struct {
		judge   Judge
		minutes string
		want    Verdict
		at      int
		reason  string
	}{
		"FirstStrike":     {Argo(1, 0), "ggbg", Rollback, 3, "failureLimit 0 allows none"},
		"ThirdStrike":     {Argo(1, 2), "bgbggb", Rollback, 6, "failures add up, they need not be in a row"},
		"TwoStrikes":      {Argo(1, 2).EachStep(4), "bgbg", Pass, 4, "two are allowed"},
		"NoRequests":      {Argo(1, 0).EachStep(4), "----", Pass, 4, "nothing is above the limit"},
		"FlaggerFifth":    {Flagger(), "bbgbbgb", Rollback, 7, "the fifth failed check"},
		"FlaggerNoData":   {Flagger(), "-----", Rollback, 5, "no data is a failed check"},
		"FlaggerGoesOn":   {Flagger().EachStep(2), "bgbg", Pass, 4, "only good minutes advance the weight"},
		"KayentaNoData":   {Kayenta{Every: 2 * time.Minute, Lifetime: time.Hour}, "--", Rollback, 2, "a critical metric without data"},
		"KayentaLifetime": {Kayenta{Every: 2 * time.Minute, Lifetime: 4 * time.Minute}, "gggg", Pass, 4, "the last judgment"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			session := c.judge.Begin(2)
			got, at := Undecided, 0
			for i := 0; got == Undecided && i < 4*len(c.minutes); i++ {
				quiet := synthetic.Counts{Total: 100}
				one := map[byte]synthetic.Counts{'g': quiet, 'b': {Bad: 2, Total: 100}, '-': {}}[c.minutes[i/4]]
				if c.minutes[i/4] == '-' {
					quiet = one
				}
				got = session.Evaluate(time.Duration(i+1)*synthetic.Interval, []synthetic.Scrape{
					{Canary: []synthetic.Counts{quiet}, Stable: []synthetic.Counts{quiet}},
					{Canary: []synthetic.Counts{one}, Stable: []synthetic.Counts{quiet}},
				})
				at = i/4 + 1
			}
			if diff := cmp.Diff([]int{int(c.want), c.at}, []int{int(got), at}); diff != "" {
				t.Errorf("verdict and minute differ: %s\n%s", c.reason, diff)
			}
		})
	}
}

// TestPercentile checks that the 99th percentile is right for native and classic histograms.
func TestPercentile(t *testing.T) {
	cases := map[synthetic.Buckets]struct {
		want   float64
		reason string
	}{
		synthetic.Native:  {322, "the true one"},
		synthetic.Classic: {403, "interpolated between 250 and 500 ms"},
	}
	for b, c := range cases {
		r := synthetic.Scenario{Rate: 10_000, Weight: 0.5, Buckets: b}.Release(1)
		scrape, _ := r.Next(0)
		var m minute
		m.add(&scrape)
		if got := m.canary.value(m.bounds); math.Abs(got-c.want) > 10 {
			t.Errorf("buckets %d: the 99th percentile is %.0f ms, want %.0f: %s", b, got, c.want, c.reason)
		}
	}
}

package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// verdict returns the verdict for a canary with 10% of 2,500 requests per window, if pods may differ by 25%.
func verdict(share float64, windows int, bad func(window int) (canary, stable float64)) v1alpha1.VerdictValue {
	control := Control{Tolerated: Tolerated(Errors, v1alpha1.SensitivityNormal), Known: true, Usual: []Usual{{Share: share, Dispersion: 1, Times: 1.25}}}
	i := Comparison{Control: control, Alpha: 0.01, Beta: 0.05, Questions: 1}.Begin()
	i.Step(Passing(166, 0.5))
	for window := range windows {
		canary, stable := bad(window)
		i.Add(pair(Counts{Bad: 250 * canary, Total: 250}, Counts{Bad: 2250 * stable, Total: 2250}))
	}
	return i.Verdict()
}

// TestToleratedPasses checks that a canary within the tolerance passes in 30 minutes at every sensitivity.
func TestToleratedPasses(t *testing.T) {
	if got := verdict(0.05, 120, func(int) (float64, float64) { return 0.06, 0.05 }); got != v1alpha1.VerdictPass {
		t.Errorf("1.2 times as many errors: %s", got)
	}
	for _, sensitivity := range []v1alpha1.Sensitivity{v1alpha1.SensitivityHigh, v1alpha1.SensitivityNormal, v1alpha1.SensitivityLow} {
		for _, kind := range []Kind{Errors, Durations} {
			c := Comparison{Control: Control{Tolerated: Tolerated(kind, sensitivity), Known: true}, Alpha: 0.01, Beta: 0.05, Questions: 1}
			c.Usual = []Usual{{Share: 0.05, Dispersion: 1}}
			i := c.Begin()
			i.Step(Passing(1000, 1))
			for range 120 {
				i.Add(pair(Counts{Bad: 1500 * c.Tolerated.Of(0.05), Total: 1500}, Counts{Bad: 675, Total: 13500}))
			}
			if got := i.Verdict(); got != v1alpha1.VerdictPass {
				t.Errorf("kind %d, sensitivity %s: a canary as bad as tolerated has %s", kind, sensitivity, got)
			}
		}
	}
}

// TestOutageOfBothVersions checks that a shared outage does not fail a canary that is affected somewhat
// more, or scraped at a different time. A fully broken canary must still fail.
func TestOutageOfBothVersions(t *testing.T) {
	for _, late := range []int{-1, 0, 1} {
		for _, length := range []int{1, 12, 80} {
			got := verdict(0.001, 160, func(window int) (canary, stable float64) {
				canary, stable = 0.001, 0.001
				if window >= 40+late && window < 40+late+length {
					canary = 0.36
				}
				if window >= 40 && window < 40+length {
					stable = 0.22
				}
				return canary, stable
			})
			if got != v1alpha1.VerdictPass {
				t.Errorf("after %d windows of an outage, scraped %d windows late: %s", length, late, got)
			}
		}
	}
	if got := verdict(0.001, 43, func(window int) (float64, float64) {
		if window < 40 {
			return 0.001, 0.001
		}
		return 1, 0.22
	}); got != v1alpha1.VerdictFail {
		t.Errorf("a canary that fails everything while others fail a fifth: %s", got)
	}
}

// TestOutageBefore checks that an outage before the release does not delay the detection of 1% errors.
func TestOutageBefore(t *testing.T) {
	found := func(outage int) int {
		var after []int
		for seed := range uint64(41) {
			random := rand.New(rand.NewPCG(seed, 21))
			var past Past
			for range 9 {
				need := 0.2 + 0.13*random.Float64()
				past = append(past, podHistory(random, func(window int) float64 {
					if window >= 100 && window < 100+outage {
						return need
					}
					return 0.001
				}))
			}
			c := ordinary
			c.Control = Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
			i, windows := c.Begin(), 0
			for ; i.Verdict() != v1alpha1.VerdictFail && windows < 1000; windows++ {
				i.Add(pair(draw(random, 150, 0.01), draw(random, 1350, 0.001)))
			}
			after = append(after, windows)
		}
		slices.Sort(after)
		return after[len(after)/2]
	}
	healthy := found(0)
	for _, outage := range []int{4, 12, 120} {
		if got := found(outage); got > healthy+1 {
			t.Errorf("after an outage of %d windows half of the bad canaries are found after %d windows, else after %d", outage, got, healthy)
		}
	}
}

// TestMorePods checks that more canary pods detect a fault sooner if pods vary.
func TestMorePods(t *testing.T) {
	control := Control{Tolerated: ordinary.Tolerated, Known: true, Pods: 9, Usual: []Usual{{Share: 0.01, Dispersion: 1, Times: 3}}}
	found := func(pods int) (windows int) {
		c := ordinary
		c.Control = control
		i := c.Begin()
		for ; i.Verdict() != v1alpha1.VerdictFail && windows < 5000; windows++ {
			p := pair(Counts{Bad: 7.5, Total: 150}, Counts{Bad: 13.5, Total: 1350})
			p.Pods = pods
			i.Add(p)
		}
		return windows
	}
	if one, five := found(1), found(5); five*2 > one {
		t.Errorf("five times the errors are found after %d windows in one pod, and after %d in five", one, five)
	}
	// The log margin shrinks with the standard error of the mean.
	if got, want := control.MarginOf(0, 9).Relative, math.Pow(3, math.Sqrt(0.2)); math.Abs(got-want) > 1e-9 {
		t.Errorf("9 pods: %v times are tolerated, want %v", got, want)
	}
}

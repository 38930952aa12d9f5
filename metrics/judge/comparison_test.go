package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ordinary is a typical comparison, with stable pods that differ only by chance.
var ordinary = Comparison{
	Control: Control{Tolerated: Margin{Relative: 1.25, Absolute: 0.0002}, Known: true},
	Alpha:   0.01, Beta: 0.05, Questions: 1, ColdToo: true,
}

// passing is a typical non-inferiority margin.
var passing = Margin{Relative: 2, Absolute: 0.005}

// pair returns a window with one threshold and no cold pods.
func pair(canary, stable Counts) Pair {
	return Pair{Canary: []Counts{canary}, All: []Counts{canary}, Stable: []Counts{stable}}
}

// draw returns binomially distributed counts.
func draw(random *rand.Rand, total int, share float64) Counts {
	c := Counts{Total: float64(total)}
	good := func() float64 { return math.Floor(math.Log(1-random.Float64()) / math.Log1p(-share)) }
	for event := good(); event < c.Total; event += 1 + good() {
		c.Bad++
	}
	return c
}

// TestErrorBounds checks the error bounds while the stable share and the weight vary. A canary at the
// tolerance must fail with probability at most alpha, and a canary at the step's margin must pass with
// probability at most beta. The bounds cover unlimited time, so the rates in 60 windows are lower.
func TestErrorBounds(t *testing.T) {
	const runs = 1000
	for name, tc := range map[string]struct {
		reason string
		shares []float64
		// canary and stable are the initial events per window.
		canary, stable int
	}{
		"Rare":     {"few bad events", []float64{0.002, 0.01}, 20, 60},
		"Frequent": {"many, as with durations", []float64{0.1, 0.3, 0.05}, 10, 30},
		"Few":      {"few events", []float64{0.1, 0.02, 0.3}, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := ordinary
			c.Tolerated, c.Alpha, c.Beta = Margin{Relative: 1.25, Absolute: 0.002}, 0.1, 0.1
			passing := Margin{Relative: 1.5, Absolute: 0.01}
			failed, passed := 0.0, 0.0
			for run := range uint64(runs) {
				random := rand.New(rand.NewPCG(run, 3))
				good, bad := c.Begin(), c.Begin()
				bad.Step(passing)
				fails, passes := false, false
				for window := range 60 {
					canary, share := tc.canary*(1+window/30), tc.shares[window%len(tc.shares)]
					stable := draw(random, tc.stable, share)
					good.Add(pair(draw(random, canary, c.Tolerated.Of(share)), stable))
					fails = fails || good.Verdict() == v1alpha1.VerdictFail
					bad.Add(pair(draw(random, canary, passing.Of(share)), stable))
					passes = passes || bad.Verdict() == v1alpha1.VerdictPass
				}
				if fails {
					failed++
				}
				if passes {
					passed++
				}
			}
			if failed == 0 || passed == 0 {
				t.Errorf("%s: no canary failed, or none passed: the test shows nothing", tc.reason)
			}
			if failed/runs > c.Alpha {
				t.Errorf("%s: %.1f %% of the tolerable canaries failed, want at most %v", tc.reason, 100*failed/runs, c.Alpha)
			}
			if passed/runs > c.Beta {
				t.Errorf("%s: %.1f %% of the bad canaries passed, want at most %v", tc.reason, 100*passed/runs, c.Beta)
			}
		})
	}
}

// TestRequired checks how the calibration affects the evidence needed to fail and to pass.
func TestRequired(t *testing.T) {
	for name, tc := range map[string]struct {
		reason  string
		control Control
		// fail and pass are the required odds.
		fail, pass float64
	}{
		"Uniform":  {reason: "the required odds follow from alpha and beta", control: Control{Known: true}, fail: 100 / 0.9, pass: 20},
		"Unknown":  {reason: "the required odds are squared if the control is unknown", fail: 100 / 0.9 * 100 / 0.9, pass: 400},
		"Chance":   {reason: "weak evidence against a stable pod changes nothing", control: Control{Known: true, Habit: math.Log(4)}, fail: 100 / 0.9, pass: 20},
		"Suspects": {reason: "a failure requires the cube of the odds against the worst stable pod", control: Control{Known: true, Habit: math.Log(100)}, fail: 1e6, pass: 8000},
	} {
		t.Run(name, func(t *testing.T) {
			c := ordinary
			c.Control = tc.control
			i := c.Begin()
			fail, pass := math.Exp(i.Odds().Required), math.Exp(i.needed())
			if math.Abs(fail/tc.fail-1) > 1e-9 || math.Abs(pass/tc.pass-1) > 1e-9 {
				t.Errorf("%s: a failure needs odds of %v and a pass of %v, want %v and %v", tc.reason, fail, pass, tc.fail, tc.pass)
			}
		})
	}
}

// TestOneWindow checks that a single window never fails a canary, but two windows can.
func TestOneWindow(t *testing.T) {
	for _, control := range []Control{{}, {Known: true}, {Known: true, Habit: 1}, {Known: true, Habit: 10}} {
		for _, alpha := range []float64{0.0001, 0.01, 0.05, 0.1, 0.2} {
			c := ordinary
			c.Alpha, c.Known, c.Habit = alpha, control.Known, control.Habit
			i := c.Begin()
			for window, fails := range []bool{false, true} {
				i.Add(pair(Counts{Bad: 5000, Total: 5000}, Counts{Total: 50000}))
				if got := i.Verdict(); (got == v1alpha1.VerdictFail) != fails {
					t.Errorf("alpha %v, control %+v: %s after %d windows with failures alone (%+v)", alpha, control, got, window+1, i.Odds())
				}
			}
		}
	}
}

// TestFail checks how many bad events fail warm and cold pods.
func TestFail(t *testing.T) {
	for name, tc := range map[string]struct {
		reason  string
		canary  Counts
		windows int
		// cold makes all canary pods cold. warmOnly turns off ColdToo.
		cold, warmOnly bool
		want           bool
	}{
		"TwoBad":   {reason: "two unlucky requests fail no release, whatever the odds", canary: Counts{Bad: 1, Total: 1}, windows: 2},
		"ThreeBad": {reason: "three bad requests out of three fail the release", canary: Counts{Bad: 1, Total: 1}, windows: 3, want: true},
		"Warm":     {reason: "four percent are far too many", canary: Counts{Bad: 40, Total: 1000}, windows: 10, want: true},
		"Cold":     {reason: "the same error rate is tolerated during warm-up", canary: Counts{Bad: 40, Total: 1000}, windows: 10, cold: true},
		"Broken":   {reason: "warm-up does not excuse failing every request", canary: Counts{Bad: 100, Total: 100}, windows: 2, cold: true, want: true},
		"WarmOnly": {reason: "if only warm pods count, failures during warm-up are ignored", canary: Counts{Bad: 100, Total: 100}, windows: 10, cold: true, warmOnly: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := ordinary
			c.ColdToo = !tc.warmOnly
			i := c.Begin()
			for range tc.windows {
				p := pair(tc.canary, Counts{Total: 1e6})
				if tc.cold {
					p.Canary = []Counts{{}}
				}
				i.Add(p)
			}
			if got := i.Verdict(); (got == v1alpha1.VerdictFail) != tc.want {
				t.Errorf("%s: got %s at %+v", tc.reason, got, i.Odds())
			}
		})
	}
}

// TestLateThird checks that two early errors and a third much later do not add up to a failure.
func TestLateThird(t *testing.T) {
	for good, want := range map[float64]v1alpha1.VerdictValue{0: v1alpha1.VerdictFail, 1e5: v1alpha1.VerdictPass} {
		i := ordinary.Begin()
		i.Step(passing)
		for _, canary := range []Counts{{1, 1}, {1, 1}, {0, good}, {1, 100}} {
			i.Add(pair(canary, Counts{Total: 1e6}))
		}
		if got := i.Verdict(); got != want {
			t.Errorf("3 of %v: got %s at %+v, want %s", good+102, got, i.Odds(), want)
		}
	}
}

// TestEmptyWindows checks that windows without canary events do not change the result.
func TestEmptyWindows(t *testing.T) {
	empty := func(random *rand.Rand) Pair {
		return Pair{Canary: make([]Counts, 2), All: make([]Counts, 2), Stable: anyCounts(random)}
	}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 4))
		c := ordinary
		c.Questions = 2
		with, without := c.Begin(), c.Begin()
		for range 1 + random.IntN(1000) {
			with.Add(empty(random))
		}
		with.Step(passing)
		without.Step(passing)
		for range 40 {
			p := anyPair(random)
			with.Add(p)
			without.Add(p)
		}
		if got, want := with.Odds(), without.Odds(); got != want || with.Verdict() != without.Verdict() || with.PassAfter() != without.PassAfter() {
			t.Errorf("seed %d: %s at %+v without empty windows before, %s at %+v with them", seed, without.Verdict(), want, with.Verdict(), got)
		}
		with.Add(empty(random))
		if got, want := with.warm.log(), without.warm.log(); math.Abs(got-want) > 1e-9*(1+math.Abs(want)) {
			t.Errorf("seed %d: the evidence is %v before an empty window, %v after it", seed, want, got)
		}
		if with.Odds() != without.Odds() || with.Verdict() != without.Verdict() {
			t.Errorf("seed %d: %s at %+v before an empty window, %s at %+v after it", seed, without.Verdict(), without.Odds(), with.Verdict(), with.Odds())
		}
	}
}

// TestOneMoreBad checks that an additional bad event never favors the version in which it occurs.
func TestOneMoreBad(t *testing.T) {
	const slack = 1e-9
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 5))
		c := ordinary
		c.Questions, c.Tolerated = 2, margins[random.IntN(len(margins))]
		var windows []Pair
		for range 12 {
			windows = append(windows, anyPair(random))
		}
		judged := func() *Experiment {
			i := c.Begin()
			i.Step(passing)
			for _, p := range windows {
				i.Add(p)
			}
			return i
		}
		before := judged()
		changed, threshold := random.IntN(len(windows)), random.IntN(2)
		for name, arm := range map[string][]Counts{"canary": windows[changed].Canary, "stable": windows[changed].Stable} {
			if arm[threshold].Bad == arm[threshold].Total {
				continue
			}
			arm[threshold].Bad++
			after := judged()
			arm[threshold].Bad--
			warm, cold, pass := after.warm.largest-before.warm.largest, after.cold.largest-before.cold.largest, before.step.log()-after.step.log()
			if name == "stable" {
				warm, cold, pass = -warm, -cold, -pass
			}
			if warm < -slack || cold < -slack || pass < -slack {
				t.Errorf("seed %d: one more bad event of the %s in window %d changes the evidence against the canary by %v and %v and that for it by %v", seed, name, changed, warm, cold, pass)
			}
		}
	}
}

// TestOutage checks that a one-minute outage of both versions does not help a bad canary to pass, and
// delays a good canary by only that minute and one window.
func TestOutage(t *testing.T) {
	// windows returns windows with a shared error ratio and an additional ratio for the canary.
	windows := func(random *rand.Rand, number int, both, own float64) (list []Pair) {
		for range number {
			list = append(list, pair(draw(random, 150, both+(1-both)*own), draw(random, 1350, both)))
		}
		return list
	}
	passAfter := func(usual []Usual, windows []Pair) int {
		c := ordinary
		c.Usual = usual
		i := c.Begin()
		i.Step(passing)
		for k, p := range windows {
			i.Add(p)
			if i.Verdict() == v1alpha1.VerdictPass {
				return k + 1
			}
		}
		return 0
	}
	const runs = 100
	passed, unaware, usual := 0, 0, []Usual{{Share: 0.002, Dispersion: 1}}
	for seed := range uint64(runs) {
		random := rand.New(rand.NewPCG(seed, 16))
		outage, good := windows(random, 4, 0.5, 0), windows(random, 100, 0.002, 0)
		healthy, late := passAfter(usual, good), passAfter(usual, slices.Concat(outage, good[:1], good))
		if healthy == 0 || late != healthy+len(outage)+1 {
			t.Errorf("seed %d: a good canary passes after %d windows, and after %d with an outage of %d", seed, healthy, late, len(outage))
		}
		bad := slices.Concat(windows(random, 4, 0.5, 0.01), windows(random, 100, 0.002, 0.01))
		if passAfter(usual, bad) > 0 {
			passed++
		}
		if passAfter(nil, bad) > 0 {
			unaware++
		}
	}
	if float64(passed) > ordinary.Beta*runs || unaware < runs/2 {
		t.Errorf("of %d bad canaries %d passed, and %d without a baseline", runs, passed, unaware)
	}
}

// TestBursts checks that a canary passes despite periodic bursts in both versions, even if its bursts
// are scraped one window earlier or later.
func TestBursts(t *testing.T) {
	for _, late := range []int{-1, 0, 1} {
		c := ordinary
		c.Usual = []Usual{{Share: 0.01, Dispersion: 10}}
		i := c.Begin()
		i.Step(passing)
		windows := 0
		for ; windows < 1000 && i.Verdict() != v1alpha1.VerdictPass; windows++ {
			canary, stable := Counts{Total: 150}, Counts{Total: 1350}
			if windows%10 == 5 {
				stable.Bad = 135
			}
			if windows%10 == 5+late {
				canary.Bad = 15
			}
			i.Add(pair(canary, stable))
		}
		if windows == 1000 {
			t.Errorf("with bursts of the canary %d windows after those of the stable version there is no pass", late)
		}
	}
}

// TestPassAfter checks that PassAfter is accurate under constant traffic.
func TestPassAfter(t *testing.T) {
	inf := math.Inf(1)
	for name, tc := range map[string]struct {
		reason         string
		margin         Margin
		canary, stable Counts
		every          int // The canary has events in one of this many windows.
		never          bool
	}{
		"Good":     {reason: "the usual case", margin: passing, canary: Counts{Total: 10}, stable: Counts{Total: 90}},
		"SomeBad":  {reason: "as bad as the stable version", margin: passing, canary: Counts{Bad: 0.1, Total: 10}, stable: Counts{Bad: 0.9, Total: 90}},
		"Quick":    {reason: "a pass needs a minimum number of events, however good they are", margin: Margin{Relative: 2, Absolute: 0.9}, canary: Counts{Total: 2}, stable: Counts{Total: 90}},
		"Sparse":   {reason: "windows without events delay the pass", margin: passing, canary: Counts{Total: 10}, stable: Counts{Total: 90}, every: 7},
		"AtMargin": {reason: "a canary as bad as the margin never passes", margin: passing, canary: Counts{Bad: 0.25, Total: 10}, stable: Counts{Bad: 0.9, Total: 90}, never: true},
		"NoCanary": {reason: "without canary events there is no estimate", margin: passing, stable: Counts{Bad: 1, Total: 90}, never: true},
		"NoStable": {reason: "without stable events there is no estimate", margin: passing, canary: Counts{Total: 10}, never: true},
	} {
		t.Run(name, func(t *testing.T) {
			i := ordinary.Begin()
			i.Add(pair(Counts{Total: 7}, Counts{Total: 7})) // This window belongs to the previous step.
			i.Step(tc.margin)
			if got := i.PassAfter(); got != inf {
				t.Errorf("before any window: a pass after %v, want never", got)
			}
			var estimates []float64
			windows, every := 0, max(1, tc.every)
			for i.Verdict() != v1alpha1.VerdictPass && windows < 3000 {
				for range every - 1 {
					i.Add(pair(Counts{}, tc.stable))
				}
				i.Add(pair(tc.canary, tc.stable))
				windows += every
				estimates = append(estimates, i.PassAfter())
			}
			if tc.never {
				if slices.Min(estimates) != inf {
					t.Errorf("%s: a pass after %v windows, want never", tc.reason, slices.Min(estimates))
				}
				return
			}
			for n, got := range estimates[len(estimates)/10:] {
				if math.Abs(got-float64(windows)) > float64(every)+float64(windows)/100 {
					t.Fatalf("%s: after %d windows %v were predicted, and it took %v", tc.reason, n+1, got, windows)
				}
			}
		})
	}
}

// TestAlikeAfter checks that AlikeAfter does not depend on the canary's errors, and that initial windows
// without scrapes only shift the estimate.
func TestAlikeAfter(t *testing.T) {
	after := func(lost int, canary Counts) (pass, alike float64) {
		i := ordinary.Begin()
		i.Step(passing)
		for range lost {
			i.Add(pair(Counts{}, Counts{}))
		}
		for range 10 {
			i.Add(pair(canary, Counts{Bad: 0.9, Total: 90}))
		}
		return i.PassAfter(), i.AlikeAfter()
	}
	want, alike := after(0, Counts{Bad: 0.1, Total: 10})
	if math.Abs(want-alike) > 0.01*want {
		t.Errorf("a canary equal to stable passes after %v windows, want about the best case of %v", want, alike)
	}
	if pass, alike := after(0, Counts{Bad: 0.3, Total: 10}); !(pass > 2*want) || math.Abs(alike-want) > 0.1*want {
		t.Errorf("a worse canary passes after %v windows, at best %v; want more than %v, at best %v", pass, alike, 2*want, want)
	}
	if pass, _ := after(50, Counts{Bad: 0.1, Total: 10}); math.Abs(pass-50-want) > 0.01*want {
		t.Errorf("after 50 windows in which nothing was scraped: %v, want %v more", pass, want)
	}
}

// FuzzExperiment checks that the odds are never NaN, and that a pass requires valid counts for both versions.
func FuzzExperiment(f *testing.F) {
	f.Add([]byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
	f.Add([]byte{0, 9, 9, 0, 9, 9, 9, 9, 9, 9, 1, 4, 0, 9, 0, 0, 0, 9})
	f.Fuzz(func(t *testing.T, raw []byte) {
		values := []float64{0, 1, 2, 20, 1500, 0.001, 1e9, 1e18, 1e300, math.MaxFloat64}
		next := func() (v float64) {
			if len(raw) > 0 {
				v, raw = values[int(raw[0])%len(values)], raw[1:]
			}
			return v
		}
		i := ordinary.Begin()
		i.Step(passing)
		compared := false
		for window := 1; len(raw) > 0; window++ {
			p := pair(Counts{next(), next()}, Counts{next(), next()})
			canary, stable := p.Canary[0], p.Stable[0]
			compared = compared || min(canary.Total, stable.Total) > 0 && max(canary.Bad, canary.Total, stable.Bad, stable.Total) <= maxCount
			i.Add(p)
			odds, verdict, after := i.Odds(), i.Verdict(), i.PassAfter()
			if !(odds.Against >= 0) || !(odds.Required > 0) || !(after >= 0) {
				t.Fatalf("window %d, %+v: odds %+v, a pass after %v windows", window, p, odds, after)
			}
			if verdict == v1alpha1.VerdictPass && (!compared || after > float64(window)) {
				t.Fatalf("window %d, %+v: passed, compared %v, due after %v windows", window, p, compared, after)
			}
		}
	})
}

// TestContinue checks that evidence from earlier steps shortens a step but cannot outweigh its own data.
func TestContinue(t *testing.T) {
	stable := []Counts{{Bad: 1, Total: 1000}}
	// passesAfter returns the windows needed to pass after the given number of earlier good windows, or 0.
	passesAfter := func(earlier int, share float64) int {
		i := Comparison{Control: Control{Tolerated: Tolerated(Errors, ""), Known: true}, Alpha: 0.01, Beta: 0.05, Questions: 1}.Begin()
		i.Step(Passing(100, 1))
		add := func(share float64) {
			canary := []Counts{{Bad: 200 * share, Total: 200}}
			i.Add(Pair{Canary: canary, All: canary, Stable: stable})
		}
		for range earlier {
			add(0.001)
		}
		i.Continue()
		for n := 1; n <= 50; n++ {
			if add(share); i.Verdict() == v1alpha1.VerdictPass {
				return n
			}
		}
		return 0
	}
	if alone, helped := passesAfter(0, 0.001), passesAfter(10, 0.001); helped == 0 || helped > alone-8 {
		t.Errorf("a step takes %d windows alone, and %d after ten good ones", alone, helped)
	}
	if n := passesAfter(200, 0.0035); n != 0 {
		t.Errorf("a step at the margin passes after %d windows, by the evidence of an earlier one", n)
	}
}

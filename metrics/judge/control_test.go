package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// podHistory returns an hour of windows for one pod, with 150 events each.
func podHistory(random *rand.Rand, share func(window int) float64) [][]Counts {
	var pod [][]Counts
	for window := range 240 {
		pod = append(pod, []Counts{draw(random, 150, share(window))})
	}
	return pod
}

// podHistories returns an hour of windows for several pods.
func podHistories(random *rand.Rand, number int, share func(window int) float64) (past Past) {
	for range number {
		past = append(past, podHistory(random, share))
	}
	return past
}

// even returns a constant error ratio.
func even(int) float64 { return 0.002 }

// bursts returns an error ratio with short, infrequent bursts.
func bursts(window int) float64 {
	if window%60 < 2 {
		return 0.2
	}
	return 0.002
}

// TestCalibration checks the Control computed from various histories.
func TestCalibration(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 6))
	fleeting := podHistories(random, 6, even)
	for i, pod := range fleeting {
		for window := range pod {
			switch {
			case window/40 == i:
			case i%2 == 0:
				pod[window] = nil // The pod is not running.
			default:
				pod[window] = []Counts{{}} // The pod is idle.
			}
		}
	}
	// Upper bounds for pods that differ only by chance.
	chance := Control{Known: true, Usual: []Usual{{Dispersion: 1.2, Times: 1.25}}, Habit: 3}
	for name, tc := range map[string]struct {
		reason      string
		past        Past
		least, most Control
	}{
		"Chance":    {reason: "pods that differ by chance alone", past: podHistories(random, 8, even), most: chance},
		"Together":  {reason: "a change in all pods at once is not a difference between pods", past: podHistories(random, 8, func(window int) float64 { return float64(window%60) / 100 }), most: chance},
		"Bursts":    {reason: "one pod that fails in bursts", past: append(podHistories(random, 7, even), podHistory(random, bursts)), least: Control{Usual: []Usual{{Dispersion: 1.5, Times: 3}}, Habit: 2}, most: Control{Known: true, Usual: []Usual{{Dispersion: 5, Times: 50}}, Habit: 20}},
		"Fleeting":  {reason: "pods that come and go, so that each is alone", past: fleeting, most: chance},
		"TwoPods":   {reason: "with two pods, either is equally likely to be at fault", past: append(podHistories(random, 1, even), podHistory(random, bursts)), most: Control{}},
		"None":      {reason: "no pods", most: Control{}},
		"NoWindows": {reason: "pods without history", past: Past{nil, {}, nil}, most: Control{}},
		"NoCounts":  {reason: "windows without counts", past: Past{{nil, {}}, {{}, nil}, {nil}}, most: Control{}},
		"Ragged":    {reason: "pods with histories of different lengths", past: Past{{}, {{{Total: 5}}}, {nil, {{Total: 5}, {Total: 5}}, {}}, {{{Bad: 5, Total: 5}}}}, most: Control{Known: true, Usual: []Usual{{Dispersion: 5, Times: 50}}, Habit: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			got := Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}.Control(tc.past)
			if got.Known != tc.most.Known || got.Tolerated.Absolute != ordinary.Tolerated.Absolute {
				t.Errorf("%s: got %+v", tc.reason, got)
			}
			// The order of the pods must not matter.
			slices.Reverse(tc.past)
			renamed := Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}.Control(tc.past)
			for what, v := range map[string]struct{ got, least, most, renamed float64 }{
				"dispersion":   {got.usual(0).Dispersion, tc.least.usual(0).Dispersion, tc.most.usual(0).Dispersion, renamed.usual(0).Dispersion},
				"margin":       {got.Margin(0).Relative, max(1.25, tc.least.usual(0).Times), max(1.25, tc.most.usual(0).Times), renamed.Margin(0).Relative},
				"A/A evidence": {got.Habit, tc.least.Habit, tc.most.Habit, renamed.Habit},
			} {
				if !(v.got >= v.least && v.got <= v.most) {
					t.Errorf("%s: %s %v, want %v to %v", tc.reason, what, v.got, v.least, v.most)
				}
				if math.Abs(v.renamed-v.got) > 1e-9*(1+v.got) {
					t.Errorf("%s: %s %v with the pods in another order, %v before", tc.reason, what, v.renamed, v.got)
				}
			}
		})
	}
}

// TestNoise checks that clustering, persistent differences between pods and sampling error are
// distinguished, on average over many histories.
func TestNoise(t *testing.T) {
	const pasts = 40
	steady := func(int, int) int { return 150 }
	for name, tc := range map[string]struct {
		reason string
		// group is the cluster size, and spread the standard deviation of the pods' log shares.
		group, spread float64
		events        func(pod, window int) int
		// least and most bound the expected estimate.
		least, most noise
	}{
		"Chance":  {reason: "neither", group: 1, events: steady, least: noise{dispersion: 1}, most: noise{dispersion: 1.05, spread: 0.01}},
		"Groups":  {reason: "events in groups", group: 5, events: steady, least: noise{dispersion: 4.7}, most: noise{dispersion: 5.3, spread: 0.02}},
		"ForGood": {reason: "pods that differ", group: 1, spread: 0.3, events: steady, least: noise{dispersion: 1, spread: 0.22}, most: noise{dispersion: 1.2, spread: 0.32}},
		"Both":    {reason: "events come in groups, and pods differ", group: 5, spread: 0.3, events: steady, least: noise{dispersion: 4.7, spread: 0.15}, most: noise{dispersion: 5.6, spread: 0.32}},
		"Peak": {reason: "a peak of traffic does not hide how pods differ", group: 1, spread: 0.3, events: func(_, window int) int {
			if window < 20 {
				return 2000
			}
			return 50
		}, least: noise{dispersion: 1, spread: 0.26}, most: noise{dispersion: 1.5, spread: 0.33}},
		"Absent": {reason: "short-lived pods do not hide that events come in groups", group: 5, events: func(pod, window int) int {
			if (pod+window/20)%3 != 0 {
				return 0
			}
			return 450
		}, least: noise{dispersion: 4.7}, most: noise{dispersion: 5.3, spread: 0.02}},
	} {
		t.Run(name, func(t *testing.T) {
			mean := noise{}
			for seed := range uint64(pasts) {
				random := rand.New(rand.NewPCG(seed, 12))
				past := make(Past, 9)
				for pod := range past {
					share := 0.01 * math.Exp(tc.spread*random.NormFloat64()) / tc.group
					for window := range 200 {
						c := draw(random, tc.events(pod, window), share)
						c.Bad *= tc.group
						past[pod] = append(past[pod], []Counts{c})
					}
				}
				n := past.noise(0)
				mean.dispersion += n.dispersion / pasts
				mean.spread += n.spread / pasts
			}
			if d, s := mean.dispersion, mean.spread; d < tc.least.dispersion || d > tc.most.dispersion || s < tc.least.spread || s > tc.most.spread {
				t.Errorf("%s: found %+v, want %+v to %+v", tc.reason, mean, tc.least, tc.most)
			}
		})
	}
}

// TestPredictionBound checks that a new pod exceeds the prediction bound with probability alpha.
func TestPredictionBound(t *testing.T) {
	const runs, alpha = 20000, 0.05
	random := rand.New(rand.NewPCG(1, 14))
	for _, pods := range []int{3, 9, 30} {
		// The logarithm of the bound is proportional to the spread.
		times, exceeded := math.Log(predictionBound(0.1, pods, alpha))/0.1, 0.0
		for range runs {
			logs := make([]float64, pods)
			for i := range logs {
				logs[i] = random.NormFloat64()
			}
			if mean, spread := stat.MeanStdDev(logs, nil); random.NormFloat64()-mean > times*spread {
				exceeded++
			}
		}
		if got := exceeded / runs; math.Abs(got-alpha) > 4*math.Sqrt(alpha/runs) {
			t.Errorf("%d pods: exceeded in %.2f %%, want %v", pods, 100*got, alpha)
		}
	}
	if got := predictionBound(0, 9, alpha); got != 1 {
		t.Errorf("pods that do not differ: %v times, want 1", got)
	}
	if got := predictionBound(10, 3, 1e-9); got != maxPodRatio {
		t.Errorf("pods that have nothing in common: %v times, want %v", got, maxPodRatio)
	}
}

// TestDifferentPods checks that calibration keeps false failures near alpha if pods persistently differ
// by 30%, while an uncalibrated test does not. A tenfold error ratio must still be detected.
func TestDifferentPods(t *testing.T) {
	const runs = 300
	calibrated, unaware, found := 0, 0, 0
	for seed := range uint64(runs) {
		random := rand.New(rand.NewPCG(seed, 15))
		shares := make([]float64, 10)
		for pod := range shares {
			shares[pod] = 0.01 * math.Exp(0.3*random.NormFloat64())
		}
		past := make(Past, 9)
		for pod := range past {
			past[pod] = podHistory(random, func(int) float64 { return shares[pod] })
		}
		known := ordinary
		known.Control = Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
		good, plain, bad := known.Begin(), ordinary.Begin(), known.Begin()
		for range 240 {
			stable := Counts{}
			for pod := range past {
				stable = stable.Plus(draw(random, 150, shares[pod]))
			}
			p := pair(draw(random, 150, shares[9]), stable)
			good.Add(p)
			plain.Add(p)
			bad.Add(pair(draw(random, 150, min(1, 10*shares[9])), stable))
		}
		for i, count := range map[*Experiment]*int{good: &calibrated, plain: &unaware, bad: &found} {
			if i.Verdict() == v1alpha1.VerdictFail {
				*count++
			}
		}
	}
	t.Logf("of %d releases: %d good ones failed, %d without calibration; %d bad ones did", runs, calibrated, unaware, found)
	if calibrated > runs*2/100 || unaware < runs*5/100 || found < runs*95/100 {
		t.Errorf("of %d releases: %d good ones failed, %d without calibration; %d bad ones did", runs, calibrated, unaware, found)
	}
}

// TestFewPods checks that a canary that fails every request is detected, even with only three dissimilar
// stable pods.
func TestFewPods(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 17))
		var past Past
		usual := []float64{0.01, 0.03}[seed%2]
		for range 3 {
			share := usual * math.Exp(0.5*random.NormFloat64())
			past = append(past, podHistory(random, func(int) float64 { return share }))
		}
		c := ordinary
		c.Control = Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
		i := c.Begin()
		for range 20 {
			i.Add(pair(Counts{Bad: 150, Total: 150}, Counts{Bad: 450 * c.Usual[0].Share, Total: 450}))
		}
		if got := i.Verdict(); got != v1alpha1.VerdictFail {
			t.Errorf("seed %d: %s after five minutes of failures alone: %+v at %+v", seed, got, c.Control, i.Odds())
		}
	}
}

// TestOutageOfOnePod checks that a broken version is detected within minutes, even if one stable pod had
// an outage before the release.
func TestOutageOfOnePod(t *testing.T) {
	for _, outage := range []struct {
		share   float64
		windows int
	}{{0.2, 4}, {0.2, 40}, {0.2, 240}, {1, 4}, {1, 12}, {1, 40}, {1, 240}} {
		random := rand.New(rand.NewPCG(5, 17))
		past := append(podHistories(random, 8, even), podHistory(random, func(window int) float64 {
			if window < outage.windows {
				return outage.share
			}
			return even(window)
		}))
		for share, most := range map[float64]int{0.2: 25, 0.5: 6, 1: 3} {
			c := ordinary
			c.Control = Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
			i, windows := c.Begin(), 0
			for ; i.Verdict() != v1alpha1.VerdictFail && windows < 80; windows++ {
				i.Add(pair(draw(random, 150, share), draw(random, 1350, even(0))))
			}
			if windows > most {
				t.Errorf("a pod failed %v in %d windows: a canary that fails %v is found after %d, want %d: %+v",
					outage.share, outage.windows, share, windows, most, c.Control)
			}
		}
	}
}

// TestSuspected checks that a worse canary is suspected before it fails if the variation between pods is
// unknown.
func TestSuspected(t *testing.T) {
	c := ordinary
	c.Known = false
	for bad, want := range map[float64]bool{0.2: false, 2: true} {
		i := c.Begin()
		for range 4 {
			i.Add(pair(Counts{Bad: bad, Total: 100}, Counts{Bad: 1, Total: 900}))
		}
		if got := i.Suspected(); got != want || i.Verdict() == v1alpha1.VerdictFail {
			t.Errorf("%v bad of 100 in each window: suspected %t, want %t; %s at %+v", bad, got, want, i.Verdict(), i.Odds())
		}
	}
}

// TestBurstyStablePod checks that a canary with the same bursts as a stable pod fails only without calibration.
func TestBurstyStablePod(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 6))
	past := append(podHistories(random, 7, even), podHistory(random, bursts))
	known, unaware := ordinary, ordinary
	known.Control = Calibration{Tolerated: ordinary.Tolerated, Alpha: ordinary.Alpha}.Control(past)
	for name, tc := range map[string]struct {
		comparison Comparison
		share      func(int) float64
		want       bool
	}{
		"Calibrated":   {comparison: known, share: bursts},
		"Uncalibrated": {comparison: unaware, share: bursts, want: true},
		"Broken":       {comparison: known, share: func(int) float64 { return 0.3 }, want: true},
	} {
		i := tc.comparison.Begin()
		canary, stable := podHistory(random, tc.share), past.Sum()
		for window := range canary {
			i.Add(Pair{Canary: canary[window], All: canary[window], Stable: stable[window]})
		}
		if got := i.Verdict(); (got == v1alpha1.VerdictFail) != tc.want {
			t.Errorf("%s: got %s at %+v", name, got, i.Odds())
		}
	}
}

// FuzzCalibration checks that any history gives a finite Control that tolerates at least as much as the default.
func FuzzCalibration(f *testing.F) {
	f.Add([]byte{2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 1, 1, 1, 1}, uint8(3))
	f.Add([]byte{0, 3, 2, 3, 0, 3, 2, 3, 3, 3, 1, 3}, uint8(4))
	f.Fuzz(func(t *testing.T, raw []byte, pods uint8) {
		values := []float64{0, 1, 2, 20, 1500, 0.001, 1e9, 1e12, 1e18, math.MaxFloat64, math.Inf(1), math.NaN(), -1}
		past := make(Past, pods%12)
		for i := 0; i+1 < len(raw) && len(past) > 0; i += 2 {
			pod := &past[i/2%len(past)]
			c := Counts{values[int(raw[i])%len(values)], values[int(raw[i+1])%len(values)]}
			if window := len(*pod) - 1; window >= 0 && raw[i]%3 == 0 {
				(*pod)[window] = append((*pod)[window], c)
			} else {
				*pod = append(*pod, []Counts{c})
			}
		}
		for _, alpha := range []float64{0.2, 0.01, 1e-6} {
			c := ordinary
			c.Control, c.Alpha = Calibration{Tolerated: ordinary.Tolerated, Alpha: alpha}.Control(past), alpha
			if !(c.Margin(0).Relative >= 1.25 && c.Margin(0).Relative <= maxPodRatio && c.usual(0).Dispersion >= 1 && c.Habit >= 0) ||
				math.IsInf(c.usual(0).Dispersion, 0) || math.IsInf(c.Habit, 0) {
				t.Fatalf("%v: %+v", past, c.Control)
			}
			i := c.Begin()
			for range 3 {
				i.Add(pair(Counts{50, 50}, Counts{1, 500}))
			}
			if odds := i.Odds(); !(odds.Against >= 0) || !(odds.Required >= -math.Log(alpha)) || !(i.PassAfter() >= 0) {
				t.Fatalf("%v: %+v, a pass after %v", past, odds, i.PassAfter())
			}
		}
	})
}

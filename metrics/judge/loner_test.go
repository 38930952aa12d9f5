package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestMild: what a pod's own trouble can explain.
func TestMild(t *testing.T) {
	for name, tc := range map[string]struct {
		kind Kind
		pod  Counts
		want bool
	}{
		"FewErrors":   {Errors, Counts{20, 1000}, true},
		"ManyErrors":  {Errors, Counts{50, 1000}, false},
		"FewRequests": {Errors, Counts{2, 20}, true},
		"Slow":        {Durations, Counts{40, 1000}, true},
		"VerySlow":    {Durations, Counts{100, 1000}, false},
	} {
		if got := tc.kind.isMild(tc.pod, 0.001*tc.pod.Total); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// ofPods is a window of canary pods.
func ofPods(stable Counts, pods ...Counts) Pair {
	p := pair(Counts{}, stable)
	for _, pod := range pods {
		p.Canary[0], p.Each = p.Canary[0].Plus(pod), append(p.Each, []Counts{pod})
	}
	p.All, p.Pods = p.Canary, len(pods)
	return p
}

// TestAppeal: who is to blame, the version or a pod? Each phase has the shares of bad events of
// the canary's pods for ten minutes.
func TestAppeal(t *testing.T) {
	const ok, worse, gross = 0.001, 0.02, 0.1
	const pass, fail = v1alpha1.VerdictPass, v1alpha1.VerdictFail
	for name, tc := range map[string]struct {
		phases [][]float64
		want   v1alpha1.VerdictValue
		lone   bool
		loners []int
	}{
		"OnlyPod":          {phases: [][]float64{{worse}}, want: fail, lone: true},
		"OnlyPodRecovers":  {phases: [][]float64{{worse}, {ok}}, want: fail, lone: true},
		"OnlyPodIsGross":   {phases: [][]float64{{gross}}, want: fail},
		"OnlyPodGetsGross": {phases: [][]float64{{worse}, {gross}}, want: fail},
		"SecondClears":     {phases: [][]float64{{worse}, {worse, ok}}, want: pass, loners: []int{0}},
		"SecondConfirms":   {phases: [][]float64{{worse}, {worse, worse}}, want: fail},
		"ConfirmsLater":    {phases: [][]float64{{worse}, {worse, ok}, {worse, worse}}, want: fail},
		"SecondGoes":       {phases: [][]float64{{worse}, {worse, ok}, {worse}}, want: fail},
		"LonerGetsGross":   {phases: [][]float64{{worse, ok}, {gross, ok}}, want: fail},
		"FailureIsFinal":   {phases: [][]float64{{worse, worse}, {ok, ok}}, want: fail},
		"TroubleMoves":     {phases: [][]float64{{worse, ok}, {ok, ok}, {ok, worse}}, want: pass, loners: []int{1}},
		"TwoOfFive":        {phases: [][]float64{{ok, worse, ok, worse, ok}}, want: pass, loners: []int{1, 3}},
		"TwoOfFour":        {phases: [][]float64{{ok, worse, ok, worse}}, want: fail},
	} {
		i := ordinary.Begin()
		i.Step(Passing(100, 0.5))
		for _, shares := range tc.phases {
			var pods []Counts
			for _, share := range shares {
				pods = append(pods, Counts{200 * share, 200})
			}
			for range 40 {
				i.Add(ofPods(Counts{2, 2000}, pods...))
			}
		}
		if i.Verdict() != tc.want || i.IsLone() != tc.lone || tc.want == pass && !slices.Equal(slices.Sorted(slices.Values(i.Loners())), tc.loners) {
			t.Errorf("%s: got %s, lone %t, without %v; want %s, %t, %v", name, i.Verdict(), i.IsLone(), i.Loners(), tc.want, tc.lone, tc.loners)
		}
	}
}

// TestLastPodDuringAppeal: a failure stands when the pod that could have cleared it is gone.
func TestLastPodDuringAppeal(t *testing.T) {
	i, stable, worse := ordinary.Begin(), Counts{2, 2000}, Counts{4, 200}
	for range 20 {
		i.Add(ofPods(stable, worse, Counts{0, 1}))
	}
	if i.Verdict() != v1alpha1.VerdictNoFailure || !i.Suspected() {
		t.Fatalf("beside a pod with few requests: got %s, suspected %t", i.Verdict(), i.Suspected())
	}
	if i.Add(ofPods(stable, worse)); !i.IsLone() {
		t.Errorf("alone: got %s, want a lone failure", i.Verdict())
	}
}

// TestRareErrorsOfAllPods: leaving out the worst pods does not hide errors that are so rare that
// each window has them in few pods.
func TestRareErrorsOfAllPods(t *testing.T) {
	for seed := range uint64(20) {
		random, i := rand.New(rand.NewPCG(seed, 3)), ordinary.Begin()
		for window := 0; window < 240 && !i.HasFailed(); window++ {
			pods := make([]Counts, 25)
			for pod := range pods {
				pods[pod] = draw(random, 30, 0.001)
			}
			i.Add(ofPods(draw(random, 1500, 0.0001), pods...))
		}
		if !i.HasFailed() {
			t.Errorf("seed %d: ten times the errors are not found in an hour", seed)
		}
	}
}

// TestEpisodes: mild trouble of a few stable pods before a release does not blunt the analysis.
func TestEpisodes(t *testing.T) {
	for troubled, sharp := range map[int]bool{1: true, 3: true, 6: false} {
		random := rand.New(rand.NewPCG(4, 4))
		past := lives(random, 9-troubled, even)
		for pod := range troubled {
			past = append(past, life(random, func(window int) float64 {
				if window/40 == pod {
					return 0.02
				}
				return even(window)
			}))
		}
		c := Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}.Control(past)
		if got := c.Margin(0).Relative < 1.5 && c.Habit < 2; got != sharp {
			t.Errorf("%d of 9 pods had trouble: got %+v, want it sharp: %t", troubled, c, sharp)
		}
	}
}

// TestLasting: pods that always differ add to the dispersion, but not to what a pass waits for.
func TestLasting(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 5))
	var past Past
	for _, share := range []float64{0.1, 0.15, 0.2} {
		past = append(past, life(random, func(int) float64 { return share }))
	}
	if u := (Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}).Control(past).Usual[0]; u.Dispersion < 3 || u.grouping() > 1.2 {
		t.Errorf("got %+v", u)
	}
}

// TestWitness: what the second of two pods is blamed for, when only the first reports bad events.
func TestWitness(t *testing.T) {
	for name, tc := range map[string]struct {
		callers, first []float64
		want           float64
	}{
		"SameWindow":   {[]float64{0, 4, 0, 0}, []float64{0, 4, 0, 0}, 0},
		"PodIsLater":   {[]float64{4, 2, 0, 0}, []float64{0, 4, 2, 0}, 0},
		"PodIsEarlier": {[]float64{0, 4, 2, 0}, []float64{4, 2, 0, 0}, 0},
		"OnlyCallers":  {[]float64{0, 6, 0, 0}, []float64{0, 2, 0, 0}, 2},
		"NoOldCredit":  {[]float64{0, 0, 4, 0}, []float64{9, 0, 0, 0}, 2},
	} {
		w, got := Witness{}, 0.0
		for k, bad := range tc.callers {
			pods := [][]Counts{{{tc.first[k], 60}}, {{0, 60}}, nil}
			w.Reconcile([]Counts{{bad, 100}}, pods)
			got += pods[1][0].Bad
		}
		if math.Abs(got-tc.want) > 1e-9 {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

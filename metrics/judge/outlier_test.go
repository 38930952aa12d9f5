package judge

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestMild checks which error counts can be explained by a pod-specific problem.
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

// ofPods returns a window with per-pod counts for the canary.
func ofPods(stable Counts, pods ...Counts) Pair {
	p := pair(Counts{}, stable)
	for _, pod := range pods {
		p.Canary[0], p.Each = p.Canary[0].Plus(pod), append(p.Each, []Counts{pod})
	}
	p.All, p.Pods = p.Canary, len(pods)
	return p
}

// TestOutlierCheck checks whether failures are attributed to the version or to a pod. Each phase lists the
// error ratios of the canary pods for ten minutes.
func TestOutlierCheck(t *testing.T) {
	const ok, worse, severe = 0.001, 0.02, 0.1
	const pass, fail = v1alpha1.VerdictPass, v1alpha1.VerdictFail
	for name, tc := range map[string]struct {
		phases    [][]float64
		want      v1alpha1.VerdictValue
		singlePod bool
		outliers  []int
	}{
		"OnlyPod":          {phases: [][]float64{{worse}}, want: fail, singlePod: true},
		"OnlyPodRecovers":  {phases: [][]float64{{worse}, {ok}}, want: fail, singlePod: true},
		"OnlyPodIsGross":   {phases: [][]float64{{severe}}, want: fail},
		"OnlyPodGetsGross": {phases: [][]float64{{worse}, {severe}}, want: fail},
		"SecondClears":     {phases: [][]float64{{worse}, {worse, ok}}, want: pass, outliers: []int{0}},
		"SecondConfirms":   {phases: [][]float64{{worse}, {worse, worse}}, want: fail},
		"ConfirmsLater":    {phases: [][]float64{{worse}, {worse, ok}, {worse, worse}}, want: fail},
		"SecondGoes":       {phases: [][]float64{{worse}, {worse, ok}, {worse}}, want: fail},
		"OutlierGetsGross": {phases: [][]float64{{worse, ok}, {severe, ok}}, want: fail},
		"FailureIsFinal":   {phases: [][]float64{{worse, worse}, {ok, ok}}, want: fail},
		"TroubleMoves":     {phases: [][]float64{{worse, ok}, {ok, ok}, {ok, worse}}, want: pass, outliers: []int{1}},
		"TwoOfFive":        {phases: [][]float64{{ok, worse, ok, worse, ok}}, want: pass, outliers: []int{1, 3}},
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
		if i.Verdict() != tc.want || i.IsSinglePodFailure() != tc.singlePod || tc.want == pass && !slices.Equal(slices.Sorted(slices.Values(i.Outliers())), tc.outliers) {
			t.Errorf("%s: got %s, single pod %t, without %v; want %s, %t, %v", name, i.Verdict(), i.IsSinglePodFailure(), i.Outliers(), tc.want, tc.singlePod, tc.outliers)
		}
	}
}

// TestLastPodDuringOutlierCheck checks that a failure stands if the pod that could have refuted it is deleted.
func TestLastPodDuringOutlierCheck(t *testing.T) {
	i, stable, worse := ordinary.Begin(), Counts{2, 2000}, Counts{4, 200}
	for range 20 {
		i.Add(ofPods(stable, worse, Counts{0, 1}))
	}
	if i.Verdict() != v1alpha1.VerdictNoFailure || !i.Suspected() {
		t.Fatalf("with a second pod with few requests: got %s, suspected %t", i.Verdict(), i.Suspected())
	}
	if i.Add(ofPods(stable, worse)); !i.IsSinglePodFailure() {
		t.Errorf("alone: got %s, want a single-pod failure", i.Verdict())
	}
}

// TestRareErrorsOfAllPods checks that excluding the worst pods does not hide errors that affect all
// pods, but only a few in each window.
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

// TestEpisodes checks that mild problems of a few stable pods before a release do not reduce sensitivity.
func TestEpisodes(t *testing.T) {
	for troubled, sharp := range map[int]bool{1: true, 3: true, 6: false} {
		random := rand.New(rand.NewPCG(4, 4))
		past := podHistories(random, 9-troubled, even)
		for pod := range troubled {
			past = append(past, podHistory(random, func(window int) float64 {
				if window/40 == pod {
					return 0.02
				}
				return even(window)
			}))
		}
		c := Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}.Control(past)
		if got := c.Margin(0).Relative < 1.5 && c.Habit < 2; got != sharp {
			t.Errorf("%d of 9 pods had trouble: got %+v, want a tight margin: %t", troubled, c, sharp)
		}
	}
}

// TestLasting checks that persistent differences between pods increase the dispersion but do not delay a pass.
func TestLasting(t *testing.T) {
	random := rand.New(rand.NewPCG(4, 5))
	var past Past
	for _, share := range []float64{0.1, 0.15, 0.2} {
		past = append(past, podHistory(random, func(int) float64 { return share }))
	}
	if u := (Calibration{Tolerated: ordinary.Tolerated, Alpha: 0.01}).Control(past).Usual[0]; u.Dispersion < 3 || u.grouping() > 1.2 {
		t.Errorf("got %+v", u)
	}
}

// TestPodAttribution checks how many bad events are attributed to the second of two pods if only the first
// reports any.
func TestPodAttribution(t *testing.T) {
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
		w, got := PodAttribution{}, 0.0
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

package judge

import (
	"slices"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestBurstsOfOnePod checks that a canary pod's burst fails the version unless a stable pod had a similar burst.
func TestBurstsOfOnePod(t *testing.T) {
	const usual = 0.001
	healthy := func(n int) [][]Counts { return windowsAt(n, usual) }
	with := func(n int, share float64) [][]Counts {
		return slices.Concat(healthy(40), windowsAt(n, share), healthy(10))
	}
	burst := with(4, 0.2)
	for name, tc := range map[string]struct {
		// past and stable are the windows of one of two stable pods, before and during the release.
		past, stable [][]Counts
		pods         [][][]Counts
		fails        bool
	}{
		"stable had none":               {pods: [][][]Counts{burst}, fails: true},
		"stable had one before":         {past: with(1, 0.2), pods: [][][]Counts{burst}},
		"stable has one in the release": {stable: slices.Concat(healthy(5), windowsAt(1, 0.2)), pods: [][][]Counts{burst}},
		"stable had an outage":          {stable: slices.Concat(healthy(5), windowsAt(6, 0.2)), pods: [][][]Counts{burst}, fails: true},
		"one pod of two":                {past: with(1, 0.2), pods: [][][]Counts{burst, healthy(len(burst))}},
		"both pods at once":             {past: with(1, 0.2), pods: [][][]Counts{burst, burst}, fails: true},
		"much longer":                   {past: with(1, 0.2), pods: [][][]Counts{with(9, 0.2)}, fails: true},
		"much higher":                   {past: with(1, 0.2), pods: [][][]Counts{with(4, 0.6)}, fails: true},
		"often, if short":               {past: with(1, 0.2), pods: [][][]Counts{slices.Repeat(with(1, 0.4)[36:44], 9)}, fails: true},
		"much more often":               {past: with(1, 0.2), pods: [][][]Counts{slices.Repeat(burst[36:], 8)}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			padded := func(rows [][]Counts) [][]Counts { return slices.Concat(rows, healthy(240-len(rows))) }
			by := Calibration{Tolerated: Tolerated(Errors, ""), Alpha: 0.01, Spread: Spread(Errors), Window: 15 * time.Second}
			i := Comparison{Control: by.Control(Past{padded(tc.past), healthy(240)}), Alpha: by.Alpha, Beta: 0.05, Questions: 1, ColdToo: true}.Begin()
			stable := Past{padded(tc.stable), healthy(240)}.Sum()
			for k := range tc.pods[0] {
				var pods []Counts
				for _, pod := range tc.pods {
					pods = append(pods, pod[k][0])
				}
				if i.Add(ofPods(stable[k][0], pods...)); pods[0].Bad > 100 && i.Verdict() == v1alpha1.VerdictPass {
					t.Fatalf("it passes in window %d, although the burst has not ended", k)
				}
			}
			if i.HasFailed() != tc.fails {
				t.Errorf("failed: %t, want %t. Odds are %+v", i.HasFailed(), tc.fails, i.Odds())
			}
			if want := 4 * 300.0; !tc.fails && i.InBursts() != want {
				t.Errorf("%v bad events are left out, want %v", i.InBursts(), want)
			}
		})
	}
}

// TestBurstOfManyPods checks that a burst in the sum of many stable pods is not attributed to a single pod.
func TestBurstOfManyPods(t *testing.T) {
	f := burstFilter{control: Control{Pods: 10, Window: 15 * time.Second, Usual: []Usual{{Share: 0.001}}}}
	for _, bad := range []float64{75, 1} {
		f.watch(ofPods(Counts{Bad: bad, Total: 1500}, Counts{Total: 15}))
	}
	if f.Count != 1 || f.Peak > 0.2 {
		t.Errorf("got %+v from 5 %% errors in one window", f.Bursts)
	}
}

// TestLargestGroupIsNoBurst checks that the largest of many error clusters does not count as a burst.
func TestLargestGroupIsNoBurst(t *testing.T) {
	for groups, want := range map[int]float64{0: 1, 1: 1, 10: 0} {
		pod := slices.Repeat([][]Counts{{{Total: 150}}}, 240)
		pod[0] = []Counts{{Bad: 22, Total: 150}}
		for i := range groups {
			pod[20*(i+1)] = []Counts{{Bad: 10, Total: 150}}
		}
		if got := (Past{pod}).bursts(Errors, 5); got.Count != want {
			t.Errorf("with %d smaller groups: got %+v, want %v bursts", groups, got, want)
		}
	}
}

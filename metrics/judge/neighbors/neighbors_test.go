package neighbors

import (
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/stat/distuv"
)

// TestLoadIsNoDifference gives an unchanged version far fewer or far more requests than a stable pod. The
// neighbors are called per request, by polling, and both.
func TestLoadIsNoDifference(t *testing.T) {
	source := rand.NewPCG(1, 2)
	pods := func(number int, requests, factor float64) []Pod {
		draw := func(mean float64) Counts { return Counts{Total: distuv.Poisson{Lambda: mean, Src: source}.Rand()} }
		list := make([]Pod, number)
		for i := range list {
			served := draw(requests)
			list[i] = Pod{Seconds: 15, Served: served, Calls: []Counts{draw(factor * served.Total), draw(150), draw(75 + served.Total/2)}}
		}
		return list
	}
	for _, windows := range []int{2, 8, 240} {
		for _, requests := range []float64{10, 150, 1500} {
			m := New(Config{Alpha: 0.003, Window: 15 * time.Second}, [][]Pod{pods(windows, 150, 1), pods(windows, 150, 1), pods(windows, 150, 1)})
			for range 100 {
				if m.Add(pods(1, requests, 1), pods(3, 150, 1)); len(m.Findings()) > 0 {
					t.Fatalf("%d windows of past, %v requests: found %+v", windows, requests, m.Findings())
				}
			}
			for range 10 {
				m.Add(pods(1, requests, 60), pods(3, 150, 1))
			}
			if f := m.Findings(); len(f) != 1 || f[0].Neighbor != 0 || f[0].Kind != Calls || m.Failure() != nil {
				t.Errorf("%d windows of past, %v requests: found %+v, want more calls to the first neighbor", windows, requests, f)
			}
		}
	}
}

// TestSteadyLoad finds three times the calls at a tenth of a stable pod's load, although requests in flight
// blur the fit and the load varies only by chance.
func TestSteadyLoad(t *testing.T) {
	random, past := rand.New(rand.NewPCG(1, 2)), make([][]Pod, 2)
	pod := func(requests, calls float64) Pod {
		return Pod{Seconds: 15, Served: Counts{Total: requests}, Calls: []Counts{{Total: calls}}}
	}
	for i := range 480 {
		calls := 300 + 12*random.NormFloat64()
		past[i%2] = append(past[i%2], pod(calls+2*random.NormFloat64(), calls))
	}
	for factor, want := range map[float64]int{1.4: 0, 3: 1} {
		m := New(Config{Alpha: 0.003, Window: 15 * time.Second}, past)
		for range 8 {
			m.Add([]Pod{pod(30, 30*factor)}, []Pod{pod(285, 285), pod(285, 285)})
		}
		if got := m.Findings(); len(got) != want {
			t.Errorf("%v times the calls: got %+v, want %d findings", factor, got, want)
		}
	}
}

package rival

import (
	"math"
	"math/rand/v2"
	"slices"
)

const (
	// quantile is the normal quantile for a two-sided confidence of 98%.
	quantile = 2.3263478740408408
	// tolerance is the fraction of the estimated shift that the lower bound must exceed.
	tolerance = 0.25
	// accuracy is the tolerance of root finding, in the metric's unit.
	accuracy = 1e-4
)

// high reports whether Kayenta classifies the canary's points as High.
func high(canary, stable []float64) bool {
	x, y := slices.Sorted(slices.Values(canary)), slices.Sorted(slices.Values(stable))
	if slices.Equal(x, y) {
		return false
	}
	if x[0] == x[len(x)-1] && y[0] == y[len(y)-1] {
		if x[0] == y[0] {
			return false
		}
		jitter(x)
		jitter(y)
	}
	lower, estimate := shift(x, y)
	return lower > tolerance*math.Abs(estimate)
}

// jitter adds a little noise to constant points, which the test cannot handle.
func jitter(points []float64) {
	rng := rand.New(rand.NewPCG(1, uint64(len(points)))) //nolint:gosec // Simulations need no secure randomness.
	for i := range points {
		points[i] *= 1 + 1e-5*rng.NormFloat64()
	}
	slices.Sort(points)
}

// shift returns the Hodges-Lehmann estimate of how far x lies above y, and its lower confidence bound. x
// and y must be sorted.
func shift(x, y []float64) (lower, estimate float64) {
	least, most := x[0]-y[len(y)-1], x[len(x)-1]-y[0]
	bound := func(d float64) float64 { return rankSum(x, y, d) - quantile }
	switch {
	case bound(least) <= 0:
		lower = least
	case bound(most) >= 0:
		lower = most
	default:
		lower = root(bound, least, most)
	}
	return lower, root(func(d float64) float64 { return rankSum(x, y, d) }, least, most)
}

// rankSum returns the standardized rank sum of x-d against y, with tie and continuity corrections.
func rankSum(x, y []float64, d float64) float64 {
	n, m := float64(len(x)), float64(len(y))
	above, ties := 0.0, 0.0 // above counts the pairs with x-d > y, and ties as half.
	for i, j := 0, 0; i < len(x) || j < len(y); {
		value := math.Inf(1)
		if i < len(x) {
			value = x[i] - d
		}
		if j < len(y) {
			value = min(value, y[j])
		}
		below, ofX, ofY := float64(j), 0.0, 0.0
		for ; i < len(x) && x[i]-d == value; i++ {
			ofX++
		}
		for ; j < len(y) && y[j] == value; j++ {
			ofY++
		}
		above += ofX * (below + ofY/2)
		equal := ofX + ofY
		ties += equal*equal*equal - equal
	}
	off := above - n*m/2
	if off != 0 {
		off -= math.Copysign(0.5, off)
	}
	return off / math.Sqrt(n*m/12*(n+m+1-ties/((n+m)*(n+m-1))))
}

// root finds a sign change of f between low and high with R's variant of Brent's method (Algorithms for
// Minimization without Derivatives, 1973, chapter 4). A rank sum is a step function that often jumps at
// 0. A simpler method could stop on the other side of the jump and change the verdict.
func root(f func(float64) float64, low, high float64) float64 {
	s := search{a: low, fa: f(low), b: high, fb: f(high)}
	if s.fa == 0 {
		return low
	}
	s.c, s.fc = s.a, s.fa
	for range 1000 {
		last := s.b - s.a
		if math.Abs(s.fc) < math.Abs(s.fb) {
			s = search{s.b, s.c, s.b, s.fb, s.fc, s.fb}
		}
		least := 2*0x1p-52*math.Abs(s.b) + accuracy/2
		if math.Abs(s.c-s.b)/2 <= least || s.fb == 0 {
			break
		}
		step := s.step(last, least)
		s.a, s.fa = s.b, s.fb
		s.b += step
		if s.fb = f(s.b); (s.fb > 0) == (s.fc > 0) {
			s.c, s.fc = s.a, s.fa
		}
	}
	return s.b
}

// search is the state of Brent's method. The root lies between c and the best point b; a is the previous b.
type search struct{ a, b, c, fa, fb, fc float64 }

// step returns the next step from b. It interpolates, but bisects if interpolation would overshoot or
// the last step did not help.
func (s *search) step(last, least float64) float64 {
	width := s.c - s.b
	step := width / 2
	if math.Abs(last) >= least && math.Abs(s.fa) > math.Abs(s.fb) {
		ratio := s.fb / s.fa
		p, q := width*ratio, 1-ratio // linear interpolation
		if s.a != s.c {              // inverse quadratic interpolation
			u, v := s.fa/s.fc, s.fb/s.fc
			p = ratio * (width*u*(u-v) - (s.b-s.a)*(v-1))
			q = (u - 1) * (v - 1) * (ratio - 1)
		}
		if p > 0 {
			q = -q
		}
		p = math.Abs(p)
		if p < 0.75*width*q-math.Abs(least*q)/2 && p < math.Abs(last*q/2) {
			step = p / q
		}
	}
	if math.Abs(step) < least {
		return math.Copysign(least, step)
	}
	return step
}

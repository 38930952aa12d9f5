package picture

import (
	"math"
	"strconv"

	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
)

// scale is the range of the y axis, with a grid line at each step.
type scale struct{ bottom, top, step float64 }

// rangeOf returns the range of all lines and the last confidence interval. Earlier intervals are wide
// and get clipped.
func rangeOf(points []point, kind judge.Kind) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	see := func(values ...value) {
		for _, v := range values {
			if v.ok {
				low, high = min(low, v.is), max(high, v.is)
			}
		}
	}
	for _, p := range points {
		see(p.canary, p.stable, p.limit)
	}
	see(points[len(points)-1].high)
	if hardlyDiffer := kind == judge.Levels && low > 0.8*high; !hardlyDiffer {
		low = min(low, 0)
	}
	if high <= low {
		high = low + max(math.Abs(low)/10, 0.01)
	}
	return low, high
}

// scaleOf returns a scale that covers the range, with steps that are round numbers in u.
func scaleOf(low, high float64, u unit) scale {
	s := scale{step: round((high-low)*u.factor/3) / u.factor}
	s.bottom, s.top = math.Floor(low/s.step+1e-9)*s.step, math.Ceil(high/s.step-1e-9)*s.step
	return s
}

// grid returns the values of the grid lines.
func (s scale) grid() []float64 {
	var values []float64
	for i := math.Round(s.bottom / s.step); i <= math.Round(s.top/s.step); i++ {
		values = append(values, i*s.step)
	}
	return values
}

// round rounds v up to 1, 2 or 5 times a power of ten.
func round(v float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, times := range []float64{1, 2, 5} {
		if v <= times*unit*(1+1e-9) {
			return times * unit
		}
	}
	return 10 * unit
}

// y returns the image coordinate of v, clamped to the plot area.
func (s scale) y(v float64) float64 {
	v = min(max(v, s.bottom), s.top)
	return lower - (lower-upper)*(v-s.bottom)/(s.top-s.bottom)
}

// unit is a display unit, such as ms or MB.
type unit struct {
	factor float64
	name   string
	digits int
}

// unitOf returns the display unit for a curve whose largest value is top.
func unitOf(c *evaluate.Curve, top float64) unit {
	var units []unit // The largest first.
	switch {
	case c.Kind == judge.Events:
		units = []unit{{1, "/s", 2}, {60, "/min", 2}, {3600, "/h", 2}}
	case c.Kind != judge.Levels:
		units = []unit{{100, "%", 2}}
	case c.Unit == evaluate.Seconds:
		units = []unit{{1, "s", 3}, {1e3, "ms", 3}, {1e6, "µs", 3}}
	default:
		units = []unit{{1e-9, "G", 3}, {1e-6, "M", 3}, {1e-3, "k", 3}, {1, "", 3}}
		if c.Unit == evaluate.Bytes {
			for i := range units {
				units[i].name += "B"
			}
		}
	}
	for _, u := range units {
		if top*u.factor >= 1 {
			return u
		}
	}
	return units[len(units)-1]
}

// text formats v with the unit's name and number of significant digits.
func (u unit) text(v float64) string {
	v *= u.factor
	if v == 0 {
		return "0" + u.name
	}
	places := max(0, u.digits-1-int(math.Floor(math.Log10(math.Abs(v)))))
	precise := math.Pow(10, float64(places))
	return strconv.FormatFloat(math.Round(v*precise)/precise, 'f', -1, 64) + u.name
}

package evaluate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
)

// all events of a curve.
func (c Curve) all() (canary, stable judge.Counts) {
	for _, w := range c.Windows {
		canary, stable = canary.Plus(w.Canary), stable.Plus(w.Stable)
	}
	return canary, stable
}

// curvesOf the metrics in a world.
func curvesOf(t *testing.T, e *Evaluator, r metrics.Request) []Curve {
	t.Helper()
	curves, err := e.Curves(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return curves
}

// TestCurves: a curve has the events that the verdict counts, and the limit that it applies.
func TestCurves(t *testing.T) {
	stable := timed(fast, fleet(9, -4000, 10, 0.001)...)
	bad := timed(slow, steady("canary-1", 0, 10, 0.05))
	cases := map[string]struct {
		reason string
		metric v1alpha1.Metric
		at     float64
		what   string
		step   time.Duration
		// limit at what the stable version did.
		limit float64
	}{
		"Fixed":    {"a limit is that of the metric", errorRate("1%"), 60, "bad events", 15 * time.Second, 0.01},
		"Compared": {"or what is tolerated beside the stable version", errorRate(""), 300, "bad events", 15 * time.Second, 0.0011},
		"Slow":     {"of several durations it is the one of the verdict", slowness(), 300, "slower than 250ms", 15 * time.Second, 0.105},
		"Long":     {"a long release has longer windows", errorRate("1%"), 7200, "bad events", 75 * time.Second, 0.01},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			w := world{scrape: 15, pods: beside(stable, bad...)}
			e, r := w.evaluator(), w.request(tc.at, template(tc.metric))
			v, err := e.Evaluate(t.Context(), r)
			if err != nil {
				t.Fatal(err)
			}
			c := curvesOf(t, e, r)[0]
			canary, control := c.all()
			if got := fraction(canary.Bad, canary.Total); got != v.Metrics[0].Canary || c.Missing != "" {
				t.Errorf("%s: the curve has %s of the canary, the verdict %s (%s)", tc.reason, got, v.Metrics[0].Canary, c.Missing)
			}
			if control.Total < 5*canary.Total {
				t.Errorf("%s: the curve has %+v of nine stable pods, and %+v of one of the canary", tc.reason, control, canary)
			}
			if c.Name != tc.metric.Name || c.What != tc.what || c.Step != tc.step || len(c.Windows) > MostWindows || !c.Start.Equal(begin) {
				t.Errorf("%s: got %s, %s, in %d windows of %s from %s", tc.reason, c.Name, c.What, len(c.Windows), c.Step, c.Start)
			}
			if limit, ok := c.Limit.At(control); !ok || math.Abs(limit-tc.limit) > tc.limit/20 {
				t.Errorf("%s: the limit is %v, want about %v", tc.reason, limit, tc.limit)
			}
		})
	}
}

// TestCurvesOfValues: what is not counted has levels.
func TestCurvesOfValues(t *testing.T) {
	lower := inUse()
	lower.Gauge.Worse = v1alpha1.WorseLower
	w := world{
		scrape: 15, pods: beside(using("stable", 6, -4000, 100e6), using("canary", 2, 0, 150e6)...),
		value: func(seconds float64) metrics.Value {
			if seconds < 100 {
				return metrics.Value{Missing: metrics.NoSeries}
			}
			return metrics.Value{Value: seconds / 1000}
		},
	}
	for _, at := range []float64{600, 7200} {
		curves := curvesOf(t, w.evaluator(), w.request(at, template(inUse(), lower, latency())))
		for i, want := range []struct {
			canary, stable, limit float64
			isLowest              bool
		}{{150e6, 100e6, 120e6, false}, {150e6, 100e6, 83e6, true}, {at / 1000, 0, 0.5, false}} {
			c := curves[i]
			last := c.Windows[len(c.Windows)-2]
			if i == 2 {
				last = c.Windows[len(c.Windows)-1]
				if c.Windows[0].Canary.Total != 0 && at < 1000 {
					t.Errorf("%s: a look without a value has %+v", c.Name, c.Windows[0])
				}
			}
			limit, _ := c.Limit.At(last.Stable)
			for _, pair := range [][2]float64{{last.Canary.Bad, want.canary}, {last.Stable.Bad, want.stable}, {limit, want.limit}} {
				if math.Abs(pair[0]-pair[1]) > 0.1*pair[1] {
					t.Errorf("%s after %v s: %+v with the limit %v, want %+v", c.Name, at, last, limit, want)
				}
			}
			if c.Kind != judge.Levels || c.Limit.IsLowest != want.isLowest || len(c.Windows) > MostWindows || len(c.Windows) < 10 {
				t.Errorf("%s after %v s: kind %d, limit %+v, %d windows", c.Name, at, c.Kind, c.Limit, len(c.Windows))
			}
		}
	}
}

// TestCurvesMissing: where there is nothing to see, a curve says why.
func TestCurvesMissing(t *testing.T) {
	stable := fleet(9, -4000, 10, 0)
	away := &metrics.Error{Failure: metrics.SourceUnavailable, Message: "the source does not answer"}
	for name, tc := range map[string]struct {
		world  world
		metric v1alpha1.Metric
		at     float64
		want   string
	}{
		"NoPod":       {world{pods: stable}, errorRate("1%"), 60, "the canary has no pod yet"},
		"NoHistogram": {world{pods: stable}, slowness(), 60, "has no durations yet"},
		"Away":        {world{pods: stable, err: away}, latency(), 60, "the source does not answer"},
		"Early":       {world{pods: stable}, latency(), 5, "there is no measurement yet"},
		"Invalid":     {world{pods: stable}, errorRate("a lot"), 60, "is not a percentage"},
	} {
		t.Run(name, func(t *testing.T) {
			tc.world.scrape = 15
			c := curvesOf(t, tc.world.evaluator(), tc.world.request(tc.at, template(tc.metric)))[0]
			if !strings.Contains(c.Missing, tc.want) || len(c.Windows) > 0 {
				t.Errorf("got %q with %d windows, want %q", c.Missing, len(c.Windows), tc.want)
			}
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := world{scrape: 15, pods: stable}
	if _, err := w.evaluator().Curves(ctx, w.request(60, template(errorRate("1%")))); !errors.Is(err, context.Canceled) {
		t.Errorf("who does not wait gets %v", err)
	}
}

// TestLimit: a limit of its own gives way while the stable version breaks it, too.
func TestLimit(t *testing.T) {
	fixed := 0.01
	compared := Limit{Tolerated: judge.Margin{Relative: 2, Absolute: 0.001}}
	both := Limit{Fixed: &fixed, Tolerated: compared.Tolerated}
	for i, tc := range []struct {
		limit  Limit
		stable judge.Counts
		want   string
	}{
		{compared, judge.Counts{}, "0 false"}, {compared, judge.Counts{Bad: 1, Total: 100}, "0.021 true"},
		{both, judge.Counts{}, "0.01 true"}, {both, judge.Counts{Bad: 1, Total: 1000}, "0.01 true"}, {both, judge.Counts{Bad: 5, Total: 100}, "0.101 true"},
	} {
		limit, ok := tc.limit.At(tc.stable)
		if got := fmt.Sprintf("%.3g %t", limit, ok); got != tc.want {
			t.Errorf("%d: got %s, want %s", i, got, tc.want)
		}
	}
}

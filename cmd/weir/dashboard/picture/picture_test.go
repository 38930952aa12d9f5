package picture

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// curveOf returns a curve with one-minute windows.
func curveOf(kind judge.Kind, limit float64, windows ...evaluate.Window) *evaluate.Curve {
	return &evaluate.Curve{Name: "errors", Kind: kind, Start: noon, Step: time.Minute, Windows: windows, Limit: evaluate.Limit{Fixed: &limit}}
}

func window(bad, total, stableBad, stableTotal float64) evaluate.Window {
	return evaluate.Window{Canary: judge.Counts{Bad: bad, Total: total}, Stable: judge.Counts{Bad: stableBad, Total: stableTotal}}
}

// TestPoints checks that each point sums enough events to be meaningful.
func TestPoints(t *testing.T) {
	cases := map[string]struct {
		reason string
		curve  *evaluate.Curve
		want   []evaluate.Window
	}{
		"Few": {
			"few events are summed up",
			curveOf(judge.Errors, 0.01, window(1, 3, 0, 10), window(0, 4, 1, 10)),
			[]evaluate.Window{window(1, 3, 0, 10), window(1, 7, 1, 20)},
		},
		"Many": {
			"of many the newest count, so that a late failure shows",
			curveOf(judge.Errors, 0.01, window(0, 500, 0, 900), window(0, 500, 0, 900), window(50, 500, 9, 900)),
			[]evaluate.Window{window(0, 500, 0, 900), window(0, 500, 0, 900), window(50, 500, 9, 900)},
		},
		"Gap": {
			"a time without any events has no point",
			curveOf(judge.Errors, 0.5, window(0, 60, 0, 9), window(0, 0, 0, 0), window(0, 0, 0, 9), window(6, 60, 0, 9)),
			[]evaluate.Window{window(0, 60, 0, 9), window(0, 60, 0, 18), window(6, 60, 0, 9)},
		},
		"Levels": {
			"levels are no events",
			curveOf(judge.Levels, 0.5, window(3, 1, 2, 1), window(5, 1, 2, 1)),
			[]evaluate.Window{window(3, 1, 2, 1), window(5, 1, 2, 1)},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got []evaluate.Window
			for _, p := range pointsOf(tc.curve) {
				got = append(got, p.counts)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

// TestScale checks that axes have a few round numbers in suitable units.
func TestScale(t *testing.T) {
	known := func(v float64) value { return value{v, true} }
	cases := map[string]struct {
		curve *evaluate.Curve
		// values are the canary's values.
		values []float64
		want   string
	}{
		"Share":    {curveOf(judge.Errors, 0), []float64{0, 0.021}, "0% 1% 2% 3%"},
		"Small":    {curveOf(judge.Durations, 0), []float64{0, 0.0004}, "0% 0.02% 0.04%"},
		"AllBad":   {curveOf(judge.Errors, 0), []float64{1}, "0% 50% 100%"},
		"Nothing":  {curveOf(judge.Errors, 0), []float64{0, 0}, "0% 0.5% 1%"},
		"Hourly":   {curveOf(judge.Events, 0), []float64{0, 2.0 / 3600}, "0/h 1/h 2/h"},
		"Minutely": {curveOf(judge.Events, 0), []float64{0, 0.03}, "0/min 1/min 2/min"},
		"Secondly": {curveOf(judge.Events, 0), []float64{0, 3}, "0/s 1/s 2/s 3/s"},
		"Levels":   {curveOf(judge.Levels, 0), []float64{130e6, 134e6}, "130M 132M 134M"},
		"Below":    {curveOf(judge.Levels, 0), []float64{-3, 3}, "-4 -2 0 2 4"},
		"Bytes":    {&evaluate.Curve{Kind: judge.Levels, Unit: evaluate.Bytes}, []float64{1e9, 3e9}, "0GB 1GB 2GB 3GB"},
		"Seconds":  {&evaluate.Curve{Kind: judge.Levels, Unit: evaluate.Seconds}, []float64{0, 0.25}, "0ms 100ms 200ms 300ms"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var points []point
			for _, v := range tc.values {
				points = append(points, point{canary: known(v)})
			}
			low, high := rangeOf(points, tc.curve.Kind)
			u := unitOf(tc.curve, high)
			var got []string
			for _, v := range scaleOf(low, high, u).grid() {
				got = append(got, u.text(v))
			}
			if got := strings.Join(got, " "); got != tc.want {
				t.Errorf("the axis is %s, want %s", got, tc.want)
			}
		})
	}
}

// TestPlot checks that the lines and the table agree.
func TestPlot(t *testing.T) {
	var windows []evaluate.Window
	for i := range 30 {
		windows = append(windows, window(float64(i%3), 100, 1, 900))
	}
	p := Of(curveOf(judge.Errors, 0.01, windows...), time.FixedZone("", 3600))
	if len(p.Rows) != maxRows || len(p.Lines) != 3 || p.Sure == "" {
		t.Errorf("got %d rows, %d lines, the area %q", len(p.Rows), len(p.Lines), p.Sure)
	}
	want := []string{"13:30", "1.2% (6 of 500)", "0.44% to 2.6%", "0.11% (5 of 4500)", "1%"}
	if diff := cmp.Diff(want, p.Rows[len(p.Rows)-1]); diff != "" {
		t.Errorf("the last row: -want, +got:\n%s", diff)
	}
	for i, text := range []string{"canary", "stable", "limit 1%"} {
		if p.Lines[i].Text != text {
			t.Errorf("a line says %q, want %q", p.Lines[i].Text, text)
		}
	}
	if got := p.Lines[2].Path; strings.Count(got, "L") != 1 {
		t.Errorf("a limit that stays the same is the line %s", got)
	}
	if got := Of(curveOf(judge.Errors, 0.01, window(0, 0, 0, 0)), time.UTC); got.Missing != "no data yet" {
		t.Errorf("without events it says %q", got.Missing)
	}
	levels := Of(curveOf(judge.Levels, 5, window(3, 1, 0, 0)), time.UTC)
	if diff := cmp.Diff([][]string{{"12:01:00", "3", "", "5"}}, levels.Rows); diff != "" || levels.Sure != "" || len(levels.Lines) != 2 {
		t.Errorf("a level: -want, +got:\n%s%+v", diff, levels)
	}
}

func TestSteps(t *testing.T) {
	p := Of(curveOf(judge.Errors, 0.01, window(0, 500, 0, 900), window(0, 500, 0, 900)), time.UTC)
	got := p.WithSteps([]time.Time{noon.Add(-time.Hour), noon.Add(time.Minute), noon.Add(time.Hour)}).Lines[len(p.Lines):]
	if diff := cmp.Diff([]Line{{"step", "M190 8L190 146", "a step begins"}}, got); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}

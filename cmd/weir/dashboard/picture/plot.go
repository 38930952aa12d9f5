// Package picture converts a metric's canary and stable values into SVG paths and an equivalent table
// for accessibility. It does no I/O. The dashboard's templates render the result.
package picture

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
)

// Coordinates of the plot area and the time labels in a 340 by 170 image.
const (
	left, right  = 44.0, 336.0
	upper, lower = 8.0, 146.0
	timeY        = 164.0
)

// maxRows is the maximum number of table rows.
const maxRows = 12

// maxSilence is how long a version may have no data before the legend says so.
const maxSilence = 2 * time.Minute

// Plot is the chart of one metric. Its lines are SVG path data.
type Plot struct {
	// Name is the metric's name. What describes the measured quantity.
	Name, What string
	// Missing explains why the plot is empty.
	Missing string

	// Grid is the path of the grid lines. Sure is the path of the canary's confidence band.
	Grid, Sure string
	Labels     []Label
	Lines      []Line
	// Title, Header and Rows make up the table.
	Title  string
	Header []string
	Rows   [][]string

	start, end time.Time
}

// x returns the horizontal position of t.
func (p Plot) x(t time.Time) float64 {
	return left + (right-left)*float64(t.Sub(p.start))/float64(p.end.Sub(p.start))
}

// WithSteps returns p with a vertical line at each of the times at which a step began.
func (p Plot) WithSteps(times []time.Time) Plot {
	line := Line{Class: "step", Text: "a step begins"}
	for _, t := range times {
		if t.After(p.start) && t.Before(p.end) {
			line.Path += path{{p.x(t), upper}, {p.x(t), lower}}.String()
		}
	}
	if line.Path != "" {
		p.Lines = append(slices.Clone(p.Lines), line)
	}
	return p
}

// Label is an axis label.
type Label struct{ X, Y, Anchor, Text string }

// Line is the line of a version or the limit. Text is its legend.
type Line struct{ Class, Path, Text string }

// Of returns the plot of c, with times shown in zone.
func Of(c *evaluate.Curve, zone *time.Location) Plot {
	p := Plot{Name: c.Name, What: c.What, Missing: c.Missing}
	points := pointsOf(c)
	if len(points) == 0 {
		p.Missing = cmp.Or(p.Missing, "no data yet")
		return p
	}
	lowest, highest := rangeOf(points, c.Kind)
	u := unitOf(c, highest)
	s := scaleOf(lowest, highest, u)
	end := c.Start.Add(time.Duration(len(c.Windows)) * c.Step)
	p.start, p.end = c.Start, end
	var canary, stable, limit, low, high path
	for _, at := range points {
		canary.add(p.x(at.end), at.canary, s)
		stable.add(p.x(at.end), at.stable, s)
		limit.add(p.x(at.end), at.limit, s)
		low.add(p.x(at.end), at.low, s)
		high.add(p.x(at.end), at.high, s)
	}
	newest := figuresOf(points[len(points)-1], c.Kind, u)
	clock := "15:04"
	switch lasted := end.Sub(c.Start); {
	case lasted < 10*time.Minute:
		clock = time.TimeOnly
	case lasted > 12*time.Hour:
		clock = "Jan 2 15:04"
	}
	// The legend leaves the versions' values to the evidence, because the last point covers another period.
	newest.canary = silence(c, func(w evaluate.Window) judge.Counts { return w.Canary }, zone, clock)
	newest.stable = silence(c, func(w evaluate.Window) judge.Counts { return w.Stable }, zone, clock)
	for _, line := range []Line{
		{"canary", canary.String(), newest.canary}, {"stable", stable.String(), newest.stable}, {"limit", limit.String(), newest.limit},
	} {
		if line.Path != "" {
			line.Text = strings.TrimSpace(line.Class + " " + line.Text)
			p.Lines = append(p.Lines, line)
		}
	}
	p.Sure = between(low, high)

	for _, v := range s.grid() {
		y := number(s.y(v))
		p.Grid += "M" + number(left) + " " + y + "H" + number(right)
		p.Labels = append(p.Labels, Label{X: number(left - 5), Y: number(s.y(v) + 4), Anchor: "end", Text: u.text(v)})
	}
	p.Labels = append(p.Labels,
		Label{X: number(left), Y: number(timeY), Anchor: "start", Text: c.Start.In(zone).Format(clock)},
		Label{X: number(right), Y: number(timeY), Anchor: "end", Text: end.In(zone).Format(clock)})

	p.Title, p.Header = "Numbers of "+c.Name, []string{"Until", "Canary", "With 95% certainty", "Stable", "Limit"}
	if c.Kind == judge.Levels {
		p.Header = []string{"Until", "Canary", "Stable", "Limit"}
	}
	rows := min(maxRows, len(points))
	for i := range rows {
		at := points[(i+1)*len(points)/rows-1] // This always includes the last point.
		f := figuresOf(at, c.Kind, u)
		row := []string{at.end.In(zone).Format(clock), f.canary, f.sure, f.stable, f.limit}
		if c.Kind == judge.Levels {
			row = []string{row[0], f.canary, f.stable, f.limit}
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// silence returns a note for the legend if the data of a version ends well before the plot does.
func silence(c *evaluate.Curve, version func(evaluate.Window) judge.Counts, zone *time.Location, clock string) string {
	filled := len(c.Windows)
	for filled > 0 && version(c.Windows[filled-1]).Total == 0 {
		filled--
	}
	if time.Duration(len(c.Windows)-filled-1)*c.Step < maxSilence { // The last window is still open.
		return ""
	}
	return "· no data since " + c.Start.Add(time.Duration(filled)*c.Step).In(zone).Format(clock)
}

// figures holds the formatted values of one point. Unknown values are empty.
type figures struct{ canary, sure, stable, limit string }

func figuresOf(at point, kind judge.Kind, u unit) figures {
	of := func(v value, counts judge.Counts) string {
		switch {
		case !v.ok:
			return ""
		case kind == judge.Levels:
			return u.text(v.is)
		case kind == judge.Events:
			return fmt.Sprintf("%s (%.0f in all)", u.text(v.is), counts.Bad)
		}
		return fmt.Sprintf("%s (%.0f of %.0f)", u.text(v.is), counts.Bad, counts.Total)
	}
	f := figures{canary: of(at.canary, at.counts.Canary), stable: of(at.stable, at.counts.Stable)}
	if at.low.ok {
		f.sure = u.text(at.low.is) + " to " + u.text(at.high.is)
	}
	if at.limit.ok {
		f.limit = u.text(at.limit.is)
	}
	return f
}

// path is a polyline.
type path []spot

type spot struct{ x, y float64 }

// add appends v if it is known.
func (p *path) add(x float64, v value, s scale) {
	if v.ok {
		*p = append(*p, spot{x, s.y(v.is)})
	}
}

// String returns the SVG path data. It omits the inner points of horizontal segments.
func (p path) String() string {
	var b strings.Builder
	for i, at := range p {
		if i > 0 && i < len(p)-1 && number(at.y) == number(p[i-1].y) && number(at.y) == number(p[i+1].y) {
			continue
		}
		b.WriteString(map[bool]string{true: "M", false: "L"}[i == 0] + number(at.x) + " " + number(at.y))
	}
	if len(p) == 1 { // A line with round ends shows as a dot.
		b.WriteString("h0")
	}
	return b.String()
}

// between returns the SVG path of the area between two lines.
func between(low, high path) string {
	if len(low) == 0 {
		return ""
	}
	back := slices.Clone(low)
	slices.Reverse(back)
	return slices.Concat(high, back).String() + "Z"
}

// number formats v with at most one decimal.
func number(v float64) string {
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
}

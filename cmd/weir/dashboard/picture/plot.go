// Package picture turns what both versions did in a metric into the lines of a plot, and into a table
// for those who cannot see it. It is pure: templates and the style sheet make a page of it.
package picture

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/judge"
)

// Where the lines are in a picture of 340 by 170.
const (
	left, right  = 44.0, 336.0
	upper, lower = 8.0, 146.0
	timeY        = 164.0
)

// mostRows of the table.
const mostRows = 12

// Plot is one metric. Its lines are data of SVG paths.
type Plot struct {
	// Name of the metric, and What was counted.
	Name, What string
	// Missing says why there is nothing to see.
	Missing string

	// Grid lies behind the lines. Sure is the area of the interval in which the canary's rate lies.
	Grid, Sure string
	Labels     []Label
	Lines      []Line
	// Title, Header and Rows are those of the table.
	Title  string
	Header []string
	Rows   [][]string
}

// Label of an axis.
type Label struct{ X, Y, Anchor, Text string }

// Line of a version, or of the limit. Text is what it comes to.
type Line struct{ Class, Path, Text string }

// Of a curve is its plot, with times as people in a zone read them.
func Of(c *evaluate.Curve, zone *time.Location) Plot {
	p := Plot{Name: c.Name, What: c.What, Missing: c.Missing}
	points := pointsOf(c)
	if len(points) == 0 {
		if p.Missing == "" {
			p.Missing = "no data yet"
		}
		return p
	}
	lowest, highest := rangeOf(points, c.Kind)
	u := unitOf(c, highest)
	s := scaleOf(lowest, highest, u)
	end := c.Start.Add(time.Duration(len(c.Windows)) * c.Step)
	x := func(t time.Time) float64 {
		return left + (right-left)*float64(t.Sub(c.Start))/float64(end.Sub(c.Start))
	}
	var canary, stable, limit, low, high path
	for _, at := range points {
		canary.add(x(at.end), at.canary, s)
		stable.add(x(at.end), at.stable, s)
		limit.add(x(at.end), at.limit, s)
		low.add(x(at.end), at.low, s)
		high.add(x(at.end), at.high, s)
	}
	newest := figuresOf(points[len(points)-1], c.Kind, u)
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
	clock := "15:04"
	switch lasted := end.Sub(c.Start); {
	case lasted < 10*time.Minute:
		clock = time.TimeOnly
	case lasted > 12*time.Hour:
		clock = "Jan 2 15:04"
	}
	p.Labels = append(p.Labels,
		Label{X: number(left), Y: number(timeY), Anchor: "start", Text: c.Start.In(zone).Format(clock)},
		Label{X: number(right), Y: number(timeY), Anchor: "end", Text: end.In(zone).Format(clock)})

	p.Title, p.Header = "Numbers of "+c.Name, []string{"Until", "Canary", "With 95% certainty", "Stable", "Limit"}
	if c.Kind == judge.Levels {
		p.Header = []string{"Until", "Canary", "Stable", "Limit"}
	}
	rows := min(mostRows, len(points))
	for i := range rows {
		at := points[(i+1)*len(points)/rows-1] // The last one among them.
		f := figuresOf(at, c.Kind, u)
		row := []string{at.end.In(zone).Format(clock), f.canary, f.sure, f.stable, f.limit}
		if c.Kind == judge.Levels {
			row = []string{row[0], f.canary, f.stable, f.limit}
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// figures at one time, empty where there are none.
type figures struct{ canary, sure, stable, limit string }

// figuresOf a point, in words.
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

// path of a line.
type path []spot

type spot struct{ x, y float64 }

// add a value, if there is one.
func (p *path) add(x float64, v value, s scale) {
	if v.ok {
		*p = append(*p, spot{x, s.y(v.is)})
	}
}

// String is the path as SVG has it. Spots between others of the same height are left out.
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

// between two lines is an area.
func between(low, high path) string {
	if len(low) == 0 {
		return ""
	}
	around := append(path{}, high...)
	for i := range low {
		around = append(around, low[len(low)-1-i])
	}
	return around.String() + "Z"
}

// number with a tenth of a unit at most.
func number(v float64) string {
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
}
